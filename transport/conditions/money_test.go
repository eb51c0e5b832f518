package conditions

import (
	"errors"
	"maps"
	"math/big"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// The rate of a payer is that of the deliveries, no matter how many days are settled at once.
func TestMoneyLasts(t *testing.T) {
	const hour, blockMs = 3_600_000, 1_000
	meters := map[string]metered{}
	settle := func(meter string, gross uint64, hours int64) {
		meters[meter] = meters[meter].plus(&oracle.Settlement{Gross: treasury.Amount{Lo: gross}, ToMeasuredAt: hours * hour})
	}
	lasts := func(balance int64) any {
		r := &spending{window: 24 * 3_600}
		r.addRates(meters)
		if blocks, known := r.lasts(big.NewInt(balance), blockMs); known {
			return blocks / 3_600
		}
		return "unknown"
	}
	if got := lasts(1_000); got != "unknown" {
		t.Errorf("without settlements: %v", got)
	}
	settle("roof-1", 50, 5)
	if got := lasts(1_000); got != "unknown" {
		t.Errorf("after five of 24 hours: %v", got)
	}
	settle("roof-1", 190, 19) // 10 an hour
	settle("roof-2", 720, 72) // three days at once, and 10 an hour too
	if got := lasts(1_000); got != uint64(50) {
		t.Errorf("1,000 at 20 an hour last for %v hours", got)
	}
}

// The condition names the earlier payment of the same invoice, unless --besides or --repeats has declared it.
func TestPaidTwice(t *testing.T) {
	before := []api.Disbursement{{ID: "bb", Status: "voting", Amount: "0"}, {ID: "aa", Status: "finalized", Amount: "7", SameNumber: "RE-14"}}
	for summary, want := range map[string]string{
		"":                        `invoice number ("RE-14") as aa, which is finalized`,
		invoice.Besides("aa"):     "amount and text as bb, which is voting",
		claim.RepeatSummary("aa"): "as bb",
		invoice.Besides("aa") + " " + invoice.Besides("bb"): "",
	} {
		d := &treasury.Disbursement{ID: treasury.ID{3}, Opened: treasury.Moment{At: 3}, Body: treasury.Body{Title: "Roof", Summary: summary}}
		f, is := paidTwice(d, before)
		if is != (want != "") || !strings.Contains(f.Detail, want) || (is && (f.Object != d.ID.String() || f.Since != 3)) {
			t.Errorf("with the summary %q: %+v", summary, f)
		}
	}
}

// With many settlements a request uses the rates of the last check, and does not pay for a walk.
func TestManySettlementsAreNotWalked(t *testing.T) {
	v := newVillage(t, nil)
	v.decide(accept, 1_000, 2_000, 3_000, 4_000, 5_000, 6_000)
	v.watcher.Check()
	all, spent := func(string) bool { return true }, errors.New("the budget is spent")
	refuse := func(int) error { return spent }
	if _, err := v.watcher.MoneyLasts(v.View(), all, refuse); !errors.Is(err, spent) {
		t.Errorf("a walk over few settlements: %v", err)
	}
	v.watcher.walkUpTo = 0
	want := MoneyLasts(v.View(), all)
	if got, err := v.watcher.MoneyLasts(v.View(), all, refuse); err != nil || want["city"] == 0 || !maps.Equal(got, want) {
		t.Errorf("the money lasts for %v blocks, want %v: %v", got, want, err)
	}
	if got, _ := v.watcher.MoneyLasts(v.View(), func(string) bool { return false }, refuse); len(got) > 0 {
		t.Errorf("a reader without rights sees %v", got)
	}
}
