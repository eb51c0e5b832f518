package matching

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const (
	batchID  = "TV-20261223-221530-3F9A"
	firstRef = batchID + "-0001"
	nextRef  = batchID + "-0002"
)

// wordings are texts of banks for money that they take back. The last ones say nothing at all.
var wordings = []string{"RVSL NIP TRANSFER", "REVERSAL", "Storno", "ВОЗВРАТ ПЛАТЕЖА", "عكس قيد", "冲正", "Marejesho", "TRF 0042", "X"}

// A dilemma is a statement that needs a decision. After each choice, the payouts have other states.
type dilemma struct {
	records   func() records
	earlier   int64 // euros that earlier statements have moved
	movements func(text string) moves
	choices   map[string]string // the states, by a part of the choice
}

func payoutsIn(state string, amounts ...int64) func() records {
	return func() (list records) {
		for i, amount := range amounts {
			list = append(list, payout(fmt.Sprintf("%s-%04d", batchID, i+1), state, amount))
		}
		return list
	}
}

// then returns movements that end with one in the bank's words.
func then(amount int64, before ...movement) func(string) moves {
	return func(text string) moves { return append(slices.Clone(before), on(25, amount, text)) }
}

func dilemmas() map[string]dilemma {
	const other, back, fee = "other money", "brings back", "another payment"
	out, next, sum := on(24, -900, firstRef+"/TO SUN"), on(24, -900, nextRef+"/TO SUN"), on(24, -1500, "file="+batchID)
	commission, tax := on(24, -5, "COMMISSION "+firstRef), on(24, -1, "VAT "+firstRef)
	one, income := payoutsIn("sent", 900), on(24, 900, "payer/city December", "ref=E1")
	either := map[string]string{back: "[failed]", other: "[paid]"}
	deposited := func() records { return records{deposit("E1", "payer/city", 900)} }
	reversed := func() records {
		return append(deposited(), with(debited("return of E1", "paid", "payer/city", 900), func(r *Record) { r.At = december(25) }))
	}
	ofCity := func(state string) func() records {
		return func() records {
			return records{with(payout(firstRef, state, 900), func(r *Record) { r.Account = "payer/city" })}
		}
	}
	return map[string]dilemma{
		"a return":            {one, 0, then(900, out), either},
		"less a charge":       {one, 0, then(880, out), either},
		"beside its fees":     {one, 0, then(900, out, commission, tax), either},
		"with its fees":       {one, 0, then(906, out, commission, tax), either},
		"with unnamed fees":   {one, 0, then(906, out, on(24, -5, "charge"), on(24, -1, "tax")), either},
		"with a fee on top":   {one, 0, then(905, on(24, -905, firstRef)), map[string]string{back: "[failed]"}},
		"of an unnamed debit": {one, 0, then(900, on(24, -900, "Sun")), map[string]string{back: "[failed]"}},
		"without its debit":   {one, -900, then(900), map[string]string{back: "[failed]"}},
		"after it was paid":   {payoutsIn("paid", 900), -900, then(900), map[string]string{back: "[paid]", other: "[paid]"}},
		"paid, with its fees": {payoutsIn("paid", 900), 0, then(906, out, commission, tax), map[string]string{back: "[paid]", other: "[paid]"}},
		"of one of two": {
			payoutsIn("sent", 900, 900), 0, then(900, out, next),
			map[string]string{firstRef: "[failed paid]", nextRef: "[paid failed]", other: "[paid paid]"},
		},
		"of one of two that were paid": {
			payoutsIn("paid", 900, 900), -1800, then(900), map[string]string{firstRef: "[paid paid]", nextRef: "[paid paid]"},
		},
		"of a part of a sum": {payoutsIn("sent", 900, 600), 0, then(600, sum), map[string]string{back: "[paid failed]", other: "[paid paid]"}},
		"of a sum":           {payoutsIn("sent", 900, 600), 0, then(1500, sum), map[string]string{back: "[failed failed]", other: "[paid paid]"}},
		"of a paid file":     {payoutsIn("paid", 900, 600), -1500, then(1500), map[string]string{back: "[paid paid]", other: "[paid paid]"}},
		"between two debits": {
			one, 0, func(text string) moves { return moves{out, on(24, 900, text), out} }, map[string]string{back: "[paid]"},
		},
		"a debit after a return": {
			one, 0, then(-900, out, on(24, 900, firstRef)), map[string]string{"if it did": "[paid]", fee: "[failed]"},
		},
		"that names the owner": {
			ofCity("sent"), 0, func(text string) moves { return moves{out, on(25, 900, text+" payer/city")} }, either,
		},
		"that names the owner, without its debit": {
			ofCity("failed"), -900, func(text string) moves { return moves{on(25, 900, text+" payer/city", "ref=E7")} }, map[string]string{back: "[failed]"},
		},
		"of a failed payout":        {payoutsIn("failed", 900), -900, then(900), map[string]string{back: "[failed]"}},
		"after a rejected payout":   {payoutsIn("failed", 900), 0, then(900), map[string]string{other: "[failed]"}},
		"a debit after a mistake":   {reversed, 0, then(-900), map[string]string{fee: "[]"}},
		"a debit after a reversal":  {reversed, 900, then(-900), map[string]string{"takes back": "[]"}},
		"a debit after a credit":    {payoutsIn(""), 0, then(-900, income), map[string]string{"takes back": "[]", fee: "[]"}},
		"a debit after a deposit":   {deposited, 900, then(-900), map[string]string{"takes back": "[]", fee: "[]"}},
		"a debit after both":        {deposited, 0, then(-900, income), map[string]string{"takes back": "[]", fee: "[]"}},
		"a debit after two credits": {deposited, 0, then(-900, income, on(24, 900, "payer/town")), map[string]string{"payer/city": "[]", "payer/town": "[]", fee: "[]"}},
	}
}

