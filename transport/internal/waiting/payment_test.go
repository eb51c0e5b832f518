package waiting

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Pages take these clauses from the table, also for the answers of older nodes. So they must be those that nodes send.
func TestWordsAreThoseOfOlderNodes(t *testing.T) {
	for reason, sent := range map[string]string{
		treasury.WaitOpening:      "It is a draft; its proposer must open the vote.",
		treasury.WaitFunds:        "It is approved, but the treasury has too little free money; a deposit resolves this.",
		treasury.WaitDependencies: "It is approved; other payments must be final before it.",
		treasury.WaitTimelock:     "Its waiting period is running; any admin can still stop it.",
		treasury.WaitConfirmation: "Its waiting period has ended; two admins other than the proposer must confirm it.",
		treasury.WaitWindow:       "Its money is held for the recipient, and not yet transferred; enough admins together can still take it back.",
		treasury.WaitExecutor:     "It is due; the cluster processes it with one of the next ticks.",
		treasury.WaitUnpause:      "The treasury is paused; its windows are suspended until enough admins together unpause it.",
	} {
		if got := Words(reason); sentence.Of(got.String()) != sent || got.Rest != sentence.Parse(sent).Rest {
			t.Errorf("%s: %q, want %q", reason, got, sent)
		}
	}
}

func TestActors(t *testing.T) {
	for _, c := range []struct {
		waits *api.DisbursementWait
		want  string
	}{
		{nil, ""},
		{&api.DisbursementWait{For: treasury.WaitOpening, Who: "proposer"}, "ann"},
		{&api.DisbursementWait{For: treasury.WaitVotes, Who: "voters", Missing: []string{"ben", "sunny"}}, "ben sunny"},
		{&api.DisbursementWait{For: treasury.WaitConfirmation, Who: "admins"}, "cleo"},
		{&api.DisbursementWait{For: treasury.WaitRetry, Who: "proposer"}, "ann"},
		{&api.DisbursementWait{For: treasury.WaitFunds, Who: "admins"}, "ann ben cleo"},
		{&api.DisbursementWait{For: treasury.WaitTimelock, Who: "nobody"}, ""},
	} {
		d := api.Disbursement{Proposer: "ann", Confirmed: []string{"ben"}, Waits: c.waits}
		if got := strings.Join(Actors(d, func() []string { return []string{"ann", "ben", "cleo"} }), " "); got != c.want {
			t.Errorf("%+v: %q, want %q", c.waits, got, c.want)
		}
	}
}
