package fund

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestVotedMeters(t *testing.T) {
	a := Answers{Open: []api.Reading{
		{Market: "mwh", Number: 3, Meter: "roof"},
		{Market: "mwh", Number: 4, Meter: "barn"},
		{Market: "connections", Number: 3, Meter: "house"},
		{Market: "mwh", Number: 9, Meter: "shed"},
	}}
	votes := &fsm.Attest{Market: "mwh", Ranges: []fsm.AttestedRange{{From: 3, To: 3}, {From: 8, To: 9}}}
	if got := fmt.Sprint(a.VotedMeters(votes)); got != "[roof shed]" {
		t.Errorf("the votes concern %s", got)
	}
}