// TestEachDecisionEndsTheDoubt follows each choice in each wording. The same statement then needs nothing more,
// and the books have the bank's money.
func TestEachDecisionEndsTheDoubt(t *testing.T) {
	for name, d := range dilemmas() {
		for choice, states := range d.choices {
			t.Run(name+"/"+choice, func(t *testing.T) {
				for _, wording := range wordings {
					d.follow(t, wording, choice, states)
				}
			})
		}
	}
}

func (d dilemma) follow(t *testing.T, wording, choice, states string) {
	t.Helper()
	a, s := &admins{t, ledgerOf(d.records())}, statementOf(d.movements(wording))
	results := a.give(s)
	asked := results[slices.IndexFunc(results, func(r *Result) bool { return strings.HasPrefix(r.Text, wording) })]
	recorded := slices.ContainsFunc(results, func(r *Result) bool { return r.Outcome == Now })
	if asked.Outcome != Open || asked.Income || recorded || !a.choose(asked, choice) {
		t.Fatalf("want only a question, with that choice:\n%s", listing(a.Ledger, results))
	}
	a.finish(s)
	if want := 100*d.earlier + s.Total().Int64(); a.states() != states || a.money("") != want {
		t.Fatalf("want %s and %d, got %d:\n%s", states, want, a.money(""), listing(a.Ledger, a.give(s)))
	}
}

