package fsm

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// apply settles the credited readings of a meter before their time. Its provider, its payer,
// the oracles of its market and admins can ask for that.
func (b *Settle) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	m, known := a.s.oracle.Meter(b.Meter)
	if !known || !a.s.isParty(key, m) {
		// The answer is the same for unknown meters, or any key could find out which exist.
		return nil, refuse(SettlementConflict, Field{"reason", oracle.ReasonUnknown}, Field{"meter", clip(b.Meter)})
	}
	effects, refusal := a.s.oracle.Settle(oracleClock(a.s), b.Meter, b.MeasuredAt)
	if refusal != nil {
		return nil, fromOracle(refusal)
	}
	a.applyEffects(effects)
	return []Field{{"market", m.Market}, {"meter", b.Meter}, number("settlement", a.s.oracle.LastSettlement(m.Market))}, nil
}

// isParty reports whether a key can settle the readings of a meter, and dispute its settlements.
func (s *state) isParty(key *Key, m oracle.Meter) bool {
	switch key.Role {
	case genesis.RoleProvider:
		return m.Provider == key.Principal
	case genesis.RolePayer:
		return m.Payer == key.Principal
	case genesis.RoleOracle:
		return slices.ContainsFunc(s.oracle.Weights(m.Market), func(w oracle.Member) bool { return w.Oracle == key.Principal })
	}
	return key.Role == genesis.RoleAdmin
}

// citation is the part of a settlement's first receipt that lists its readings.
type citation struct {
	readings []SettledReading
	oracles  []string
	weights  []uint64
	required uint64
}

func citedReadings(f oracle.Settled) citation {
	return citation{
		readings: mapped(f.Readings, func(r oracle.CreditedReading) SettledReading {
			return SettledReading{
				Number: r.Number, Identity: Identity(r.Identity), Accepted: r.Accepted,
				Excluded: r.Excluded, ExcludedBy: r.ExcludedBy, Reason: r.Reason,
			}
		}),
		oracles:  mapped(f.Oracles, func(o oracle.Member) string { return o.Oracle }),
		weights:  mapped(f.Oracles, func(o oracle.Member) uint64 { return o.Weight }),
		required: f.Required,
	}
}

// chargeSettlement moves the money of a new settlement to held accounts. If the payer
// lacks funds or owes earlier settlements, the settlement joins the payer's queue.
func (a *apply) chargeSettlement(set oracle.Settlement, cited citation) {
	switch {
	case set.Rehearsal:
		a.settlementReceipt(set, StatusRehearsal, cited)
	case set.Gross.IsZero():
		a.settlementReceipt(set, StatusHeld, cited)
	case a.s.hasQueue(set.Payer) || !a.s.canPay(set):
		a.s.queueReceivable(set)
		a.settlementReceipt(set, StatusReceivable, cited)
	default:
		a.holdSettlement(set, cited)
	}
}

// holdSettlement moves the money of a settlement from its payer to held accounts.
func (a *apply) holdSettlement(set oracle.Settlement, cited citation) {
	a.post(holdLegs(set))
	effects := a.s.oracle.StartDisputeWindow(set.Market, set.Number, oracleClock(a.s))
	held, _ := a.s.oracle.Settlement(set.Market, set.Number)
	a.settlementReceipt(held, StatusHeld, cited)
	a.applyEffects(effects)
}

// holdLegs returns the transfers that holdSettlement makes, without those of zero.
func holdLegs(set oracle.Settlement) []treasury.Leg {
	payer, rest := treasury.Payer(set.Payer), set.Rest()
	return nonZero(
		treasury.Leg{From: payer, To: treasury.ProviderHeld(set.Provider), Amount: rest.Net()},
		treasury.Leg{From: payer, To: treasury.TreasuryHeld, Amount: rest.Fee},
	)
}

func nonZero(legs ...treasury.Leg) []treasury.Leg {
	return slices.DeleteFunc(legs, func(l treasury.Leg) bool { return l.Amount.IsZero() })
}

func (a *apply) settlementReceipt(set oracle.Settlement, status string, cited citation) {
	a.receipt(KindSettlement, &SettlementReceipt{
		ReceiptHead: a.head(KindSettlement), Market: set.Market, Settlement: set.Number, Status: status,
		Meter: set.Meter, Provider: set.Provider, Payer: set.Payer,
		Readings: CitedReadings{Count: set.Count, From: set.FromNumber, To: set.ToNumber, Root: set.Root, List: cited.readings},
		Oracles:  cited.oracles, Weights: cited.weights, Required: cited.required,
		FromRegister: set.FromRegister, ToRegister: set.ToRegister, Delta: set.Delta, Decimals: set.Decimals,
		ExcludedBefore: set.ExcludedBefore, ExcludedAfter: set.ExcludedAfter,
		FromMeasuredAt: set.FromMeasuredAt, ToMeasuredAt: set.ToMeasuredAt, Asset: set.Asset, UnitPrice: set.UnitPrice,
		RemainderBefore: set.RemainderBefore, RemainderAfter: set.RemainderAfter,
		Gross: set.Gross, FeeBps: set.FeeBps, FeeRemainderBefore: set.FeeRemainderBefore, FeeRemainderAfter: set.FeeRemainderAfter,
		Fee: set.Fee, Net: set.Net, ReleaseHeight: set.ReleaseHeight,
		Restores: set.Restores, Refunded: set.Refunded.Gross, RefundedFee: set.Refunded.Fee,
	})
}

// releaseSettlement moves the held amounts of a settlement to their owners, except for a part
// that is disputed or was refunded.
func (a *apply) releaseSettlement(set oracle.Settlement) {
	rest := set.Rest()
	if !set.Rehearsal {
		a.post(nonZero(
			treasury.Leg{From: treasury.ProviderHeld(set.Provider), To: treasury.Provider(set.Provider), Amount: rest.Net()},
			treasury.Leg{From: treasury.TreasuryHeld, To: treasury.Treasury, Amount: rest.Fee},
		))
	}
	a.receipt(KindRelease, &ReleaseReceipt{
		ReceiptHead: a.head(KindRelease), Market: set.Market, Settlement: set.Number, Provider: set.Provider,
		Asset: set.Asset, Net: rest.Net(), Fee: rest.Fee, Rehearsal: set.Rehearsal,
	})
}
