package twin

import (
	"math"

	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// dispute lets a payer find that too much was accepted.
func (h *history) dispute() {
	market, _ := pick(h, markets)
	s, found := pick(h, h.settlements(market))
	if !found || s.Delta == nil || *s.Delta == 0 {
		return
	}
	reason, _ := pick(h, []string{oracle.FalseReading, oracle.NotOwed})
	owed := uint64(h.someUnits(int64(*s.Delta) - 1))
	h.send(s.Payer, &fsm.Dispute{Market: market, Reason: reason, Disputes: []fsm.DisputedSettlement{{Settlement: uint64(s.Number), Owed: owed}}})
}

func (h *history) openDispute() (api.Dispute, bool) {
	return pick(h, append(h.disputes(markets[0], false), h.disputes(markets[1], false)...))
}

// resolve decides one dispute by its number.
func (h *history) resolve() {
	d, found := h.openDispute()
	if !found {
		return
	}
	upheld := uint64(d.Units)
	if h.oneIn(3) {
		upheld = uint64(h.someUnits(int64(upheld)))
	}
	h.post(&fsm.Resolve{Market: d.Market, Resolutions: []fsm.Resolution{{Dispute: uint64(d.Number), Upheld: upheld}}})
}

// agree lets the other party accept a dispute, which upholds it without the admins.
func (h *history) agree() {
	d, found := h.openDispute()
	if !found {
		return
	}
	other := company
	if d.Opener == company {
		other = d.Payer
	}
	h.send(other, &fsm.Agree{Market: d.Market, Disputes: []uint64{uint64(d.Number)}})
}

// decideBySheet decides all disputes of a claim.
func (h *history) decideBySheet() {
	isDisputed := func(w api.ClaimRow) bool { return unitsOf(w, w.Contested) > 0 }
	n, found := pick(h, h.claimsWith(isDisputed))
	if !found {
		return
	}
	a := h.read(n.Payer)
	sheet := h.fill(a, n, fund.DecisionColumns, func(w api.ClaimRow) cells {
		switch {
		case !isDisputed(w):
			return nil
		case h.oneIn(4):
			return cells{"Upheld": "none"}
		}
		return cells{"Upheld": "all"}
	})
	plan := fund.Decide(a, sheet, "second visit", math.MaxInt)
	if h.isRefused("the decision", plan.Findings) {
		return
	}
	for _, payload := range plan.Payloads {
		h.post(payload)
	}
}
