package explorer

import (
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func TestUnpaidUnitsAreThoseThatAreStillOwed(t *testing.T) {
	a := quietCluster()
	a["/v1/meters"] = api.Meters{Meters: []api.Meter{{Meter: "barn", Unit: "kWh"}, {Meter: "roof", Unit: "kWh", Decimals: 3}}}
	lines := []api.Settlement{
		{Meter: "barn", Status: "receivable", Delta: new(api.Uint64(900)), Refunded: "22000", RefundedUnits: 880},
		{Meter: "roof", Status: "receivable", Delta: new(api.Uint64(2_500)), Disputed: "25", DisputedUnits: 1_000},
	}
	a["/v1/providers/sunny/position"] = api.Position{Totals: api.PositionTotals{Available: "0", Receivable: "532"}, Lines: lines}
	contains(t, wordsOf(signedIn(aProvider, a, nil)), "next deposit. 21.5 kWh 5.32 EUR")

	lines[0].RefundedUnits = 0 // as an older node answers
	contains(t, wordsOf(signedIn(aProvider, a, nil)), "next deposit. 5.32 EUR")
}

func TestALowReadingIsNoNewDeviceYet(t *testing.T) {
	a, m := quietCluster(), restarted()
	a["/v1/meters"] = api.Meters{Meters: []api.Meter{m}}
	page := signedIn(aProvider, a, nil)
	contains(t, page, "was too low", "can be a glitch")
	lacks(t, page, "started again", "up to")

	a["/v1/conditions"] = conditionsOf(fell)
	*m.Closed.Register = m.Base.Register - 150
	for _, reader := range []api.Reader{aProvider, anAdmin} {
		page = signedIn(reader, a, nil)
		contains(t, page, "It fell")
		lacks(t, page, "started again", "up to", "glitch")
	}
}

func TestPaidOutIsWhatReachedTheBank(t *testing.T) {
	a := quietCluster()
	a["/v1/meters"] = api.Meters{}
	a["/v1/providers/sunny/position"] = api.Position{Totals: api.PositionTotals{Available: "41250", PaidOut: "45110", Fined: "360"}}
	recorded := api.Moment{At: pageTime}
	list := []api.Withdrawal{
		{ID: "7a", State: "paid", Amount: "41250", Changed: recorded, Returned: &api.Return{Amount: "41250", At: pageTime + 1}},
		{ID: "7b", State: "paid", Amount: "3000", Changed: recorded},
		{ID: "7c", State: "paid", Amount: "500", Changed: recorded, Debit: true},
	}
	a["/v1/treasury/withdrawals"] = api.Withdrawals{Withdrawals: list}
	contains(t, wordsOf(pageFor(aProvider, a, "/providers/sunny")), "Paid out 30.00 EUR", "Fines were 3.60 EUR", "October 2025 0.00 EUR 30.00 EUR")
	contains(t, signedIn(aProvider, a, nil), "One thing waits for you.", "A transfer to you came back", `href="/transfers/7a"`)

	a["/v1/treasury/withdrawals"] = api.Withdrawals{Withdrawals: append([]api.Withdrawal{{Requested: api.Moment{At: pageTime + 2}}}, list...)}
	lacks(t, signedIn(aProvider, a, nil), "came back")
}

func TestAPayerWithTooLittleMoneyIsNotCalledEmpty(t *testing.T) {
	a := quietCluster()
	position := api.PayerPosition{Payer: "city", Balance: "650", Receivable: "900"}
	a["/v1/payers/city/position"] = position
	contains(t, wordsOf(signedIn(aPayer, a, nil)), "6.50 EUR are left.", "Providers wait for 9.00 EUR.", "write payer/city in the text")
	if (payerView{Position: position}).HasSpareMoney() {
		t.Error("she is offered a payout")
	}
}

func TestAMemberHearsOfReadingsBeforeTheirSettlement(t *testing.T) {
	a := quietCluster()
	a[string(api.GetDelivered)] = api.Delivered{Zone: "UTC"}
	a["/v1/providers/sunny/position"] = api.Position{Totals: api.PositionTotals{Available: "0", Unsettled: "297"}}
	a["/v1/payers/city/position"] = api.PayerPosition{Balance: "5000", Unsettled: "300"}
	contains(t, signedIn(aProvider, a, nil), "Readings for 2.97 EUR have counted.")
	contains(t, signedIn(aPayer, a, nil), "Readings for 3.00 EUR have counted.")
}
