package claimview

import (
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// The second claim is the answer of a node that states nothing owed, and an overpayment below zero.
func TestTotalsHaveTheNetUnits(t *testing.T) {
	part := func(units, amount string) api.ClaimPart { return api.ClaimPart{Units: units, Amount: amount} }
	claims := []api.Claim{{
		Stage: api.ClaimContested, Payable: "70", Amounts: api.ClaimAmounts{Accepted: "300", Corrected: "230", Owed: "70"},
		Results: []api.ClaimResults{{Market: "mwh", Accepted: part("0.3", "300"), Corrected: part("0.23", "230"), Owed: part("0.07", "70")}},
	}, {
		Stage: api.ClaimPaid, Payable: "-5", Amounts: api.ClaimAmounts{Accepted: "1100", Refunded: "100", Paid: "1005"},
		Results: []api.ClaimResults{{Market: "mwh", Accepted: part("1.1", "1100"), Refunded: part("0.1", "100")}},
	}}
	for i, c := range claims {
		complete, err := Complete(c)
		if err != nil {
			t.Fatal(err)
		}
		claims[i] = complete
	}
	got, err := AddUp(claims)
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Net) != 1 || got.Net[0].ClaimPart != part("1.07", "1070") {
		t.Errorf("net: %+v", got.Net)
	}
	if got.Amounts.Owed != "1070" || got.Amounts.Overpaid != "5" || got.Payable != "70" || got.Undecided != 1 {
		t.Errorf("%+v", got)
	}
}

func TestOverviewAddsUpEachMonth(t *testing.T) {
	got, err := Overview([]api.Claim{{Month: "2026-12", Payable: "1"}, {Month: "2026-12", Payable: "20"}, {Month: "2026-10", Payable: "300"}})
	if err != nil || len(got.Months) != 2 {
		t.Fatal(got, err)
	}
	if got.Payable != "321" || got.Months[0].Payable != "21" || got.Months[1].Month != "2026-10" || got.Months[1].Payable != "300" {
		t.Errorf("%+v", got)
	}
}
