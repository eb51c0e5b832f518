//go:build system

package demo

import (
	"context"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// After its past, a cluster shows the present and has something of everything that people look at.
func TestSystemPastHasEverything(t *testing.T) {
	t.Parallel()
	for name, present := range map[string]time.Time{
		"morning":            time.Date(2026, time.June, 10, 11, 30, 0, 0, time.UTC),
		"midnight":           time.Date(2026, time.December, 14, 0, 0, 0, 0, time.UTC),
		"the end of a month": time.Date(2028, time.February, 29, 23, 59, 58, 0, time.UTC),
		"now":                time.Now(),
	} {
		t.Run(name, func(t *testing.T) {
			if name != "morning" {
				testrun.FullOnly(t)
			}
			checkPast(t, present)
		})
	}
}

// checkPast makes a past that ends at an instant.
func checkPast(t *testing.T, present time.Time) {
	config := Config{Dir: t.TempDir(), For: MinFor, Stay: true, Days: MinDays, Households: 3, PV: 2, Progress: quiet{t}, Ahead: time.Until(present)}
	ctx, cancel := context.WithTimeout(context.Background(), testrun.Deadline(stuckAfter))
	defer cancel()
	meters, err := config.allMeters(present)
	if err != nil {
		t.Fatal(err)
	}
	team, err := newCommittee(config)
	if err != nil {
		t.Fatal(err)
	}
	if err := team.start(ctx, ""); err != nil {
		t.Fatal(err)
	}
	err = team.run(ctx, config, meters, &Summary{})
	view := team.leader().cluster.View()
	if stopped := team.stopNodes(); err != nil || stopped != nil {
		t.Fatal(err, stopped)
	}
	if off := team.clock.now().Sub(time.UnixMilli(view.Now())); off.Abs() > time.Minute {
		t.Errorf("the committee's time is off by %v", off)
	}
	if err := view.Conserved(); err != nil {
		t.Error(err)
	}
	for _, status := range treasury.Statuses() {
		if n, _ := view.Book().Count(status); n == 0 && status != treasury.Expired {
			t.Errorf("no payment is %s", status)
		}
	}
	withdrawals := map[treasury.WithdrawalState]int{}
	view.Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool { withdrawals[w.State]++; return true })
	if withdrawals[treasury.Requested] == 0 || withdrawals[treasury.Paid] == 0 {
		t.Errorf("withdrawals by state: %v", withdrawals)
	}
	for _, payer := range payers {
		if _, due := view.Ledger().Account(treasury.Payer(payer)); !due {
			t.Errorf("%s has no account", payer)
		}
		view.Receivables(payer, func(market string, n uint64) bool { t.Errorf("%s cannot pay %s/%d", payer, market, n); return true })
	}
	if steps := uint64(MinDays * stepsPerDay); view.Height() < (steps-2)*heightsPerDay/stepsPerDay {
		t.Errorf("%d steps have %d heights", steps, view.Height())
	}
	checkMeters(t, view.Oracle(), meters, team.clock.now())
	if ahead := time.UnixMilli(view.Oracle().Series(solar).PricedUntil()).Sub(present); ahead <= 6*time.Hour {
		t.Errorf("the prices end in %v", ahead)
	}
	if n := view.Oracle().LastSettlement(solar); n < 2*solarRoofs {
		t.Errorf("the market with a series has %d settlements", n)
	}
}

// checkMeters checks that all meters have counted until now, but for the two that failed.
func checkMeters(t *testing.T, state *oracle.State, meters []*meter, now time.Time) {
	t.Helper()
	for _, m := range meters {
		got, _ := state.Meter(m.id)
		last := now.Sub(time.UnixMilli(got.BaseMeasuredAt))
		failed := m.silent != 0 || m.swapped != 0
		if failed != (last > swappedFor) || (m.swapped != 0) != (got.Uncredited > 2) {
			t.Errorf("%s counted %v ago, and %d readings credited nothing since", m.id, last, got.Uncredited)
		}
	}
}
