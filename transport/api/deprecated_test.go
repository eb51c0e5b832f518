package api

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

func TestDeprecatedStatement(t *testing.T) {
	position, err := json.Marshal(Position{
		Provider: "sunny", Active: true, Height: 7, Totals: StatementTotals{Held: "5"},
		Accounts: []Account{{}}, Markets: []StatementMarket{{Due: []StatementDue{{Amount: "5"}}}}, Lines: []Settlement{{}},
	})
	if err != nil {
		t.Fatal(err)
	}
	var s Statement
	if err := json.Unmarshal(position, &s); err != nil {
		t.Fatal(err)
	}
	if s.Provider != "sunny" || !s.Active || s.Height != 7 || s.Totals.Held != "5" || len(s.Accounts) != 1 || len(s.Lines) != 1 || s.Markets[0].Due[0].Amount != "5" {
		t.Errorf("%s is read as %+v", position, s)
	}

	period, err := json.Marshal(Statement{})
	if err != nil {
		t.Fatal(err)
	}
	for _, member := range []string{"provider", "active", "height", "totals", "accounts", "markets", "lines"} {
		if strings.Contains(string(period), `"`+member+`"`) {
			t.Errorf("the statement of a period has the member %s: %s", member, period)
		}
	}
}

func TestDeprecatedKeysIn(t *testing.T) {
	g := &genesis.Signed{}
	g.Nodes = []genesis.Node{{Name: "founder", NodeKey: [32]byte{1}}}
	for _, c := range []struct {
		nodes           []proof.PolicyNode
		member, outside string
	}{
		{nil, "founder", "newcomer"},
		{[]proof.PolicyNode{{Node: "newcomer", NodeKey: [32]byte{1}}}, "newcomer", "founder"},
	} {
		h, err := proof.Founding{Nodes: c.nodes}.VerifyChain(nil)
		if err != nil {
			t.Fatal(err)
		}
		key, isMember := KeysIn(h, g)(c.member)
		if _, found := KeysIn(h, g)(c.outside); !isMember || key != [32]byte{1} || found {
			t.Errorf("%s has the key %x, and %s is found: %v", c.member, key, c.outside, found)
		}
	}
}
