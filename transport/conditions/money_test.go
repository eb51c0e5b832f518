package conditions

import (
	"errors"
	"maps"
	"math/big"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/oracle"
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

// The later one of two payments of an invoice is found, and names the earlier one.
func TestSameInvoices(t *testing.T) {
	payment := func(sequence uint64, memo string) *treasury.Disbursement {
		return &treasury.Disbursement{
			ID: treasury.ID{byte(sequence)}, Sequence: sequence, Status: treasury.Voting, Opened: treasury.Moment{At: int64(sequence)},
			Body: treasury.Body{Title: "Roof", Destination: "payee/acme", Memo: memo},
		}
	}
	found := sameInvoices([]*treasury.Disbursement{payment(3, "INVOICE 77"), payment(1, "invoice  77"), payment(2, "invoice 78")})
	if len(found) != 1 || found[0].Object != (treasury.ID{3}).String() || found[0].Since != 3 || !strings.Contains(found[0].Detail, (treasury.ID{1}).String()+", which is voting") {
		t.Errorf("%+v", found)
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
