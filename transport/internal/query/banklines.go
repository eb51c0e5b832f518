package query

import (
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

type bankLinesInput struct {
	ListInput
	State string `query:"state" enum:"undecided" doc:"only the undecided lines"`
	From  string `query:"from" pattern:"^[0-9]{4}-[0-9]{2}-[0-9]{2}$" doc:"only the lines of this day and of later ones"`
}

// bookingsPerRow is how many bookings take the room of one more line on a page.
const bookingsPerRow = 4

// BankLines answers [api.GetBankLines].
func BankLines(s State, _ rights.Reader, in *bankLinesInput) (api.BankLines, error) {
	var out api.BankLines
	p, after := listOf(s, &out.Page, &out.Lines, in.Limit), max(in.After, in.From)
	add := func(n treasury.Line) bool {
		if n.Key() <= after {
			return p.skip()
		}
		room := p.add(n.Key(), BankLineOf(n))
		p.left = max(0, p.left-len(n.Bookings)/bookingsPerRow)
		return room
	}
	if in.State != "" {
		s.Book().UndecidedLines(add)
	} else {
		s.Book().Lines(after, add)
	}
	s.OweRows(p.skipped)
	return out, nil
}

// BankLineOf describes a line of the bank.
func BankLineOf(n treasury.Line) api.BankLine {
	out := api.BankLine{
		Line: n.Key(), BankAccount: n.BankAccount, Day: n.Day, Credit: n.Credit, Amount: n.Amount.String(), Number: n.Number,
		Revision: n.Revision, State: string(n.State), Bookings: []api.Booking{},
		ID: n.Evidence.ID, Format: n.Evidence.Format, Balance: n.Evidence.Balance, Text: n.Evidence.Text,
	}
	for _, account := range n.Accounts {
		out.Accounts = append(out.Accounts, string(account))
	}
	for _, k := range n.Bookings {
		out.Bookings = append(out.Bookings, api.Booking{Kind: string(k.Kind), Amount: k.Amount.String(), Reference: k.Reference, Account: string(k.Account)})
	}
	return out
}

// BankStatements answers [api.GetBankStatements]. The balances are facts of the receipts, and not in the state.
func BankStatements(s State, _ rights.Reader, in *ListInput) (api.BankStatements, error) {
	var out api.BankStatements
	p := listOf(s, &out.Page, &out.Statements, in.Limit)
	leaves, err := leavesAbout(s, fsm.RefSubject, fsm.Subject("command", fsm.TypeRecordStatement.String()))
	if err != nil {
		return out, err
	}
	for _, leaf := range leaves {
		if leaf <= ParseNumber(in.After) {
			continue
		}
		if !p.take(Decimal(leaf)) {
			break
		}
		f, err := receiptAt(s, leaf)
		if err != nil {
			return out, err
		}
		if b, is := f.Body.(*fsm.ThresholdReceipt); is {
			out.Statements = append(out.Statements, api.BankStatement{
				Leaf: api.Uint64(leaf), At: b.At, BankAccount: b.Fact("bank_account"), Opening: balanceIn(b, "opening"), Closing: balanceIn(b, "closing"),
			})
		}
	}
	s.OweRows(receiptRows * len(out.Statements))
	return out, nil
}

func balanceIn(b *fsm.ThresholdReceipt, end string) *api.BankBalance {
	if b.Fact(end) == "" {
		return nil
	}
	return &api.BankBalance{Day: b.Fact(end + "_day"), Amount: b.Fact(end)}
}
