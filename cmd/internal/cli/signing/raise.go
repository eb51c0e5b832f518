package signing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// errRaised means that the person has signed an activation, so the review begins again.
var errRaised = errors.New("the activation was signed")

// checkAfterRules is the review's check for commands that may wait for a protocol version.
func (j *job) checkAfterRules(ctx context.Context, q review.Request) (report review.Report, err error) {
	if q.Node == nil || j.reads {
		return review.Check(ctx, q)
	}
	// Almost always the rules are active, so the review does not wait for that answer.
	active := make(chan bool, 1)
	go func() { active <- rulesAreActive(ctx, q.Node, q.Commands) }()
	report, err = review.Check(ctx, q)
	if <-active {
		return report, err
	}
	shell.ForgetReads(j.c) // an activation may be due, and change the answers
	if q.RulesInactive, err = j.checkRules(readonce.With(ctx, nil), q.Node, q.Commands); err != nil {
		return review.Report{}, err
	}
	return review.Check(ctx, q)
}

// rulesAreActive reports whether commands certainly wait for no rules. A node may be behind, but rules never go back.
func rulesAreActive(ctx context.Context, node *client.Client, list batch) bool {
	needed := rulesOfAll(ctx, node, list)
	if raisedBy(list[0]) > fsm.OldestRules().Number+1 {
		return false
	}
	if needed == fsm.OldestRules().Number {
		return true
	}
	s, err := node.Status(ctx)
	return err != nil || s.Rules.Active >= needed && !activationDue(s) // without an answer, the cluster decides
}

func rulesOfAll(ctx context.Context, node *client.Client, list batch) uint32 {
	needed := fsm.OldestRules().Number
	for _, e := range list {
		needed = max(needed, rulesNeeded(ctx, node, e))
	}
	return needed
}

// rulesNeeded returns the number of the first rules that can accept a command.
func rulesNeeded(ctx context.Context, node *client.Client, e envelope.Envelope) uint32 {
	parsed, err := command.Parse(e)
	if err != nil {
		return 1 // the review rejects it
	}
	if b, is := parsed.Body().(*fsm.SetMarket); is && b.ActivationEpoch == 0 {
		if _, exists, _ := narrow.Market(ctx, node, b.Market.Market); exists { // without an answer, the cluster decides
			return 2
		}
	}
	return words.RulesNeeded(parsed.Body())
}

// checkRules stops commands that need newer rules than the committee follows. If nobody signs now, it only warns
// and reports that they are inactive. It waits for an activation that is due, which takes a tick.
func (j *job) checkRules(ctx context.Context, node *client.Client, list batch) (inactive bool, err error) {
	needed := rulesOfAll(ctx, node, list)
	node.CatchUp(ctx) // a status is one node's own
	s, err := awaitStatus(ctx, node, func(s api.Status) bool { return !activationDue(s) })
	if err != nil || max(s.Rules.Active, fsm.OldestRules().Number) >= needed {
		return false, nil //nolint:nilerr // without an answer, the cluster decides
	}
	stop := fmt.Errorf("%s needs protocol version %d, and the committee runs version %d", CommandName(list[0]), needed, s.Rules.Active)
	noted := shell.Noted(j.c)
	first := obstacleToRaise(s, needed)
	switch {
	case first != "":
	case noted[errRaised]:
		first = "The other admins must approve the activation first: tallyvault command pending"
	case j.mode.Sends() && !j.c.Bool("yes") && shell.OnTerminal(j.c.App.ErrWriter):
		noted[errRaised] = true
		return true, offerRaise(j.c, stop, s.Rules.Active, needed)
	default:
		first = adminsRaise
	}
	if j.signs() {
		return true, shell.WithAdvice(stop, "Nothing of it was signed. Run it again once that version is active. %s", first)
	}
	if !noted[first] {
		noted[first] = true
		shell.PrintMessage(j.c, "warning: %v. %s\n", stop, first)
	}
	return true, nil
}

