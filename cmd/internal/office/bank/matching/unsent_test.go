package matching

import (
	"strings"
	"testing"
)

func invoiceOf(id, state string, amount int64) *Record {
	return with(payout("", state, amount), func(r *Record) {
		r.Withdrawal, r.Account, r.Party, r.Payee = id, "payee/acme", "payee/acme", "Acme Ltd, "+ibanOfCity
	})
}

func TestDebitsWithoutAReference(t *testing.T) {
	toAcme, asks := "iban="+ibanOfCity, "open: treasury payout 7e57 --reference 'transfer 2026-12-25 "
	paid := func(reference string, day int) records {
		return records{with(invoiceOf("01d", "paid", 700), func(r *Record) { r.Reference, r.At = reference, december(day) })}
	}
	for name, test := range map[string]comparison{
		"the amount and the account": {nil, moves{on(25, -700, toAcme)}, wants{asks}},
		"only the amount":            {nil, moves{on(25, -700, "invoice 78")}, wants{asks}},
		"another account":            {nil, moves{on(25, -700, "iban="+ibanOfTown)}, wants{"foreign: a fee"}},
		"her other account":          {nil, moves{on(25, -700, "iban="+ibanOfTown, "party=ACME LTD")}, wants{asks}},
		"long before":                {nil, moves{on(-40, -700, toAcme)}, wants{"foreign: a fee"}},
		"twice":                      {nil, moves{on(25, -700, toAcme), on(25, -700, toAcme)}, wants{asks, asks}},
		"a first part":               {nil, moves{on(25, -400, toAcme)}, wants{asks}},
		"a part with her name":       {nil, moves{on(25, -400, "party=Acme Ltd")}, wants{asks}},
		"her name in the text":       {nil, moves{on(25, -400, "ACME first half")}, wants{asks}},
		"her IBAN in the text":       {nil, moves{on(25, -400, "to "+ibanOfCity)}, wants{asks}},
		"with a charge":              {nil, moves{on(25, -702, toAcme)}, wants{asks}},
		"parts beside a fee":         {nil, moves{on(25, -400), on(25, -5), on(25, -300)}, wants{asks, "foreign: a fee", asks}},
		"after last month's rent":    {paid("wire 7", 1), moves{on(25, -700, toAcme)}, wants{asks}},
		"beside a file's transfer":   {paid("TV2612233F9A-0001", 26), moves{on(25, -700, toAcme)}, wants{asks}},
		"recorded by hand":           {paid("wire 7", 26), moves{on(25, -700, toAcme)}, wants{"foreign: perhaps it is recorded"}},
		"with a credit's amount":     {nil, moves{on(24, 700, "payer/city"), on(25, -700)}, wants{"open: may take it back", asks}},
	} {
		for _, state := range []string{"requested", "failed", "timelocked"} {
			l := ledgerOf(test.records)
			l.Unsent = records{invoiceOf("7e57", state, 700)}
			for i, r := range Match(statementOf(test.movements), l) {
				outcome, rest, _ := strings.Cut(test.want[i], ": ")
				if !strings.HasPrefix(r.String(), outcome) || !strings.Contains(r.String(), rest) {
					t.Errorf("%s, %s, movement %d: %v\nwant %s", name, state, i+1, r, test.want[i])
				}
			}
		}
	}
}

func TestOneDebitForTwoInvoices(t *testing.T) {
	s, l := statementOf(moves{on(25, -1000, "iban="+ibanOfCity)}), ledgerOf(nil)
	l.Unsent = records{invoiceOf("7e57", "requested", 700), invoiceOf("8f68", "requested", 300)}
	choices := strings.Split(Match(s, l)[0].Next, "\n")
	for i, p := range l.Unsent {
		p.State, p.Reference = "sent", strings.Split(choices[i], "'")[1]
	}
	l.Records, l.Unsent = l.Unsent, nil
	if r := Match(s, l)[0]; r.Outcome != Now || len(r.Changes) != 2 || l.Records[0].Reference == l.Records[1].Reference {
		t.Error(r)
	}
}

func TestPartsWithAReference(t *testing.T) {
	both := moves{on(23, -400, "wire 77 part one"), on(24, -300, "wire 77 rest")}
	check(t, map[string]comparison{
		"under way":   {records{payout("wire 77", "sent", 700)}, both, wants{"open: --result paid", "open: --result paid"}},
		"paid":        {records{payout("wire 77", "paid", 700)}, both, wants{"before: one of 2 debits", "before: one of 2 debits"}},
		"not in full": {records{payout("wire 77", "sent", 800)}, both, wants{"open: another amount", "open: another amount"}},
	})
}

func TestTwoLateReturnsOfOneAmount(t *testing.T) {
	check(t, map[string]comparison{"the second is recorded": {
		records{payout("wire 77", "paid", 700), payout("wire 88", "paid", 700), deposit("return of wire 88", "provider/sun", 700)},
		moves{on(25, 700, "wire 77"), on(25, 700, "wire 88")},
		wants{"open: came back after it was recorded", "before: as the return"},
	}})
}

func TestAPartWithTheAmountOfAnotherInvoice(t *testing.T) {
	l := ledgerOf(nil)
	other := with(invoiceOf("c07a", "requested", 300), func(r *Record) { r.Account, r.Payee = "payee/cora", "Cora, "+ibanOfTown })
	l.Unsent = records{other, invoiceOf("7e57", "requested", 500)}
	for _, r := range Match(statementOf(moves{on(25, -200, "Acme Ltd a"), on(25, -300, "Acme Ltd b")}), l) {
		if !strings.Contains(r.Reason, "2 debits that add up to the payment 7e57") || strings.Contains(r.Next, "c07a") {
			t.Error(r)
		}
	}
}

func TestAShortPaymentEnds(t *testing.T) {
	s, a := statementOf(moves{on(25, -680, "iban="+ibanOfCity)}), &admins{t, ledgerOf(nil)}
	p := invoiceOf("7e57", "requested", 700)
	a.Unsent = records{p}
	p.Reference = strings.Split(a.give(s)[0].Next, "'")[1]
	p.State, a.Records, a.Unsent = "sent", a.Unsent, nil
	r := a.give(s)[0]
	if !strings.Contains(r.Reason, "20.00 EUR are missing") {
		t.Fatal(r)
	}
	steps := strings.Split(r.Next, "\n")
	a.run(steps[1])
	a.run(steps[3]) // the recall between them changes no record
	if a.finish(s); a.money("") != -68000 {
		t.Error(a.money(""))
	}
}