func TestExplainedMovementsNeedNoDecision(t *testing.T) {
	out, next := on(24, -900, firstRef), on(24, -900, nextRef)
	two := payoutsIn("sent", 900, 900)
	long := func(r *Record) { r.At = december(-40) }
	check(t, map[string]comparison{
		"a payer's deposit": {two(), moves{out, next, on(25, 900, "payer/city")}, wants{"now: paid", "now: paid", "now: payer/city"}},
		"one after her paid payout": {
			records{with(payout(firstRef, "paid", 900), func(r *Record) { r.Account = "payer/city" })},
			moves{out, on(25, 900, "payer/city")},
			wants{"before:", "now: payer/city"},
		},
		"a payout after it":      {two(), moves{on(24, 900, "payer/city"), out}, wants{"now: payer/city", "now: paid"}},
		"a recorded gift":        {append(two(), deposit("G1", "treasury", 900)), moves{out, on(25, 900, "gift", "ref=G1")}, wants{"now: paid", "before:"}},
		"one that a text names":  {append(two(), deposit("bank 19", "treasury", 900)), moves{out, on(25, 900, "BANK 19")}, wants{"now: paid", "before:"}},
		"the other one's return": {two(), moves{out, next, on(25, 900, "冲正"+nextRef)}, wants{"now: paid", "now:", "now: " + nextRef + " is failed"}},
		"in wide letters":        {two(), moves{on(24, -900, "转账ＴＶ－２０２６１２２３－２２１５３０－３Ｆ９Ａ－０００１")}, wants{"now: " + firstRef + " is paid"}},
		"a credit before it":     {two()[:1], moves{on(23, 900, "gift"), out}, wants{"open: names no account", "now: paid"}},
		"another amount":         {two(), moves{out, on(25, 700, "gift")}, wants{"now: paid", "open: names no account"}},
		"an old payout":          {records{with(payout(firstRef, "paid", 900), long)}, moves{on(25, 900, "gift")}, wants{"open: names no account"}},
		"an old deposit":         {records{with(deposit("E1", "payer/city", 900), long)}, moves{on(25, -900, "rent")}, wants{"foreign:"}},
		"a debit before it":      {nil, moves{on(23, -900, "rent"), on(24, 900, "payer/city")}, wants{"foreign:", "now:"}},
		"a payout's fee":         {two(), moves{on(24, 5, "payer/city"), out, on(24, -5, "VAT "+firstRef)}, wants{"now:", "now: paid", "foreign: a fee"}},
	})
}

// TestAMarkedReversalOfOneOfTwo has the bank's mark, and nothing that names the credit.
func TestAMarkedReversalOfOneOfTwo(t *testing.T) {
	s := statementOf(moves{on(22, 5, "payer/city", "ref=E1"), on(22, 5, "payer/town", "ref=E2"), on(23, -5, "back")})
	for choice, city := range map[string]int64{"payer/city": 0, "payer/town": 500, "another payment": 500} {
		a := &admins{t, ledgerOf(nil)}
		if r := a.give(s)[2]; !a.choose(r, choice) {
			t.Fatal(r)
		}
		if a.finish(s); a.money("payer/city") != city || a.money("") != 500 {
			t.Errorf("%s:\n%s", choice, listing(a.Ledger, nil))
		}
	}
}

// TestAReturnWithTheTextAndTheFees gives them back in one line, and in lines of their own.
func TestAReturnWithTheTextAndTheFees(t *testing.T) {
	out := moves{on(24, -900, firstRef), on(24, -6, "COMMISSION "+firstRef)}
	for _, test := range []struct {
		back   moves
		choice string
	}{
		{moves{on(25, 906, "冲正 "+firstRef)}, "came back"},
		{moves{on(25, 900, "冲正 "+firstRef), on(25, 6, "冲正 "+firstRef)}, "deposit --account treasury --amount 6.00"},
	} {
		a, s := &admins{t, ledgerOf(payoutsIn("sent", 900)())}, statementOf(slices.Concat(out, test.back))
		results := a.give(s)
		if !a.choose(results[len(results)-1], test.choice) {
			t.Fatal(listing(a.Ledger, results))
		}
		if a.finish(s); a.states() != "[failed]" || a.money("") != 0 {
			t.Error(listing(a.Ledger, a.give(s)))
		}
	}
}

// TestARecordedReturnHidesNoOther has a payout that came back in an earlier statement, and one of the same amount.
func TestARecordedReturnHidesNoOther(t *testing.T) {
	failed := func(day int) *Record {
		return with(payout(firstRef, "failed", 900), func(r *Record) { r.At = december(day) })
	}
	back := on(25, 900, "RVSL")
	check(t, map[string]comparison{
		"that is under way": {records{failed(26), payout(nextRef, "sent", 900)}, moves{on(24, -900, nextRef), back}, wants{"open:", "open: " + nextRef}},
		"that is paid":      {records{failed(24), payout(nextRef, "paid", 900)}, moves{back}, wants{"open: return of " + nextRef}},
		"that is a gift":    {records{failed(26), payout(nextRef, "paid", 70)}, moves{on(24, -70, nextRef), back}, wants{"before:", "open: names no account"}},
		"that is smaller":   {records{failed(26)}, moves{on(25, 880, "gift")}, wants{"open: other money"}},
		"in one file":       {records{failed(26), payout(nextRef, "paid", 900)}, moves{back, back}, wants{"open: " + debitOfFailed + firstRef, "open: return of " + nextRef}},
	})
}

