package matching

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/claim"
)

const (
	ibanOfCity = "AT611904300234573201"
	ibanOfTown = "AT483200000012345864"
	lostOne    = "TV-20261223-221530-3F9A-0001"
	lostTwo    = "TV-20261223-221530-3F9A-0002"
)

// paidTo returns a payout of 30 euros.
func paidTo(reference, state, account, iban string) *Record {
	return with(payout(reference, state, 30), func(r *Record) { r.Account, r.Payee = account, "Name, "+iban })
}

func TestLostPayouts(t *testing.T) {
	const city, town = "payer/city", "payer/town"
	out := on(23, -30, "order="+lostOne, "ref=B3", "field: payout of city", "party=City", "iban="+ibanOfCity)
	invoice := on(23, -30, "order="+lostOne, "invoice 7", "party=Acme", "iban="+ibanOfTown)
	unsent := func(iban string) records { return records{paidTo("", "unknown", city, iban)} }
	const asLost = "--lost payer/city --amount 30.00 --payee 'City, " + ibanOfCity + "' --reference " + lostOne + " --result paid --post"
	for name, test := range map[string]struct {
		ledger    Ledger
		movements moves
		want      string // a part of the first result
		recorded  string // with RecordLost: account, address and withdrawal of its record
	}{
		"named by its text":          {Ledger{}, moves{out}, asLost, "payer/city|City, " + ibanOfCity + "|"},
		"beside another of its file": {Ledger{Records: records{paidTo(lostTwo, "paid", town, ibanOfTown)}}, moves{out}, asLost, "payer/city|City, " + ibanOfCity + "|"},
		"to a registered payee": {
			Ledger{Addresses: map[string]string{"payee/acme": ibanOfTown}}, moves{invoice}, "--lost payee/acme --amount 30.00", "payee/acme|Acme, " + ibanOfTown + "|",
		},
		"to an account of earlier payouts": {Ledger{Records: records{paidTo("wire 1", "paid", town, ibanOfTown)}}, moves{invoice}, "--lost payer/town", "payer/town|Acme, " + ibanOfTown + "|"},
		"to an account of two owners":      {Ledger{Addresses: map[string]string{city: ibanOfTown, town: ibanOfTown}}, moves{invoice}, "--lost ACCOUNT", ""},
		"an invoice that names a payer":    {Ledger{Addresses: map[string]string{"payee/acme": ibanOfCity}}, moves{out}, "--lost ACCOUNT", ""},
		"a name that may be broken":        {Ledger{}, moves{on(23, -30, "order="+lostOne, "payout of sun coop")}, "--lost ACCOUNT", ""},
		"of a withdrawal that was open": {
			Ledger{Unsent: unsent(ibanOfCity)}, moves{out}, "record-payout a48b --reference " + lostOne + " --result paid", "payer/city|Name, " + ibanOfCity + "|a48b",
		},
		"beside one to another account": {Ledger{Unsent: unsent(ibanOfTown)}, moves{out}, asLost, "payer/city|City, " + ibanOfCity + "|"},
		"that may be the open one":      {Ledger{Unsent: unsent(ibanOfTown)}, moves{on(23, -30, "order="+lostOne, "payout of city")}, "\notherwise: tallyvault treasury record-payout --lost payer/city", ""},
		"that may repeat another":       {Ledger{Records: records{paidTo("wire 1", "unknown", city, ibanOfCity)}}, moves{out}, "--reference 'wire 1' --result failed", ""},
		"that repeats one that came back": {
			Ledger{Records: records{paidTo("wire 1", "unknown", city, ibanOfCity)}}, moves{out, on(23, 30, "order=wire 1", "back=AC04")}, "open:", "payer/city|City, " + ibanOfCity + "|",
		},
		"that came back":          {Ledger{}, moves{out, on(24, 30, "order="+lostOne, "back=AC04")}, "foreign: a payout without a record that came back on 2026-12-24", ""},
		"that the bank reversed":  {Ledger{}, moves{out, on(24, 30, "ref=B3", "back=")}, "foreign:", ""},
		"that may have come back": {Ledger{}, moves{out, on(24, 30, "back=AC04")}, "may take it back", ""},
		"twice":                   {Ledger{}, moves{out, out}, "may take it back or repeat it", ""},
		"a whole file":            {Ledger{}, moves{on(23, -30, "file=TV-20261223-221530-3F9A")}, "camt.054", ""},
		"that is posted":          {Ledger{Proposed: map[string][]Proposal{normal(lostOne): {{"9f3a", "paid"}}}}, moves{out}, "before: its result waits for signatures", ""},
	} {
		l, base := test.ledger, ledgerOf(nil)
		l.Money, l.Now, l.Accounts = base.Money, base.Now, base.Accounts
		if r := Match(statementOf(test.movements), l)[0]; !strings.Contains(r.String(), test.want) || r.Changes != nil {
			t.Errorf("%s: %v\nwant %s", name, r, test.want)
		}
		l.RecordLost = true
		recorded := ""
		for _, c := range Match(statementOf(test.movements), l)[0].Changes {
			if p := c.Payout; p.Reference == lostOne && p.Amount.Int64() == -3000 {
				recorded += p.Account + "|" + p.Payee + "|" + p.Withdrawal
			}
		}
		if recorded != test.recorded {
			t.Errorf("%s: recorded %q, want %q", name, recorded, test.recorded)
		}
	}
}

