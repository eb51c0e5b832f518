package client

import (
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
)

// chainIn returns a chain of the test vectors.
func chainIn(t *testing.T, file, member string) string {
	t.Helper()
	var vectors map[string]any
	text, err := os.ReadFile("../../deploy/examples/vectors/" + file)
	if err = errors.Join(err, json.Unmarshal(text, &vectors)); err != nil {
		t.Fatal(err)
	}
	chain, _ := vectors[member].(string)
	return chain
}

// historyIn verifies a chain of the test vectors.
func historyIn(t *testing.T, file, member string) *proof.History {
	t.Helper()
	history, err := api.PolicyChain{Chain: chainIn(t, file, member)}.History(vectorGenesis(t))
	if err != nil {
		t.Fatal(err)
	}
	return history
}

func vectorGenesis(t *testing.T) *genesis.Signed {
	t.Helper()
	text, err := os.ReadFile("../../deploy/examples/vectors/genesis.json")
	if err != nil {
		t.Fatal(err)
	}
	g, err := genesis.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func TestErasThatTheClientDoesNotEnter(t *testing.T) {
	era, rival, replaced := historyIn(t, "eras.json", "chain"), historyIn(t, "eras.json", "other_chain"), historyIn(t, "chain.json", "chain")
	for name, c := range map[string]struct {
		known, next *proof.History
		want        error
	}{
		"the same era again":            {era, era, nil},
		"an older history":              {era, replaced, nil},
		"a rival":                       {era, rival, ErrTwoEras},
		"an era without a known change": {replaced, era, ErrOldSeats},
	} {
		k := newCommittee(vectorGenesis(t))
		if err := k.adopt(c.known.Versions()); err != nil {
			t.Fatal(err)
		}
		before := k.eraID()
		if err := k.adopt(c.next.Versions()); !errors.Is(err, c.want) || k.eraID() != before {
			t.Errorf("%s: %v, era %s", name, err, k.eraID())
		}
	}
}
