package payouts

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	sunny     = "provider/sunny"
	acme      = "payee/acme"
	sunnysOld = "Sunny, AT61 1904 3002 3457 3201"
	sunnysNew = "Sunny, AT48 3200 0000 1234 5864"
)

func delayed(t *testing.T, name string, payload any) *fsm.Command {
	t.Helper()
	c, err := command.Parse(command.Unsigned(name, payload))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

var header = fsm.ThresholdHeader{Era: genesis.FirstEra, IssuedAt: 1, ExpiresAt: 2}

func debit(t *testing.T, account string, amount uint64) *fsm.Command {
	t.Helper()
	return delayed(t, "debit", fsm.Debit{ThresholdHeader: header, Account: account, Amount: uint128.From64(amount), Reference: "by hand", Note: "paid"})
}

func unrequested(reference string, amount uint64) fsm.PayoutRow {
	return fsm.PayoutRow{Reference: reference, PaymentTerms: fsm.PaymentTerms{Account: sunny, Amount: uint128.From64(amount), Payee: sunnysOld}}
}

// facts are the books of a recipient who is to get 100.00 from a holder that has 150.00.
type facts struct {
	debits            []uint64 // of the holder, which wait for the delay
	waiting           []*fsm.Command
	owes, registered  string
	paused, suspended bool
	removed           bool
	neverPaid         bool
	cameBack          bool
	undecided         []treasury.Line
	posted            []banklines.Posted
}

// A way is a way to pay. Without a state it has no request.
type way struct{ account, state, reference string }

// candidate returns the books and the candidate on one way to pay. A withdrawal has taken its money from the holder.
func (f facts) candidate(t *testing.T, on way) (Books, api.Withdrawal) {
	t.Helper()
	holder := string(treasury.AccountID(on.account).Holder())
	account := api.Account{Account: holder, Balance: "15000", OwedPayouts: f.owes, PayoutAddress: cmp.Or(f.registered, sunnysOld)}
	b := Books{Money: euro, Accounts: map[string]api.Account{holder: account}, Waiting: f.waiting, Paused: f.paused, Undecided: f.undecided, Posted: f.posted}
	for _, amount := range f.debits {
		b.Waiting = append(b.Waiting, debit(t, holder, amount))
	}
	if f.suspended {
		b.Suspended = []string{on.account}
	}
	if f.removed {
		b.Removed = []string{on.account}
	}
	if !f.neverPaid {
		b.Paid = []api.Withdrawal{{Account: on.account, Payee: sunnysOld, State: "paid"}}
	}
	if f.cameBack {
		b.Paid = append(b.Paid, api.Withdrawal{Account: on.account, Payee: sunnysOld, State: "paid", Reference: "wire 0", Returned: &api.Return{At: 1}})
	}
	if on.state == "" {
		return b, b.Unrequested(unrequested(on.reference, 10000))
	}
	w := withdrawal(1, on.state, "10000", sunnysOld, on.reference)
	w.Account, w.Registered = on.account, account.PayoutAddress
	w.MarkAddress(b.Paid)
	account.Balance = "5000"
	b.Accounts[holder], b.Open = account, map[string]api.Withdrawal{w.ID: w}
	return b, w
}

// Each obstacle has the same effect on each way to pay: in the plan, for a later signer, and when the file is written.
func TestEveryObstacleOnEveryWay(t *testing.T) {
	const inFile = "TV-20261223-221530-3F9A-0001"
	ofClaim := claim.Name{Payer: "grant", Provider: "sunny", Month: 2026 * 12}.Reference(1)
	ways := map[string]way{
		"a withdrawal": {sunny, "requested", ""}, "a repeated transfer": {sunny, "failed", "wire 1"},
		"a claim": {sunny, "", ofClaim}, "payout --to": {sunny, "", "sunny 2026-11"},
		"writing a withdrawal": {sunny, "sent", inFile}, "writing a claim": {sunny, "sent", ofClaim},
		"an invoice": {acme, "requested", ""}, "a repeated invoice": {acme, "failed", "wire 1"}, "writing an invoice": {acme, "sent", inFile},
	}
	change := func(principal, address string) []*fsm.Command {
		return []*fsm.Command{delayed(t, "set_account", fsm.SetAccount{ThresholdHeader: header, Principal: principal, Address: address})}
	}
	line := func(account treasury.AccountID, amount uint64, credit bool) facts {
		n := treasury.Line{Day: "2027-01-04", State: treasury.LineUndecided, Amount: uint128.From64(amount), Credit: credit}
		if account != "" {
			n.Accounts = []treasury.AccountID{account}
		}
		return facts{undecided: []treasury.Line{n}}
	}
	posted := func(l fsm.StatementLine) facts {
		l.Day, l.Amount = "2027-01-05", uint128.From64(10000)
		return facts{posted: []banklines.Posted{{ID: "5e5e", RecordStatement: &fsm.RecordStatement{Lines: []fsm.StatementLine{l}}}}}
	}
	fee := []fsm.Booking{{Kind: "debit", Amount: uint128.From64(10000), Account: "treasury", Reference: "fee"}}
	for title, obstacle := range map[string]struct {
		facts
		holds bool
		cause string
		only  string // the account that can have it, or "" for both
	}{
		"none":                       {},
		"a debit of the same money":  {facts{debits: []uint64{5001}}, true, "cannot cover the debit", ""},
		"two debits":                 {facts{debits: []uint64{3000, 3000}}, true, "cannot cover the debit", ""},
		"a debit of other money":     {facts{debits: []uint64{5000}}, false, "waits for the admins' delay", ""},
		"a debit of another account": {facts: facts{waiting: []*fsm.Command{debit(t, "provider/kivu", 90000)}}},
		"an undecided debit":         {line("", 10000, false), true, "debit of 100.00 EUR on 2027-01-04 is undecided", ""},
		"one that names the account": {line(sunny, 7, false), true, "may have been paid already", sunny},
		"one that names the payee":   {line(acme, 7, false), true, "may have been paid already", acme},
		"one of another amount":      {facts: line("", 10001, false)},
		"one of another account":     {facts: line(treasury.Treasury, 10000, false)},
		"an undecided credit":        {facts: line("", 10000, true)},
		"a posted debit":             {posted(fsm.StatementLine{}), true, "on 2027-01-05 is in the posted statement 5e5e", ""},
		"a posted credit":            {facts: posted(fsm.StatementLine{Credit: true})},
		"a posted fee":               {facts: posted(fsm.StatementLine{Bookings: fee})},
		"a posted void line":         {facts: posted(fsm.StatementLine{Void: true})},
		"an owed debit":              {facts{owes: "20000"}, true, "owes 200.00 EUR", ""},
		"a new account that waits":   {facts{waiting: change("sunny", sunnysNew)}, true, "loses this bank account", sunny},
		"a removal that waits":       {facts{waiting: change("sunny", "")}, true, "loses this bank account", sunny},
		"a new name that waits":      {facts: facts{waiting: change("sunny", "Sunny Ltd, AT611904300234573201")}},
		"another's new account":      {facts: facts{waiting: change("kivu", sunnysNew)}},
		"a replaced account":         {facts{registered: sunnysNew}, true, "registered another account", ""},
		"a removed payee":            {facts{removed: true}, true, "no longer registered", acme},
		"a pause":                    {facts{paused: true}, false, "all payments are paused", ""},
		"a suspension":               {facts{suspended: true}, false, "SUSPENDED", sunny},
		"a first transfer":           {facts{neverPaid: true}, false, "NEW", ""},
		"a returned transfer":        {facts{cameBack: true}, false, `"wire 0", CAME BACK`, ""},
	} {
		for name, way := range ways {
			if obstacle.only != "" && obstacle.only != way.account {
				continue
			}
			books, candidate := obstacle.candidate(t, way)
			for _, byHand := range []bool{false, true} {
				ready, apart := Plan([]api.Withdrawal{candidate}, Bank{Books: books, ByHand: byHand, Retry: true})
				said := fmt.Sprint(books.Cautions(ready))
				for _, held := range apart {
					said = held.Why()
				}
				if len(ready)+len(apart) != 1 || len(apart) > 0 != obstacle.holds || !strings.Contains(said, obstacle.cause) || obstacle.cause == "" && said != "[]" {
					t.Errorf("%s, %s: %d are apart: %s", title, name, len(apart), said)
				}
			}
			rows, err := Rows("TV2612233F9A", []Transfer{{Withdrawal: candidate}})
			found := books.Check(rows)
			if err != nil || len(found) != min(len(obstacle.cause), 1) {
				t.Fatalf("%s, %s: a signer sees %v, %v", title, name, found, err)
			}
			for _, f := range found {
				if f.Holds != obstacle.holds || !strings.Contains(f.Cause, obstacle.cause) || f.Holds && f.Next == "" {
					t.Errorf("%s, %s: a signer sees %+v", title, name, f)
				}
			}
		}
	}
}

func TestPayoutsWithoutARequestShareTheirAccount(t *testing.T) {
	rows := []fsm.PayoutRow{unrequested("a", 10000), unrequested("b", 5001), unrequested("c", 4000), unrequested("d", 1000)}
	held := func(b Books) (text string) {
		for _, f := range b.Check(rows) {
			if f.Holds {
				text += fmt.Sprintf("%d: %.30s; ", f.Row, f.Cause)
			}
		}
		return text
	}
	books, _ := facts{}.candidate(t, way{account: sunny})
	if got := held(books); got != "1: provider/sunny has only 150.00; " {
		t.Error(got)
	}
	books.Waiting = []*fsm.Command{debit(t, sunny, 1)}
	if got := held(books); !strings.HasSuffix(got, "; 3: provider/sunny cannot cover th; ") {
		t.Error(got)
	}
	books.Waiting, books.Accounts[sunny] = nil, api.Account{Balance: "15000", Owed: "5001"}
	if got := held(books); !strings.HasPrefix(got, "0: provider/sunny has only 99.99") {
		t.Error("with a fine:", got)
	}
}

func TestATransferNamesWhoPaysAndKeepsTheLettersOfAName(t *testing.T) {
	got := Describe(api.Withdrawal{Account: "payee/rosa", Amount: "238", Payee: "Rosa Müller"}, phrase.Money{})
	if !strings.HasSuffix(got, ` from the treasury for payee/rosa to "Rosa Müller"`) {
		t.Error(got)
	}
}
