package transport

import (
	"context"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/keyuse"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

// conditionsInput contains an optional token.
type conditionsInput struct {
	Credentials
	Market string `query:"market" maxLength:"64" doc:"only conditions of this market, its meters and its oracles"`
}

// maxObjects is the number of objects with one condition that an answer names. It counts the others.
const maxObjects = 100

// readConditions returns the conditions that concern records which the reader may read, of a market or of all.
// An invalid token is refused, since all might seem to be well without some of the conditions.
func (srv *Server) readConditions(_ context.Context, r rights.Reader, in *conditionsInput) (api.Conditions, error) {
	report := srv.conditions.Latest()
	s := query.State{View: report.Sight.View, FinalSize: report.Sight.FinalSize}
	out := api.Conditions{Facts: s.Facts(), Node: report.Sight.Node, At: report.Sight.Clock.UnixMilli(), Conditions: []api.Condition{}}
	count := map[string]int{}
	for _, f := range report.Found {
		if in.Market != "" && f.Records.Market != in.Market && f.Object != in.Market && f.Name != conditions.Stale {
			continue
		}
		if !readsFinding(r, s, f.Finding) {
			continue
		}
		if count[f.Name]++; count[f.Name] > maxObjects {
			continue
		}
		sentence := f.Sentence
		if f.WithKey != "" && !r.IsNobody() {
			sentence = f.WithKey
		}
		if f.Detail != "" && r.ReadsTreasury(s.View) {
			sentence = f.Detail
		}
		shown := f.Condition(sentence)
		shown.Who = f.Who()
		if shown.WhoName = s.DisplayName(shown.Who); f.OfNode() {
			shown.WhoName = s.NodeDisplayName(shown.Who)
		}
		out.Conditions = append(out.Conditions, shown)
	}
	for _, row := range conditions.Rows() {
		if more := count[row.Name] - maxObjects; more > 0 {
			out.Conditions = append(out.Conditions, row.About(conditions.Committee, 0, fmt.Sprintf("The same is true of %s more.", phrase.Count(uint64(more), "object"))))
		}
	}
	return out, nil
}

// readsFinding reports whether the reader may read the records that a finding shows.
func readsFinding(r rights.Reader, s query.State, f conditions.Finding) bool {
	switch {
	case f.Delayed != nil:
		return r.ReadsDelayed(s.View, f.Delayed)
	case f.Account != "":
		return r.ReadsAccount(f.Account)
	}
	return f.Records.IsPublic() || r.ReadsDeal(s.View, f.Records.Market, f.Records.Provider, f.Records.Payer)
}

// sight is what this node knows now.
func (srv *Server) sight() *conditions.Sight {
	node, s := srv.config.Node, srv.now()
	out := &conditions.Sight{
		View: s.View, Node: node.Name(), Version: srv.config.Version, FinalSize: s.FinalSize, Status: node.Status(), Refused: node.RefusedEntries(),
		CheckpointAt: node.CheckpointTime(), Cosigners: len(node.Cosigners()), SnapshotAt: node.SnapshotTime(), CertificateEnds: srv.identity.operatorsEnd(),
		Clock: node.Clock(), ClockError: node.ClockError(), ClockDoubt: node.ClockDoubt(), Disk: node.Space(), Witnesses: node.Witnesses(),
		Uncredited: func(meter string, most int) []api.Reading {
			newest, _ := query.RejectedOf(s, meter, most) // the condition is found without them
			return newest
		},
		Exclusions: func(market string, settlement uint64) []oracle.CreditedReading {
			changes, _ := query.ExclusionsOf(s, market, settlement) // the same
			return changes
		},
		Mistakes: func() []api.Dispute {
			found, _ := query.Mistakes(context.Background(), s) // an index that is being made again has none yet
			return found
		},
		Returned: func(w *treasury.Withdrawal) *api.Return {
			back, _ := query.ReturnWithRepeat(s, w) // a node that lacks a part of its journal may not know the repeat
			return back
		},
		Gaps: func(market string, leaf uint64, since int64) ([]*fsm.NoticeReceipt, uint64) {
			notices, next, _ := query.NextGaps(s, market, leaf, since) // the next round tries the others again
			return notices, next
		},
		PaidBefore: query.NewInvoices(s).PaidBefore,
		KeyUses:    func() []keyuse.Use { return node.KeyUses().Continuing(s.View, node.Time().UnixMilli()) },
	}
	full := query.Pauses(s, rights.Reader{All: true})
	for i, p := range query.Pauses(s, rights.Reader{}) {
		out.Paused = append(out.Paused, conditions.Finding{Object: "treasury", Since: p.Since, Sentence: query.PauseText(p), Detail: query.PauseText(full[i])})
	}
	return out
}
