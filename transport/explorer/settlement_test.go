package explorer

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
)

// settlementAnswers are those about settlement energy/7, which waits for something.
func settlementAnswers(reader, role string, waits ...api.Wait) answers {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	body := strict.Encode(fsm.SettlementReceipt{
		ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindSettlement, Entry: 1, Height: 2, At: now},
		Market:      "energy", Settlement: 7, Status: fsm.StatusHeld, Meter: "barn", Provider: "sunny", Payer: "city", Asset: "BLOCK",
		Delta: 1_200_000, Decimals: 3, ExcludedBefore: 1000, ExcludedAfter: 3125, UnitPrice: 25,
		Gross: fsm.Amount{Lo: 30000}, Fee: fsm.Amount{Lo: 300}, Net: fsm.Amount{Lo: 29700},
	})
	s := api.Settlement{
		Market: "energy", Number: 7, Meter: "barn", Provider: "sunny", Payer: "city", Refunded: "500",
		Delta: new(api.Uint64(1_200_000)), ExcludedBefore: 1000, ExcludedAfter: 3125,
		Receipts: []api.Receipt{{Leaf: 40, Kind: fsm.KindSettlement, Body: body}},
	}
	a := peopleAnswers(reader, role)
	a["/v1/meters"] = api.Meters{Meters: []api.Meter{{Decimals: 3, Unit: "kWh", Provider: "sunny", ProviderDisplayName: "Sunny Roofs"}}}
	a[string(api.GetMarkets)] = map[string]any{"markets": []map[string]string{{"market": "energy", "unit": "kWh"}}}
	a[string(api.GetDisputes)] = api.Disputes{}
	a[string(api.GetSettlement.Of("energy", 7))] = api.OneSettlement{Settlement: s}
	a["/v1/explain/settlement/energy/7"] = api.Explanation{Now: now, Sentence: "It ends at height 900.", Waits: waits}
	return a
}

func TestASettlementIsRowsWithTimes(t *testing.T) {
	for want, waits := range map[string][]api.Wait{
		"1 Jan 2027, 02:00":               {{For: api.WaitWindow, Sentence: "ends at height 900", AboutMs: new(2 * time.Hour.Milliseconds())}},
		"after the admins end the pause":  {{For: api.WaitWindow, Who: []string{"admin/ann"}}},
		"because city lacks money":        {{For: api.WaitFunds}},
		"Waits for the end of a dispute":  {{For: api.WaitDispute}},
		"Released to Sunny Roofs</span>.": {{For: "finality"}},
	} {
		page := actingPage(settlementAnswers("ann", "admin", waits...), nil, "/settlements/energy/7")
		contains(t, page, want, "1,200 kWh from meter barn", "300.00 EUR", "297.00 EUR", "2.125 kWh, by the oracles", "<dt>Refunded</dt><dd>5.00 EUR", "Receipt 40")
		if strings.Contains(page, "height ") {
			t.Errorf("%s: the page names a height", want)
		}
	}
}

func TestASettlementOffersDisputesUntilItsRelease(t *testing.T) {
	for wait, want := range map[string]bool{api.WaitWindow: true, api.WaitFunds: true, api.WaitDispute: false} {
		page := actingPage(settlementAnswers("sunny", "provider", api.Wait{For: wait}), nil, "/settlements/energy/7")
		if strings.Contains(page, "energy/7 --owed &#39;1202.125 kWh&#39; --reason excluded") != want {
			t.Errorf("%s: want %t for the button: %s", wait, want, visible(page))
		}
	}
}

func TestASettlementSaysWhatARefundHasLeft(t *testing.T) {
	page := func(units api.Uint64, gross string, waits ...api.Wait) string {
		a, path := settlementAnswers("city", "payer", waits...), string(api.GetSettlement.Of("energy", 7))
		one := a[path].(api.OneSettlement)
		one.Gross, one.RefundedUnits, one.Refunded = "30000", units, gross
		a[path] = one
		return actingPage(a, nil, "/settlements/energy/7")
	}
	contains(t, page(1_180_000, "29500", api.Wait{For: api.WaitFunds}), "It credits <b>20 kWh</b>")
	contains(t, page(0, "30000"), "Refunded in full")
}

func TestASettledReadingLeadsToItsSettlement(t *testing.T) {
	a := peopleAnswers("ann", "admin")
	a["/v1/explain/it"] = api.Explanation{Object: "reading/energy/9", Reading: &api.Reading{}, Related: []string{"meter/barn", "settlement/energy/7"}}
	contains(t, actingPage(a, nil, "/find?q=it"), `<a href="/settlements/energy/7">See Other`)
}

func TestClaimedUnitsAreNotOfferedAgain(t *testing.T) {
	for reclaimed, isOffered := range map[api.Uint64]bool{2000: true, 2125: false} {
		a, path := settlementAnswers("sunny", "provider", api.Wait{For: api.WaitWindow}), string(api.GetSettlement.Of("energy", 7))
		s := a[path].(api.OneSettlement)
		s.ReclaimedUnits = reclaimed
		a[path] = s
		page := actingPage(a, nil, "/settlements/energy/7")
		if !strings.Contains(page, "Disputes have already claimed <b>2") || strings.Contains(page, "--reason excluded") != isOffered {
			t.Errorf("with %d claimed units, want %t for the button: %s", reclaimed, isOffered, page)
		}
	}
}
