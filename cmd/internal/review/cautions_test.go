package review

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestKeylessVoters(t *testing.T) {
	keys := []api.Key{{Principal: "ann", Live: true}, {Principal: "ann"}, {Principal: "cleo"}}
	brackets := []genesis.Bracket{
		{Quorum: []genesis.Quorum{{House: "board", Ppm: 750_000}, {House: "other", Ppm: 1_000_000}}},
		{Quorum: []genesis.Quorum{{House: "board", Ppm: 600_000}}},
	}
	house := func(ofAnn uint64, other string) genesis.House {
		return genesis.House{House: "board", Members: []genesis.Member{{Principal: "ann", Weight: ofAnn}, {Principal: other, Weight: 1}}}
	}
	for ofAnn, want := range map[uint64]string{
		2: "have 2 of 3, and its highest quorum needs 3, so the QUORUM CANNOT BE REACHED",
		3: "have 3 of 4, and its highest quorum needs 3, so they can still approve",
	} {
		if got := keylessVoters(house(ofAnn, "cleo"), keys, brackets); !strings.Contains(got, want) || !strings.Contains(got, "weight to cleo, WITHOUT") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := keylessVoters(house(1, "unread"), keys, brackets); got != "" {
		t.Errorf("a member whose keys the reader cannot see gives %q", got)
	}
}
