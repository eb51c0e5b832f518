//go:build system

package transport_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// bankLines records a statement in the story of three nodes, and reads it through both routes.
func (s *story) bankLines(t *testing.T) {
	gift := fsm.StatementLine{
		Day: "2024-03-01", Credit: true, Amount: fsm.Amount{Lo: 70}, ID: "B1", Format: "camt", Balance: "20",
		Bookings: []fsm.Booking{{Kind: "deposit", Amount: fsm.Amount{Lo: 70}, Reference: "gift 1", Account: "treasury"}},
	}
	twice := gift
	twice.Number = 1
	fee := fsm.StatementLine{Day: "2024-03-02", Amount: fsm.Amount{Lo: 5}, Text: "Fee", Accounts: []string{"treasury"}}
	o := s.Threshold(&fsm.RecordStatement{
		BankAccount: "Giro 7", Lines: []fsm.StatementLine{gift, twice, fee},
		Opening: &fsm.BankBalance{Day: "2024-03-01", Amount: "-50"}, Closing: &fsm.BankBalance{Day: "2024-03-02", Amount: "85"},
	})
	s.get(t, "/v1/commands/"+o.ID, nil, &o)
	expectText(t, "result", o.Result, "map[bank_account:Giro 7 closing:85 closing_day:2024-03-02 opening:-50 opening_day:2024-03-01 recorded:2]")
	expectText(t, "refused", []any{len(o.Refused), o.Refused[0].Reason, o.Refused[0].Positions}, "[1 has_line [1]]")

	var first, open api.BankLines
	s.get(t, "/v1/treasury/bank/lines", url.Values{"limit": {"1"}}, &first)
	expectText(t, "first line", []any{first.Lines[0].State, first.Lines[0].Bookings, first.Next != ""}, "[decided [{deposit 70 gift 1 treasury}] true]")
	s.get(t, "/v1/treasury/bank/lines", url.Values{"state": {"undecided"}}, &open)
	expectText(t, "undecided lines", []any{len(open.Lines), open.Lines[0].Number, open.Lines[1].Text}, "[2 1 Fee]")
	var recorded api.BankStatements
	s.get(t, "/v1/treasury/bank/statements", nil, &recorded)
	expectText(t, "balances", []any{len(recorded.Statements), *recorded.Statements[0].Opening, *recorded.Statements[0].Closing}, "[1 {2024-03-01 -50} {2024-03-02 85}]")
}

// privateLines gives TestSystemWhoMayRead a take, a line that names a provider, and a debit that waits for the delay.
func (s *story) privateLines(t *testing.T) {
	s.accepted(t, "alice", "1", &fsm.TakeTransfers{Document: "list 1", References: []string{"WIRE-OF-SUNNY"}})
	s.Threshold(&fsm.RecordStatement{BankAccount: "GIRO-OF-THE-COMMITTEE", Closing: &fsm.BankBalance{Day: "2024-03-02", Amount: "6500700"}, Lines: []fsm.StatementLine{
		{Day: "2024-03-01", Amount: fsm.Amount{Lo: 10}, ID: "ID-OF-A-LINE", Text: "TEXT-OF-A-LINE", Accounts: []string{"provider/sunny"}},
		{Day: "2024-03-02", Amount: fsm.Amount{Lo: 3}, Accounts: []string{"payer/city"}, Bookings: []fsm.Booking{
			{Kind: "debit", Amount: fsm.Amount{Lo: 3}, Reference: "CHARGE-OF-CITY", Account: "payer/city"},
		}},
	}})
}

// noticesOfTheBankByRole checks that only admins and auditors get takes, lines and their condition.
func (s *story) noticesOfTheBankByRole(t *testing.T) {
	const condition = "GIRO-OF-THE-COMMITTEE"
	s.Until("the condition of the undecided line", func() bool {
		_, body := s.as(t, "ada", "/v1/conditions")
		return strings.Contains(string(body), condition)
	})
	for _, who := range readers[1:] {
		_, conditions := s.as(t, who, "/v1/conditions")
		heard := ""
		for _, e := range s.listenTo(t, s.Nodes[0].URL+"/v1/events?after=0&kind=notice,checkpoint", s.token(t, who), "").until("a checkpoint", func(e streamBlock) bool { return e.Event == "checkpoint" }) {
			heard += string(e.Data.Receipt)
		}
		for what, got := range map[string]bool{
			"the condition": strings.Contains(string(conditions), "line_undecided"),
			"a take":        strings.Contains(heard, `"event":"taken"`),
			"a line":        strings.Contains(heard, `"event":"line"`),
		} {
			if got != readsEverything(who) {
				t.Errorf("%s gets %s: %v", who, what, got)
			}
		}
	}
}
