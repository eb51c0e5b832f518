package fund

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
)

// The months with a lower ceiling, and with the first reading of a meter after a gap, counted from 0.
const lowered, returnsFromGap = 6, 11

// The rules accept all that the plans accept for 14 months, and each payment has the cents of an independent computation.
func TestFourteenMonths(t *testing.T) {
	w := newWorld(t, "vera", "officer")
	due, paid, ceiling := 0, 0, math.MaxInt
	for i := range 14 {
		n := nameOf("2027-12")
		n.Month += claim.Month(i)
		w.passUntil(n)
		lines, cents := deliveriesOf(n, i)
		if i == returnsFromGap { // e-3 has no reading for two months, so its capacity counts for 40 days
			wantProblem(t, w.submit(n, "Meter,kWh", "e-3,2304.0010").Findings, "allows 2,304 kWh: market mwh counts it for at most 40")
			lines, cents = append(lines, fmt.Sprintf("e-3,%s-20,2304,", n.Month)), cents+2304*20
		}
		carryOut(w, "sola", w.submit(n, lines...))
		wantNothing(t, w.submit(n, lines...))
		if claimed := w.claim(n).Amounts.Claimed; claimed != strconv.Itoa(cents) {
			t.Fatalf("%s claims %s cents, want %d", n, claimed, cents)
		}
		due += cents - w.verify(n, i)
		w.release()

		want := min(due, ceiling) - paid
		if got := w.pay(n); got != want {
			t.Fatalf("%s pays %d cents, want %d: %+v", n, got, want, w.claim(n))
		}
		paid += want
		switch i {
		case lowered - 1:
			ceiling = paid + 8_000
			w.agree(&fsm.Amount{Lo: uint64(ceiling)})
		case lowered:
			if waiting := w.answers().Agreement.Waiting; due == paid || waiting != strconv.Itoa(due-paid) {
				t.Fatalf("%s cents wait above the ceiling, want %d", waiting, due-paid)
			}
			ceiling = math.MaxInt
			w.agree(nil)
		}
	}
	if used := w.answers().Agreement.Used; paid != due || used != strconv.Itoa(due) {
		t.Errorf("%d cents are paid and %s used, want %d", paid, used, due)
	}
}

// deliveriesOf returns the sheet of the i-th month, with its value. Each meter has rows for the first day, for the
// day before the price changes, and for the last day. Meter e-2 always delivers 200 kWh.
func deliveriesOf(n claim.Name, i int) (lines []string, cents int) {
	lines, cents = []string{"Meter,Date,kWh,Connections", fmt.Sprintf("h-%d,%s-15,,1", i, n.Month)}, 5_000
	first := 1
	if i == lowered { // the ceiling falls on the third day
		first = 4
	}
	last := time.UnixMilli(n.Month.End() - 1).UTC().Day()
	for meter, units := range map[string][3]int{"e-1": {i, 40 + 3*i, 70 - i}, "e-2": {10, 90, 100}, "e-3": {1, 7 * i, 300}} {
		if meter == "e-3" && i >= 9 && i <= 11 {
			continue
		}
		for j, d := range []int{first, 15, last} {
			on, price := fmt.Sprintf("%s-%02d", n.Month, d), 10
			if on >= "2028-02-16" {
				price = 20
			}
			lines, cents = append(lines, fmt.Sprintf("%s,%s,%d,", meter, on, units[j])), cents+units[j]*price
		}
	}
	return lines, cents
}

// verify signs the i-th month, has some verdicts contested and decided, and returns the cents that stay struck out.
// The verifier strikes out half of e-2, and every fifth house.
func (w *world) verify(n claim.Name, i int) (cents int) {
	halves, price := [2]int{1_000, 1_000}, 20 // the cents of 50 kWh before and after the 16th
	switch n.Month.String() {
	case "2027-12", "2028-01":
		halves, price = [2]int{500, 500}, 10
	case "2028-02":
		halves, price = [2]int{500, 1_000}, 15 // a contest takes as many units of each price
	}
	verdicts, cents := []string{"e-2 Eligible=100 Reason=not_working"}, halves[0]+halves[1]
	if i%5 == 4 {
		verdicts, cents = append(verdicts, fmt.Sprintf("h-%d Eligible=0 Reason=not_found", i)), cents+5_000
	}
	carryOut(w, "vera", w.sign(n, verdicts...))
	wantNothing(w.t, w.sign(n, verdicts...))
	carryOut(w, "officer", Approve(w.answers(), []claim.Name{n}, "officer", 2))
	if c := w.claim(n); c.Returned > 0 || c.Amounts.Open != "0" || c.Amounts.Struck != strconv.Itoa(cents) {
		w.t.Fatalf("want %d cents struck out, and all rows decided: %+v", cents, c)
	}
	if i%2 == 1 {
		return cents
	}
	contests, decisions := []string{"e-2 Contest=60"}, []string{"e-2 Upheld=30"}
	cents -= 30 * price
	if i%5 == 4 {
		contests, decisions = append(contests, fmt.Sprintf("h-%d Contest=x", i)), append(decisions, fmt.Sprintf("h-%d Upheld=all", i))
		cents -= 5_000
	}
	carryOut(w, "sola", w.contest(n, contests...))
	wantNothing(w.t, w.contest(n, contests...))
	carryOut(w, "ann", w.decide(n, decisions...))
	wantNothing(w.t, w.decide(n, decisions...))
	return cents
}

// pay records the payment of a claim, and returns its cents. Nothing is due afterwards.
func (w *world) pay(n claim.Name) int {
	plan := func() Payments {
		accounts := map[string]api.Account{}
		for _, a := range must(nodeless.Read(w, nodeless.Accounts, page(""))).Accounts {
			accounts[a.Account] = a
		}
		return Pay([]api.Claim{w.claim(n)}, accounts, Order{}, w.View().Money().Phrase())
	}
	p := plan()
	if len(p.Due) != 1 || len(p.Left) > 0 {
		w.t.Fatalf("%+v", p)
	}
	w.asAdmin(&fsm.Payout{Payouts: p.Due})
	if again := plan(); len(again.Due)+len(again.Left) > 0 {
		w.t.Fatalf("after the payment: %+v", again)
	}
	return int(p.Due[0].Amount.Lo)
}

// wantNothing checks the plan of a verb that is run again.
func wantNothing[P any](t *testing.T, p Plan[P]) {
	t.Helper()
	if len(p.Payloads)+len(p.Problems) > 0 {
		t.Fatalf("a second run plans %+v", p)
	}
}

func wantProblem(t *testing.T, f Findings, pattern string) {
	t.Helper()
	if got := fmt.Sprint(f.Problems); !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("the problems are %s, want %q", got, pattern)
	}
}
