//go:build system

package transport_test

import (
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
)

// releasedViews returns a cluster under rules 3 in which city has paid sunny 800 and 400, and sunny has withdrawn all.
func releasedViews(t *testing.T) views {
	v := views{householdsHeldFor(t, 1), t, map[string]browser{}, new(uint64)}
	v.raiseRules()
	v.attest(t)
	v.Threshold(agreementOf("city", "sunny", 2_000))
	v.deliver(t, "sunny", meterA, 0, base)
	v.deliver(t, "sunny", meterA, 8_000, base.Add(time.Hour))
	v.deliver(t, "sunny", meterA, 12_000, base.Add(2*time.Hour))
	v.Until("the release", func() bool { return v.settlement("2").Status == "released" })
	available := readAs[api.Position](t, v.story, "sunny", "/v1/providers/sunny/position").Totals.Available
	all, err := decimal.Amount(available)
	if err != nil {
		t.Fatal(err)
	}
	v.accepted(t, "sunny", "1", &fsm.Withdraw{Amount: all, Payee: "Sunny, AT61"})
	return v
}

func (v views) settlement(number string) api.OneSettlement {
	return readAs[api.OneSettlement](v.t, v.story, "city", "/v1/settlements/energy/"+number)
}

func (v views) correct(number uint64, rows ...fsm.CorrectionRow) {
	v.Threshold(&fsm.Correct{Payer: "city", Provider: "sunny", Number: number, Rows: rows, Note: "<i>second</i> visit"})
}

func TestSystemViewsOfCorrections(t *testing.T) {
	v := releasedViews(t)
	const drop = "tallyvault treasury record-payout --lost provider/sunny --amount 300 --reference 'correction energy/1' --result failed --post"
	v.correct(1, fsm.CorrectionRow{Meter: meterA, Settlement: 1, Units: 3_000, Amount: fsm.Amount{Lo: 300}})
	v.explain("city", "city/sunny", "active", "900 BLOCK of the ceiling of 2,000 are used, and 1,100 remain", "taken back 300 BLOCK", "sunny still owes 300 BLOCK")
	v.explain("sunny", "sunny", "active", "owes 300 BLOCK for corrections", "not: lost payout")
	v.explain("city", "settlement/energy/1", "released", "corrections have taken back 300 BLOCK", "not: cut")
	owed := readAs[api.Withdrawals](t, v.story, "city", "/v1/treasury/owed").Withdrawals[0]
	for _, id := range []string{"dispute/energy/1", "correction energy/1", owed.ID} {
		v.explain("sunny", id, fsm.DisputeOpen, "took back 3.000 kWh of meter "+meterA, "is owed to city", drop, "deposit --account provider/sunny", "not: ost payout")
		v.hidden("windy", id)
	}
	if w := v.explain("city", "correction energy/1", fsm.DisputeOpen).Waits[0]; w.Have != "" {
		t.Errorf("the payer reads the provider's balance: %+v", w)
	}
	v.condition("correction_owed", parties, "sunny owes 300 BLOCK for corrections")
	v.condition("payout_owed", "")
	expectText(t, "payouts for the matcher", len(readAs[api.Payouts](t, v.story, "ada", "/v1/treasury/payouts").Payouts), "0")
	expectText(t, "ended disputes", len(readAs[api.Disputes](t, v.story, "ada", "/v1/disputes?market=energy&ended=true").Disputes), "0")
	v.page("city", "/disputes/energy/1", "sunny owes 300 BLOCK to city for a correction", "<i>second</i> visit", "--result failed", "not: was right")
	v.page("sunny", "/providers/sunny", "Owed corrections", "not: gone from the bank")
	v.page("ada", "/treasury", "Owed corrections", "not: gone from the bank")
	v.page("city", "/agreements/city/sunny", "Used 900 BLOCK", "Corrected, and not in Used 300 BLOCK", "sunny owes city")
	v.page("ada", "/journal", "The admins corrected a payment to sunny", "corrected settlements")

	v.Threshold(&fsm.Deposit{Account: "provider/sunny", Asset: "BLOCK", Amount: fsm.Amount{Lo: 300}, Reference: "repaid"})
	v.explain("city", "correction energy/1", fsm.DisputeUpheld, "sunny paid that back to city")
	v.condition("correction_owed", "")
	if set := v.settlement("1"); set.Corrected != "300" || set.Refunded != "" || set.Cut != nil || len(set.Receipts) != 4 {
		t.Errorf("the corrected settlement: %+v", set)
	}
	v.checkMistake()
}

// checkMistake signs a row at another price without a review, and drops it.
func (v views) checkMistake() {
	t, wrong := v.t, fsm.Amount{Lo: 150}
	v.correct(2, fsm.CorrectionRow{Meter: meterA, Settlement: 2, Units: 1_000, Amount: wrong})
	v.explain("sunny", "dispute/energy/2", fsm.DisputeOpen, "counts in no claim: its amount is not the price of its units")
	if set := v.settlement("2"); set.Corrected != "" || len(set.Receipts) != 2 {
		t.Errorf("a mistake is linked to its settlement: %+v", set)
	}
	var evidence api.SettledEvidence
	v.get(t, "/v1/markets/energy/evidence", url.Values{"settlements": {"2,9"}}, &evidence)
	expectText(t, "receipts for a signer", len(evidence.Bundle.Leaves), "3")
	if other := readAs[api.SettledEvidence](t, v.story, "windy", "/v1/markets/energy/evidence?settlements=1,2"); other.Bundle != nil {
		t.Errorf("another provider reads %+v", other.Bundle)
	}
	isMistaken := func(c api.Condition) bool { return c.Condition == "correction_mistaken" }
	isRaised := func() bool {
		return slices.ContainsFunc(readAs[api.Conditions](t, v.story, "ada", "/v1/conditions").Conditions, isMistaken)
	}
	v.Until("the condition", isRaised)
	v.condition("correction_mistaken", parties, "Correction energy/2 takes 150 BLOCK from sunny", "tallyvault explain dispute/energy/2")

	v.Threshold(&fsm.RecordPayout{Result: "failed", Reference: "correction energy/2", PaymentTerms: fsm.PaymentTerms{Account: "provider/sunny", Amount: wrong}})
	v.explain("sunny", "correction energy/2", fsm.DisputeDismissed, "they dropped it")
	v.Until("the end of the condition", func() bool { return !isRaised() })
}