// TestADecisionStandsForOneLine decides on a line in a download of its own. An equal one then needs its own decision,
// and the whole statement none.
func TestADecisionStandsForOneLine(t *testing.T) {
	for name, test := range map[string]struct {
		records       records
		original      movement
		first, second string
	}{
		"a failed payout":    {payoutsIn("failed", 900)(), on(24, -900, firstRef), "brings back", "--account ACCOUNT"},
		"a reversed deposit": {records{deposit("E1", "payer/city", 900)}, on(24, 900, "payer/city", "ref=E1"), "takes back", "another payment"},
	} {
		a, amount := &admins{t, ledgerOf(test.records)}, -test.original.Amount.Int64()/100
		lines := moves{on(25, amount, "X", "marks=QA71X0 09:01:10"), on(25, amount, "X", "marks=QB82Y1 09:07:45")}
		for i, choice := range []string{test.first, test.second} {
			s := statementOf(lines[i : i+1])
			r := a.give(s)[0]
			if r.Outcome == Foreign { // nothing is left that it can take back
				a.run(r.Next)
			} else if r.Outcome != Open || !a.choose(r, choice) {
				t.Fatalf("%s, line %d: %v", name, i+1, r)
			}
			a.finish(s)
		}
		if a.finish(statementOf(append(moves{test.original}, lines...))); a.money("") != 100*amount {
			t.Errorf("%s:\n%s", name, listing(a.Ledger, nil))
		}
	}
}

func TestFeesBesideTheirPayouts(t *testing.T) {
	withFees := func(reference string) moves {
		text := "TRF/" + reference + "/SUN"
		return moves{on(24, -5, "COMMISSION "+text), on(24, -900, text), on(24, -1, "VAT "+text), on(24, -1, "STAMP "+text)}
	}
	first, second := withFees(firstRef), withFees(nextRef)
	ofFile := moves{on(24, -1800, "file="+batchID), on(24, -7, "FEE "+batchID), on(24, -7, "FEE "+batchID)}
	for name, files := range map[string][]moves{
		"in one file":      {slices.Concat(first, second)},
		"in two downloads": {first, second, slices.Concat(second, first), first},
		"of a sum":         {ofFile},
	} {
		a := &admins{t, ledgerOf(payoutsIn("sent", 900, 900)())}
		for _, file := range files {
			a.finish(statementOf(file))
		}
		if a.states() != "[paid paid]" || a.money("treasury") != -1400 {
			t.Errorf("%s:\n%s", name, listing(a.Ledger, nil))
		}
	}
	a, late := &admins{t, ledgerOf(payoutsIn("paid", 900)())}, statementOf(first[2:3])
	if r := a.give(late)[0]; r.Outcome != Open || !a.choose(r, "if it is a fee in full, and no transfer") {
		t.Fatalf("a fee without its payout: %v", r)
	}
	a.finish(late)
}

func TestHeldTransfers(t *testing.T) {
	mismatch := on(0, 0, "order="+firstRef, "hold=RVNM")
	for name, report := range map[string]movement{
		"a transfer": mismatch,
		"a file":     on(0, 0, "file="+batchID, "hold=PDNG"),
		"a part":     on(0, 0, "file="+batchID, "problem=the bank does not say which"),
	} {
		for choice, want := range map[string]string{"never pay \"" + firstRef + "\" to Sun": "[failed]", "has paid": "[paid]"} {
			a, s := &admins{t, ledgerOf(payoutsIn("sent", 900)())}, statementOf(moves{report})
			results := a.give(s)
			if sum := ReportSumsOf(results)[Open-Now]; sum.Transfers != 1 || sum.Amount.Int64() != 90000 || !a.choose(results[0], choice) {
				t.Fatalf("%s: %v, %+v", name, results[0], sum)
			}
			if a.finish(s); a.states() != want {
				t.Errorf("%s, %s: %s", name, choice, a.states())
			}
		}
	}
	out, one := on(24, -900, firstRef), payoutsIn("sent", 900)
	check(t, map[string]comparison{
		"and released": {one(), moves{out, mismatch}, wants{"now: paid", "before:"}},
		"and rejected": {one(), moves{mismatch, on(0, 0, "order="+firstRef, "back=AC01")}, wants{"before:", "now: failed"}},
		"and blocked":  {one(), moves{out, on(0, 0, "order="+firstRef, "hold=BLCK")}, wants{"open:", "open: BLCK"}},
		"by its text":  {one(), moves{on(0, 0, "order=17", firstRef+" rent", "hold=RVNM")}, wants{"open: never pay"}},
		"unknown":      {one(), moves{on(0, 0, "order=17", "hold=RVNM")}, wants{"open: ask the bank"}},
	})
}

