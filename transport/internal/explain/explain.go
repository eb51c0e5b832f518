package explain

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// Node is the part of a node that explanations call, besides that of package query.
type Node interface {
	Status() cluster.Status
	Journal() *journal.Journal
}

// state is the source of one explanation.
type state struct {
	query.State
	node   Node
	reader rights.Reader
}

// hasRules2 reports whether the cluster accepts the commands of rules 2, such as recall and set_meters.
func (s state) hasRules2() bool { return s.Rules() >= 2 }

// An explainer explains one kind of object: what it is waiting for and who can act. A new
// kind needs a function and a row in explainers.
type explainer func(s state, name string) (*api.Explanation, error)

var explainers = map[string]explainer{
	api.KindCommand:    explainCommand,
	api.KindReading:    byNumber(explainReading),
	api.KindTally:      byNumber(explainTally),
	api.KindSettlement: byNumber(explainSettlement),
	api.KindDispute:    byNumber(explainDispute),
	api.KindMeter:      explainMeter,
	api.KindProvider:   explainProvider,
	api.KindAgreement:  explainAgreement,

	api.KindDisbursement: explainDisbursement,
	api.KindWithdrawal:   explainWithdrawal,
	api.KindAccount:      explainAccount,
	api.KindPayer:        explainPayer,
	api.KindAdmin:        explainPrincipal,
	api.KindOracle:       explainPrincipal,
	api.KindAuditor:      explainPrincipal,
	api.KindKey:          explainKey,
	api.KindNode:         explainNode,
	api.KindReceipt:      explainReceipt,
}

// Object explains the object that an id stands for.
func Object(from query.State, node Node, r rights.Reader, id string) (api.Explanation, error) {
	s := state{from, node, r}
	o, err := objectNamed(s, id)
	if err != nil {
		return api.Explanation{}, err
	}
	out, err := explainers[o.kind](s, o.name)
	if err != nil {
		return api.Explanation{}, err
	}
	out.Object, out.Kind, out.Index = o.String(), o.kind, api.Uint64(s.Number())
	out.Height, out.Now = api.Uint64(s.Height()), s.Now()
	out.Sentence += "."
	out.Related, out.Waits = append([]string{}, out.Related...), append([]api.Wait{}, out.Waits...) // lists are never null
	out.Final = s.AllFinal() && !slices.ContainsFunc(out.Waits, func(w api.Wait) bool { return w.For == api.WaitFinality })
	status := s.node.Status()
	if out.Alarms = append(slices.Clone(status.Alarms), status.LocalAlarms...); len(out.Alarms) > 0 {
		out.Runbook = query.AlarmsRunbook
	}
	return *out, nil
}

const finalityRunbook = "runbooks/node-down.md#checkpoints-are-not-cosigned"

var identityShape = regexp.MustCompile(`^[0-9a-f]{64}$`)

// byNumber returns the explainer of a kind whose names are MARKET/NUMBER.
func byNumber(explain func(s state, market string, number uint64) (*api.Explanation, error)) explainer {
	return func(s state, name string) (*api.Explanation, error) {
		market, digits, _ := strings.Cut(name, "/")
		if !numberedShape.MatchString(name) {
			return nil, query.Malformed("id", errors.New("it must be MARKET/NUMBER, such as energy/17"))
		}
		if _, known := s.Oracle().Market(market); !known {
			return nil, query.Missing(oracle.KindMarket, market)
		}
		return explain(s, market, query.ParseNumber(digits))
	}
}

// addWait adds a wait to an explanation, and continues the explanation's sentence with a joint and the wait's sentence.
func addWait(out *api.Explanation, joint string, w api.Wait) {
	out.Waits = append(out.Waits, w)
	out.Sentence += joint + w.Sentence
}

// until adds to a wait the height at which it ends without anybody's action.
func (s state) until(w api.Wait, height uint64, then string) api.Wait {
	left := height - min(height, s.Height())
	w.Until, w.Blocks, w.AboutMs, w.Then = new(api.Uint64(height)), new(api.Uint64(left)), new(waiting.BlocksMs(s.View, left)), then
	return w
}

// inBlocks describes how far away a height is, in blocks and in time.
func (s state) inBlocks(height uint64) string {
	left := height - min(height, s.Height())
	return fmt.Sprintf("in %s, %s", phrase.Count(left, "block"), phrase.About(waiting.BlocksMs(s.View, left)))
}

// finalityWait returns the wait for a checkpoint that covers a leaf.
func finalityWait(s state, leaf uint64) api.Wait {
	var who []string
	for _, name := range waiting.ActiveMembers(s.View) {
		who = append(who, "node/"+name)
	}
	w := api.Wait{
		For: api.WaitFinality, Who: who, Do: "cosign a checkpoint that covers it", Unit: "leaves",
		Need: query.Decimal(leaf + 1), Have: query.Decimal(s.FinalSize), Short: query.Decimal(leaf + 1 - s.FinalSize),
		Sentence: fmt.Sprintf("not final yet: leaf %d needs a checkpoint cosigned by %d of %d nodes, and the newest one covers %s leaves",
			leaf, s.K(), len(who), phrase.Number(s.FinalSize)),
	}
	if len(s.Alarms()) > 0 {
		w.Sentence += fmt.Sprintf("; nodes do not cosign while alarm %s is active, see %s", strings.Join(s.Alarms(), ", "), query.AlarmsRunbook)
	}
	return w
}

// finalitySoon is the time within which an outcome normally becomes final, in ms. Only
// after it does an explanation refer to the runbook.
const finalitySoon = 60_000

// awaitFinality adds that wait, or the word final, to an explanation. The leaf was written
// at the given replicated time.
func awaitFinality(s state, out *api.Explanation, leaf uint64, at int64) {
	if leaf < s.FinalSize {
		out.Sentence += "; final"
		return
	}
	addWait(out, "; ", finalityWait(s, leaf))
	if s.Now()-at > finalitySoon || len(s.Alarms()) > 0 {
		out.Runbook = finalityRunbook
	}
}