const adminsRaise = "The admins activate it: tallyvault rules raise --newest --post"

// HowToRaise returns the next step towards a protocol version that is not active.
func HowToRaise(s api.Status, needed uint32) string {
	return cmp.Or(obstacleToRaise(s, needed), adminsRaise)
}

// obstacleToRaise says why the admins cannot activate the needed rules now, or returns "".
func obstacleToRaise(s api.Status, needed uint32) string {
	if next := s.Rules.Next; next != nil {
		height := phrase.Number(uint64(next.FromHeight))
		if next.Rules < needed {
			return fmt.Sprintf("Protocol version %d comes first, at height %s or later. Then: tallyvault rules raise --newest --post", next.Rules, height)
		}
		return fmt.Sprintf("It becomes active at height %s or later: tallyvault rules show", height)
	}
	if s.Rules.Known < needed || slices.ContainsFunc(s.Peers, func(p api.Peer) bool { return p.KnownRules < needed }) {
		return "Not every node is known to support it. Upgrade the nodes (tallyvault rules show), " +
			"and activate it: tallyvault rules raise --newest --post"
	}
	return ""
}

// awaitStatus reads the status until it passes a test. It returns the last one when the time is nearly over.
func awaitStatus(ctx context.Context, node *client.Client, test func(api.Status) bool) (s api.Status, err error) {
	_ = node.Poll(ctx, func() bool { // the caller tests the status itself
		s, err = node.Status(ctx)
		deadline, _ := transfer.Deadline(ctx)
		return err != nil || test(s) || time.Until(deadline) < 2*time.Second
	})
	return s, err
}

// offerRaise lets the person sign and post one activation for each number up to the needed one. --yes never does
// that, since it cannot be undone.
func offerRaise(c *cli.Context, stop error, active, needed uint32) error {
	shell.PrintMessage(c, "%v. Its activation comes first.\n", stop)
	raise := Multisig{Name: "raise_rules", N: int(needed - active), Build: func(i int, h fsm.ThresholdHeader) (any, error) {
		next, _ := fsm.RulesNumbered(active + 1 + uint32(i)) // this program has the command, so it knows these rules
		return fsm.RaiseRules{ThresholdHeader: h, Rules: next.Number, Release: next.Release}, nil
	}}
	j, err := raise.job(c)
	if err != nil {
		return err
	}
	j.mode = Mode{Post: true}
	if err := j.finish(j.run()); err != nil {
		return err
	}
	return errRaised
}

// raisedBy returns the rules that a command activates, or 0 for another command.
func raisedBy(e envelope.Envelope) uint32 {
	parsed, err := command.Parse(e)
	if err != nil {
		return 0
	}
	if b, is := parsed.Body().(*fsm.RaiseRules); is && b.Release != "" {
		return b.Rules
	}
	return 0
}

// awaitTurn waits between an accepted activation and that of the following rules. The cluster refuses the second one
// permanently if the first has not happened. Other commands do not wait.
func awaitTurn(c *cli.Context, node *client.Client, accepted, next envelope.Envelope) error {
	first := raisedBy(accepted)
	if first == 0 || raisedBy(next) != first+1 {
		return nil
	}
	ctx, cancel := shell.TimeLimit(c.Context, c)
	defer cancel()
	s, err := awaitStatus(ctx, node, func(s api.Status) bool { return s.Rules.Active >= first })
	if err == nil && s.Rules.Active < first {
		err = errors.New("they are decided, but not active yet")
	}
	if err != nil {
		return shell.WithAdvice(fmt.Errorf("waiting for protocol version %d: %w", first, err),
			"Approve or submit command %s for protocol version %d once it is active: tallyvault rules show", review.ShortID(next), first+1)
	}
	return nil
}

// activationDue reports whether decided rules wait only for a tick of enough nodes that know them.
func activationDue(s api.Status) bool {
	return s.Rules.Next != nil && s.Rules.Next.FromHeight <= s.Height
}