// TestTwoDownloads gives one row, and then another with the same day and amount.
func TestTwoDownloads(t *testing.T) {
	row := func(layout, text, marks string) moves {
		return moves{on(23, 5, "payer/city "+text, "layout="+layout, "marks="+marks)}
	}
	first := row("a", "Pay Bill", "TLA1B2C3D4 254700000001 09:01:10")
	for name, test := range map[string]struct {
		first, second moves
		want          Outcome
	}{
		"the same":                {first, first, Before},
		"other order of columns":  {first, row("a", "Pay Bill", "254700000001 TLA1B2C3D4 09:01:10"), Before},
		"fewer columns":           {first, row("b", "", "tla1b2c3d4"), Before},
		"no seconds":              {first, row("b", "Paybill", "TLA1B2C3D4 09:01"), Before},
		"a code in the text":      {first, row("b", "TLA1B2C3D4", ""), Before},
		"a number with decimals":  {row("a", "", "1,005.00"), row("a", "", "1,010.00"), Open},
		"with a reference":        {first, moves{on(23, 5, "payer/city", "ref=TLA1B2C3D4")}, Before},
		"another receipt":         {row("a", "", "QA71X0 09:01:10"), row("a", "", "QB82Y1 09:01:10"), Now},
		"of the same phone":       {first, row("a", "Pay Bill", "TLA9X8Y7Z6 254700000001 09:07:45"), Now},
		"in the same second":      {first, row("a", "Pay Bill", "TLA9X8Y7Z6 254700000001 09:01:10"), Open},
		"grouped digits":          {first, row("a", "Pay Bill", "TLA1B2C3D4 254'700'000'001 09:01:10"), Before},
		"a rounded number":        {first, row("a", "Pay Bill", "TLA1B2C3D4 2.547E+11 09:01:10"), Before},
		"words at midnight":       {row("a", "January", "00:00:00"), row("a", "February", "00:00:00"), Open},
		"another time":            {row("a", "", "09:01:10"), row("a", "", "09:01:11"), Now},
		"another invoice":         {row("a", "invoice 17", ""), row("a", "invoice 18", ""), Now},
		"both, in another layout": {first, row("b", "", "TLA9X8Y7Z6 09:07:45"), Now},
		"other words":             {row("a", "January", ""), row("a", "February", ""), Open},
		"another layout's code":   {first, row("b", "", "99881234"), Open},
		"a balance in the text":   {row("a", "balance 1,005.00", ""), row("a", "balance 1,010.00", ""), Open},
		"another time zone":       {first, row("a", "Pay Bill", "TLA1B2C3D4 254700000001 12:01:10"), Open},
	} {
		for choice, payments := range map[string]int64{"other money": 2, "same money": 1} {
			a, second := &admins{t, ledgerOf(nil)}, statementOf(test.second)
			a.give(statementOf(test.first))
			r := a.give(second)[0]
			switch {
			case r.Outcome != test.want:
				t.Fatalf("%s: %v", name, r)
			case r.Outcome != Open:
				payments = map[Outcome]int64{Before: 1, Now: 2}[r.Outcome]
			case a.choose(r, "other money") && payments == 1:
				a.choose(r, choice)
			}
			a.finish(second)
			a.finish(statementOf(test.first))
			if all := listing(a.Ledger, nil); a.money("") != 500*payments || strings.Contains(all, "2547") {
				t.Errorf("%s, %s:\n%s", name, choice, all)
			}
		}
	}
}
