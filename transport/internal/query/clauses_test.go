package query

import (
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Explanations continue these clauses, and other answers have them as sentences.
func TestClauses(t *testing.T) {
	some := api.Pause{Scope: treasury.ScopeTreasury, By: "ann", Reason: "audit.", Ends: "soon"}
	all := api.Pause{Scope: treasury.ScopeAll, Alarm: "conservation", Ends: "later"}
	failed := &treasury.Disbursement{Failure: treasury.Failure{Code: treasury.ExecutionFailed, Detail: treasury.DetailEpochCap}}
	for _, c := range [][2]string{
		{PausesClause(nil), ""},
		{PauseText(some), `Payments from the treasury are paused by ann ("audit."). The pause ends soon.`},
		{PausesClause([]api.Pause{some, all}), `payments from the treasury are paused by ann ("audit."). The pause ends soon. ` +
			"Payments from the treasury, withdrawals and payouts are paused because of the alarm conservation. The pause ends later"},
		{WaitClause(State{}, nil, treasury.WaitOpening, nil), "it is a draft; its proposer must open the vote"},
		{WaitClause(State{}, nil, treasury.WaitVotes, nil), "the vote is open; everybody has voted"},
		{WaitClause(State{}, failed, treasury.WaitRetry, nil), "it cannot be executed yet: The cap of this epoch is used up. The payment is retried in the next epoch"},
	} {
		if c[0] != c[1] {
			t.Errorf("%q, want %q", c[0], c[1])
		}
	}
}
