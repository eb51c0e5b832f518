package claim

import (
	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// Rest is the part of a settlement that a correction can still take. The state forgets a settlement after its release,
// so the planner, the signers and the index compute this from receipts.
type Rest struct {
	Payer, Provider, Meter string
	Price                  uint64
	Decimals               uint8
	Carried                uint64 // the fraction of a minor unit that came from the settlement before, in 10^-Decimals

	Units uint64
	Gross fsm.Amount
}

// RestOf returns the whole of a settlement. A rehearsal has moved no money, so nothing is left of it.
func RestOf(r *fsm.SettlementReceipt) Rest {
	rest := Rest{Payer: r.Payer, Provider: r.Provider, Meter: r.Meter, Price: r.UnitPrice, Decimals: r.Decimals, Carried: r.RemainderBefore}
	if r.Status != fsm.StatusRehearsal {
		rest.Units = r.Delta
		rest.Gross = r.Gross
	}
	return rest
}

// Follow applies a step of a dispute or of a correction. It must get no step of a correction with a [Rest.Contradiction].
func (r *Rest) Follow(d *fsm.DisputeReceipt) {
	switch {
	case !d.IsCorrection():
		if d.Reason != oracle.WronglyExcluded {
			r.Take(d.Upheld, d.Refund)
		}
	case d.Status == fsm.DisputeOpen:
		r.Take(d.Units, d.Gross)
	case d.Status == fsm.DisputeDismissed:
		r.Units += d.Units
		r.Gross = r.Gross.Add(d.Gross)
	}
}

// Take removes units and their price, as far as they are left.
func (r *Rest) Take(units uint64, gross fsm.Amount) {
	r.Units -= min(units, r.Units)
	r.Gross = r.Gross.Sub(least(gross, r.Gross))
}

// Amount returns the gross that a correction of some units takes. The other units keep the price that the settlement
// would have given them alone. So several corrections add up to the same amount as one.
func (r Rest) Amount(units uint64) fsm.Amount {
	kept := uint128.From64(r.Units - min(units, r.Units))
	price := kept.Mul64(r.Price).Add64(r.Carried).Div64(r.perUnit())
	return r.Gross.Sub(least(price, r.Gross))
}

// perUnit returns the number of register units in a unit of the market.
func (r Rest) perUnit() uint64 { return Scale(Decimals - r.Decimals).Uint64() }

func least(a, b fsm.Amount) fsm.Amount {
	if a.Cmp(b) < 0 {
		return a
	}
	return b
}

// Contradiction returns a clause that says how the opening of a correction contradicts its settlement, or "".
// The clause names nothing, since its reader may have no right to the settlement.
func (r Rest) Contradiction(d *fsm.DisputeReceipt) string {
	switch {
	case d.Meter != r.Meter || d.Payer != r.Payer || d.Provider != r.Provider:
		return "the settlement is of another meter"
	case r.Gross.IsZero():
		return "the settlement moved no money, or all of it was taken back before"
	case d.Units > r.Units:
		return "it takes more units than the settlement still has"
	case !r.isPrice(d.Units, d.Gross):
		return "its amount is not the price of its units"
	}
	return ""
}

// isPrice reports whether an amount is the price of some units. A dropped row can change the rounding of one that
// was planned before, so the exact price is also right if it is rounded up or down.
func (r Rest) isPrice(units uint64, amount fsm.Amount) bool {
	if amount == r.Amount(units) {
		return true
	}
	down, fraction := uint128.From64(units).Mul64(r.Price).QuoRem64(r.perUnit())
	isRounded := amount == down || fraction > 0 && amount == down.Add64(1)
	return isRounded && amount.Cmp(r.Gross) <= 0
}

// History is a settlement with the effects of its later receipts.
type History struct {
	*fsm.SettlementReceipt // its first receipt
	Rest                   Rest
	Released               bool
	Disputes               int    // the open ones, without corrections
	Disputed               uint64 // the paid units in them
	Refunded, Corrected    fsm.Amount
	CorrectedAt            int64 // when the last correction took effect, in unix ms; 0 if there is none
	// Mistakes has the contradiction of each correction that does not count, by the number of its dispute.
	Mistakes map[uint64]string
}

// Add adds the next receipt about the settlement. It returns false for a step of a correction that contradicts it.
func (h *History) Add(body any) (counts bool) {
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		if h.SettlementReceipt == nil {
			h.SettlementReceipt = r
			h.Rest = RestOf(r)
		}
	case *fsm.ReleaseReceipt:
		h.Released = true
	case *fsm.DisputeReceipt:
		if r.IsCorrection() {
			return h.addCorrection(r)
		}
		h.addDispute(r)
	}
	return true
}

func (h *History) addDispute(d *fsm.DisputeReceipt) {
	paid := d.Units
	if d.Reason == oracle.WronglyExcluded {
		paid = 0
	}
	switch d.Status {
	case fsm.DisputeOpen:
		h.Disputes++
		h.Disputed += paid
	case fsm.DisputeUpheld, fsm.DisputeDismissed:
		h.Disputes--
		h.Disputed -= paid
	}
	h.Refunded = h.Refunded.Add(d.Refund)
	h.Rest.Follow(d)
}

func (h *History) addCorrection(d *fsm.DisputeReceipt) (counts bool) {
	if why := h.Rest.Contradiction(d); why != "" && d.Status == fsm.DisputeOpen {
		if h.Mistakes == nil {
			h.Mistakes = map[uint64]string{}
		}
		h.Mistakes[d.Dispute] = why
	}
	if h.Mistakes[d.Dispute] != "" {
		return false
	}
	switch d.Status {
	case fsm.DisputeOpen:
		h.Corrected = h.Corrected.Add(d.Gross)
		h.CorrectedAt = d.At
	case fsm.DisputeDismissed:
		h.Corrected = h.Corrected.Sub(least(d.Gross, h.Corrected))
	}
	h.Rest.Follow(d)
	return true
}

// HasLeft reports whether the state has forgotten the settlement, so that only a correction can change it.
func (h *History) HasLeft() bool { return h.Released && h.Disputes == 0 }

// SettlementOf returns the settlement that a receipt is about, as [fsm.NumberKey] writes it, or "".
func SettlementOf(body any) string {
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		return fsm.NumberKey(r.Market, r.Settlement)
	case *fsm.ReleaseReceipt:
		return fsm.NumberKey(r.Market, r.Settlement)
	case *fsm.DisputeReceipt:
		return fsm.NumberKey(r.Market, r.Settlement)
	case *fsm.NoticeReceipt:
		return r.Fact("settlement")
	}
	return ""
}

// WaitingCorrection returns the command correct of an agreement among those that wait for the admins' delay, or nil.
func WaitingCorrection(waiting []*fsm.Command, payer, provider string) *fsm.Command {
	for _, c := range waiting {
		if b, is := c.Body().(*fsm.Correct); is && b.Payer == payer && b.Provider == provider {
			return c
		}
	}
	return nil
}
