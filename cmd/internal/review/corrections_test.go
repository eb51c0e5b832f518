package review

import (
	"math/big"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Of 100 kWh at 0.125, a dispute has refunded 20.
func TestRowsAreComparedWithTheirSettlement(t *testing.T) {
	history := new(claim.History)
	history.Add(&fsm.SettlementReceipt{Payer: "grant", Provider: "sola", Meter: "e-1", Delta: 100_000, Decimals: 6, UnitPrice: 12_500, Gross: fsm.Amount{Lo: 1_250}})
	history.Add(&fsm.DisputeReceipt{Status: fsm.DisputeUpheld, Reason: oracle.NotOwed, Units: 20_000, Upheld: 20_000, Refund: fsm.Amount{Lo: 250}})
	b, money := &fsm.Correct{Payer: "grant", Provider: "sola"}, phrase.Money{Symbol: "USD", Decimals: 2}
	for _, c := range []struct {
		meter        string
		units, cents uint64
		want         string
	}{
		{"e-1", 80_000, 1_000, ""},
		{"e-1", 1_000, 13, ""},
		{"e-1", 1_000, 12, "its units cost 0.13 USD"},
		{"e-1", 80_000, 999, "not the price of its units"},
		{"e-1", 100_000, 1_250, "meter e-1 still has 80 kWh for 10.00 USD"},
		{"e-2", 80_000, 1_000, "of another meter"},
	} {
		row := fsm.CorrectionRow{Meter: c.meter, Units: c.units, Amount: fsm.Amount{Lo: c.cents}}
		got := rowObjection(b, row, api.Meter{Decimals: 6, Unit: "MWh"}, history, money)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
	if rowObjection(b, fsm.CorrectionRow{}, api.Meter{}, nil, money) == "" {
		t.Error("a row passes without a receipt of its settlement")
	}
}

func TestAnUnreadBalanceIsNotZero(t *testing.T) {
	r := new(reviewer)
	r.describeCover([]api.Account{{Account: "payer/grant", Balance: "5"}}, nil, "provider/sola", big.NewInt(1_000))
	if len(r.findings) != 1 || !strings.Contains(r.findings[0].Text, "cannot read the balance") {
		t.Errorf("got %+v", r.findings)
	}
}
