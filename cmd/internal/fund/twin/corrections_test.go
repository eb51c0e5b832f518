package twin

import (
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// planCorrection lowers Eligible in one row whose money was released.
func (h *history) planCorrection() []*fsm.Correct {
	isReleased := func(w api.ClaimRow) bool { return w.Stage == api.ClaimClosed && unitsOf(w, w.Owed) > 0 }
	n, found := pick(h, h.claimsWith(isReleased))
	if !found || h.view().Rules() < 3 {
		return nil
	}
	a := h.read(n.Payer)
	chosen, _ := pick(h, slices.DeleteFunc(slices.Clone(a.Rows[n]), func(w api.ClaimRow) bool { return !isReleased(w) }))
	counts := h.row(rowName{chosen.Meter, n.Month}).counts
	eligible := h.someUnits(max(counts-1, 0))
	sheet := h.fill(a, n, fund.CorrectionColumns, func(w api.ClaimRow) cells {
		if w.Meter != chosen.Meter {
			return nil
		}
		return cells{"Eligible": cell(w.Meter, eligible), "Reason": "not_found"}
	})
	facts := fund.CorrectionFacts{Receipts: h.receipts, Agreements: []api.Agreement{a.Agreement}, Delayed: h.delayed}
	for _, d := range h.view().Delayed() {
		facts.Waiting = append(facts.Waiting, d.Command)
	}
	plan := fund.Correct(a, sheet, "a later visit", facts, math.MaxInt)
	if h.isRefused("the correction", plan.Findings) {
		return nil
	}
	if len(facts.Waiting)+len(plan.Left) == 0 && !h.disturbed[chosen.Meter] {
		h.checkCorrection(plan.Payloads, chosen.Meter, counts-eligible)
	}
	return plan.Payloads
}

// checkCorrection compares a plan with the units by which its sheet is lower. Units that cost less than a cent may stay.
func (h *history) checkCorrection(payloads []*fsm.Correct, meter string, want int64) {
	const belowTwoCents = kWh / 5
	got := int64(0)
	for _, payload := range payloads {
		for _, row := range payload.Rows {
			if got += int64(row.Units); row.Meter != meter {
				h.fail("invariant 2: the correction of %s takes units of %s", meter, row.Meter)
			}
		}
	}
	if got > want || got < want && (isHouse(meter) || want-got > belowTwoCents) {
		h.fail("the correction of %s takes %d units, and its sheet %d", meter, got, want)
	}
}

// checkReplacement compares an accepted correction with the one that was waiting for the delay.
func (h *history) checkReplacement(b *fsm.Correct, waiting []fsm.Delayed) {
	for _, d := range waiting {
		old, corrects := d.Command.Body().(*fsm.Correct)
		if !corrects || old.Payer != b.Payer {
			continue
		}
		for _, row := range old.Rows {
			isKept := func(r fsm.CorrectionRow) bool {
				return r.Meter == row.Meter && r.Settlement == row.Settlement && r.Units >= row.Units
			}
			if !slices.ContainsFunc(b.Rows, isKept) {
				h.fail("invariant 2: a correction replaces one that waited, and lacks its row %+v", row)
			}
		}
	}
}

func (h *history) correct() {
	for _, payload := range h.planCorrection() {
		h.post(payload)
	}
}

// correctByHand posts a correction with a mistake. The second admin's review must find it.
func (h *history) correctByHand() {
	for _, payload := range h.planCorrection() {
		wrong := &payload.Rows[0]
		if h.oneIn(2) {
			wrong.Amount = wrong.Amount.Add64(100)
		} else {
			wrong.Units += 1_000 * kWh
		}
		h.postUnchecked(payload)
	}
}

// dropCorrection undoes a correction that is still owed.
func (h *history) dropCorrection() {
	var corrections []treasury.LostPayout
	for owed := range h.view().Book().OwedPayouts {
		if owed.IsCorrection() {
			corrections = append(corrections, owed)
		}
	}
	if owed, found := pick(h, corrections); found {
		h.post(&fsm.RecordPayout{Reference: owed.Reference, Result: "failed", PaymentTerms: fsm.PaymentTerms{Account: account, Amount: owed.Amount}})
	}
}
