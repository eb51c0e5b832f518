package fund

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func TestAMissingDeductionStatesItsPrice(t *testing.T) {
	w := newVisitWorld(t)
	sheet := w.sheet("e-1 Visit=not_working Eligible=85", w.houses[1]+" Visit=not_found", "e-2 Eligible=100 Reason=no_evidence")
	accepted := func(r screen.Review) (n uint64) {
		if _, err := fmt.Sscan(strings.ReplaceAll(r.Reported[0].Facts[2].Value, ",", ""), &n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	with := w.deduct(sheet).Review
	for _, s := range []Sampled{{}, {Draws: w.draws}} {
		without := Sign(w.answers(), sheet, s, "vera", unlimited).Review
		stake := phrase.Number(accepted(without) - accepted(with))
		wantMatch(t, without.Warnings, `^\[CAUTION: 2 visits .* would take `+stake+` BLOCK off`)
		wantMatch(t, without.Headline, "^Accept 218.333 kWh and 13 connections for claim grant/sola/2027-12$")
	}
	text := with.Terminal(false)
	if len(with.Warnings) > 0 || !strings.Contains(text, "e-1: 85 kWh of 100 kWh (not_working)") || strings.Contains(text, "e-3:") {
		t.Errorf("want only totals and findings:\n%s", text)
	}
}

func TestReviewsStateTheAmountsOfTheClaim(t *testing.T) {
	w := newWorld(t, "vera")
	n := nameOf("2027-12")
	w.passUntil(n)
	plan := w.submit(n, visitTitles, "e-1,100,", "h-0,,1")
	carryOut(w, "sola", plan)
	money := w.answers().Money
	wantMatch(t, plan.Review.Terminal(false), "(?s)^Submit 100 kWh and 1 connection for claim grant/sola/2027-12.*about "+money.Amount(w.claim(n).Amounts.Claimed))
	carryOut(w, "vera", w.sign(n, "e-1 Eligible=60 Reason=not_working"))
	wantMatch(t, w.contest(n, "e-1 Contest=x").Review.Terminal(false), "(?s)^Contest 40 kWh .*Contested +"+money.Amount(w.claim(n).Amounts.Struck))
}
