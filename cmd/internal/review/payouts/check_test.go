package payouts

import (
	"fmt"
	"strings"
	"testing"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const (
	sunny     = "provider/sunny"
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

// facts are the books of a company that has 150.00, and is to get 100.00 of them.
type facts struct {
	waiting           []*fsm.Command
	owes, registered  string
	paused, suspended bool
	neverPaid         bool
}

// candidate returns the books and the candidate on one way to pay. A withdrawal has taken its money from the account.
func (f facts) candidate(state, reference string) (Books, api.Withdrawal) {
	account := api.Account{Account: sunny, Balance: "15000", OwedPayouts: f.owes, PayoutAddress: sunnysOld}
	if f.registered != "" {
		account.PayoutAddress = f.registered
	}
	b := Books{Money: euro, Accounts: map[string]api.Account{sunny: account}, Waiting: f.waiting, Paused: f.paused}
	if f.suspended {
		b.Suspended = []string{sunny}
	}
	if !f.neverPaid {
		b.Paid = []api.Withdrawal{{Account: sunny, Payee: sunnysOld}}
	}
	if state == "" {
		return b, b.Unrequested(unrequested(reference, 10000))
	}
	w := withdrawal(1, state, "10000", sunnysOld, reference)
	w.AccountOwes, w.Registered, w.NewAddress = f.owes, account.PayoutAddress, f.neverPaid
	account.Balance = "5000"
	b.Accounts[sunny], b.Open = account, map[string]api.Withdrawal{w.ID: w}
	return b, w
}

// Each obstacle has the same effect on each way to pay: in the plan, for a later signer, and when the file is written.
func TestEveryObstacleOnEveryWay(t *testing.T) {
	ofClaim := claim.Name{Payer: "grant", Provider: "sunny", Month: 2026 * 12}.Reference(1)
	ways := map[string]struct{ state, reference string }{
		"a withdrawal": {"requested", ""}, "a repeated transfer": {"failed", "wire 1"}, "a claim": {"", ofClaim}, "payout --to": {"", "sunny 2026-11"},
		"writing a withdrawal": {"sent", "TV-20261223-221530-3F9A-0001"}, "writing a claim": {"sent", ofClaim},
	}
	change := func(principal, address string) []*fsm.Command {
		return []*fsm.Command{delayed(t, "set_account", fsm.SetAccount{ThresholdHeader: header, Principal: principal, Address: address})}
	}
	for title, obstacle := range map[string]struct {
		facts
		holds bool
		cause string
	}{
		"none":                       {},
		"a debit of the same money":  {facts{waiting: []*fsm.Command{debit(t, sunny, 5001)}}, true, "cannot cover the debit"},
		"two debits":                 {facts{waiting: []*fsm.Command{debit(t, sunny, 3000), debit(t, sunny, 3000)}}, true, "cannot cover the debit"},
		"a debit of other money":     {facts{waiting: []*fsm.Command{debit(t, sunny, 5000)}}, false, "of this account waits"},
		"a debit of another account": {facts: facts{waiting: []*fsm.Command{debit(t, "provider/kivu", 90000)}}},
		"an owed debit":              {facts{owes: "20000"}, true, "owes 200.00 EUR"},
		"a new account that waits":   {facts{waiting: change("sunny", sunnysNew)}, true, "loses this bank account"},
		"a removal that waits":       {facts{waiting: change("sunny", "")}, true, "loses this bank account"},
		"a new name that waits":      {facts: facts{waiting: change("sunny", "Sunny Ltd, AT611904300234573201")}},
		"another's new account":      {facts: facts{waiting: change("kivu", sunnysNew)}},
		"a replaced account":         {facts{registered: sunnysNew}, true, "registered another account"},
		"a pause":                    {facts{paused: true}, false, "all payments are paused"},
		"a suspension":               {facts{suspended: true}, false, "SUSPENDED"},
		"a first transfer":           {facts{neverPaid: true}, false, "NEW"},
	} {
		for name, way := range ways {
			books, candidate := obstacle.candidate(way.state, way.reference)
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
	books, _ := facts{}.candidate("", "")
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