func TestRecipientsAreCompared(t *testing.T) {
	const city, town = "payer/city", "payer/town"
	out := on(23, -30, "order="+lostOne, "field: payout of city", "iban="+ibanOfCity)
	stranger := func() *Record { return paidTo(lostOne, "paid", town, ibanOfTown) }
	check(t, map[string]comparison{
		"the same": {records{paidTo(lostOne, "paid", city, ibanOfCity)}, moves{out}, wants{"before:"}},
		"another IBAN": {records{stranger()}, moves{out}, wants{"open: the bank has paid it to " + ibanOfCity + ", but the record of payer/town has " + ibanOfTown +
			" -> give the money back: tallyvault deposit --account payer/town --amount 30.00 --reference 'return of " + lostOne + "' --post\n" +
			"and debit the account that must bear it: tallyvault treasury debit --account payer/city --amount 30.00 --reference 'correction of " + lostOne + "'"}},
		"another account": {records{paidTo(lostOne, "paid", town, ibanOfCity)}, moves{out}, wants{"open: its text names payer/city, but the record has payer/town"}},
		"corrected": {
			records{stranger(), deposit("return of "+lostOne, town, 30), debited("correction of "+lostOne, "paid", city, 30)}, moves{out}, wants{"before: recorded as paid"},
		},
		"owed":                    {records{paidTo(lostOne, "owed", town, ibanOfTown)}, moves{out}, wants{"open: --lost payer/town --amount 30.00 --payee 'Name, " + ibanOfTown + "' --reference " + lostOne + " --result failed"}},
		"under way":               {records{paidTo(lostOne, "sent", city, ibanOfTown)}, moves{out}, wants{"open: ask the bank"}},
		"borne by the treasury":   {records{debited(lostOne, "paid", "treasury", 30)}, moves{out}, wants{"before:"}},
		"an address that is none": {records{paidTo(lostOne, "paid", city, "by post")}, moves{out}, wants{"before:"}},
	})
}

func TestAGuessFitsTheClaimInTheText(t *testing.T) {
	september, err := claim.ParseName("grant/sola/2026-09")
	if err != nil {
		t.Fatal(err)
	}
	l := ledgerOf(records{paidTo(september.Reference(1), "sent", "provider/sola", ibanOfCity)})
	for month, want := range map[string]string{"09": "perhaps it is the payout", "10": "open: its text names the claim grant/sola/2026-10"} {
		if r := Match(statementOf(moves{on(23, -30, "Claim grant/sola/2026-"+month)}), l)[0]; !strings.Contains(r.String(), want) {
			t.Errorf("%s: %v", month, r)
		}
	}
}
