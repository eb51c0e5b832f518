package oracle

import "cmp"

// The ways in which a dispute ends. The set is closed.
const (
	ByAgreement = "agreement" // provider and payer agree with the opener
	ByDecision  = "decision"  // the admins decided
	BySilence   = "silence"   // nobody decided in time
)

// Verdict is the decision of the admins on a dispute.
type Verdict struct {
	Number uint64
	// Upheld is the number of disputed units about which the opener is right: zero dismisses the
	// dispute.
	Upheld uint64
	// Reason, unless empty, replaces the opener's reason. It must be FalseReading or NotOwed, and so
	// must the opener's.
	Reason string
	Note   string // an explanation of the admins
}

// CheckAgree checks whether a principal can agree with the opener of a dispute.
func (s *State) CheckAgree(principal, market string, number uint64) *Refusal {
	b, d := s.openDispute(market, number)
	// The answer is the same for unknown disputes, or anybody could find out which exist.
	if d == nil || principal != d.Provider && principal != d.Payer {
		return notFound(KindDispute, numberName(market, number))
	}
	if principal == d.Provider && d.ProviderAgrees || principal == d.Payer && d.PayerAgrees {
		return refuse(InvalidTransition, Field{"dispute", numberName(market, number)}, Field{"current", "agreed"}, Field{"allowed", "none"})
	}
	if !d.ProviderAgrees && !d.PayerAgrees {
		return nil // the other party must agree too
	}
	set, _ := b.settlements.Get(d.Settlement)
	return set.checkAgreements()
}

// Agree records that the provider or the payer of a disputed settlement agrees with the opener.
// Once both do, the dispute is upheld. CheckAgree must accept it.
func (s *State) Agree(c Clock, principal, market string, number uint64) []Effect {
	b, d := s.openDispute(market, number)
	next := *d
	next.ProviderAgrees = d.ProviderAgrees || principal == d.Provider
	next.PayerAgrees = d.PayerAgrees || principal == d.Payer
	if !next.Agreed() {
		b.disputes.Set(number, &next)
		return []Effect{DisputeAgreed{Dispute: next, By: principal}}
	}
	k := closing{s: s, b: b, c: c}
	k.endDispute(&next, Verdict{Upheld: next.Part.Units}, ByAgreement)
	return k.finish()
}

// CheckVerdict checks whether a verdict fits its dispute.
func (s *State) CheckVerdict(market string, v Verdict) *Refusal {
	name := Field{"dispute", numberName(market, v.Number)}
	_, d := s.openDispute(market, v.Number)
	switch {
	case d == nil:
		return notFound(KindDispute, name.Value)
	case v.Upheld > d.Part.Units:
		return refuse(MalformedPayload, Field{"field", "upheld"}, Field{"reason", ReasonOutOfRange}, name, Field{"disputed", u64(d.Part.Units)})
	case v.Reason != "" && v.Reason != d.Reason && (d.Reason == WronglyExcluded || v.Reason != FalseReading && v.Reason != NotOwed):
		return refuse(MalformedPayload, Field{"field", "reason"}, Field{"reason", ReasonUnsupported}, name)
	}
	return nil
}

// Resolve ends a dispute with a verdict that CheckVerdict accepts.
func (s *State) Resolve(c Clock, market string, v Verdict) []Effect {
	b, d := s.openDispute(market, v.Number)
	decided := *d
	decided.Reason = cmp.Or(v.Reason, d.Reason)
	k := closing{s: s, b: b, c: c}
	k.endDispute(&decided, v, ByDecision)
	return k.finish()
}

// EndDispute dismisses a dispute that nobody has decided. It does nothing if the dispute has
// ended. After a recovery it moves the end instead.
func (s *State) EndDispute(c Clock, market string, number uint64) []Effect {
	b, d := s.openDispute(market, number)
	if d == nil {
		return nil
	}
	if until := b.heldUntil(c); c.Height < until {
		later := *d
		later.Ends = until
		b.disputes.Set(number, &later)
		return []Effect{DueDispute{market, number, until}}
	}
	k := closing{s: s, b: b, c: c}
	k.endDispute(d, Verdict{}, BySilence)
	return k.finish()
}

func (s *State) openDispute(market string, number uint64) (*book, *Dispute) {
	b := s.bookOrEmpty(market)
	d, _ := b.disputes.Get(number)
	return b, d
}

// numberName names a dispute or a settlement by its market and number.
func numberName(market string, number uint64) string { return market + "/" + u64(number) }

// endDispute ends a dispute with a verdict, whose number and reason are those of the dispute.
func (k *closing) endDispute(d *Dispute, v Verdict, how string) {
	upheld := v.Upheld
	stored, _ := k.b.settlements.Get(d.Settlement)
	set := *stored
	set.Disputes--
	ended := DisputeEnded{Dispute: *d, Upheld: upheld, How: how, Note: v.Note, Funded: !set.unfunded(), Released: set.Released}
	ended.BondLost = how == ByDecision && upheld < d.Part.Units-upheld && !d.Bond.IsZero()
	denied := d.Part.Units - upheld
	if d.Reason != WronglyExcluded {
		ended.Refund, ended.Returned = set.split(d.Part, upheld)
		ended.Fine = fineFor(d, ended, set.UnitPrice)
		set.Disputed, set.Refunded = set.Disputed.minus(d.Part), set.Refunded.plus(ended.Refund)
		set.Suspended = false
		if set.terms().counts() {
			k.s.changeUsed(set.Payer, set.Provider, ended.Refund.Gross, Amount{})
		}
		if how == ByDecision {
			set.FoundOwed += denied
		}
	} else if how != ByDecision { // otherwise nobody can claim these units again
		set.Reclaimed -= denied
	}
	if how == ByAgreement {
		set.Agreements++
	}
	k.b.disputes.Delete(d.Number)
	k.s.countDispute(d.Opener, -1)
	if set.Released && set.Disputes == 0 {
		k.b.settlements.Delete(set.Number)
	} else {
		k.b.settlements.Set(set.Number, &set)
	}
	k.effects = append(k.effects, ended)
	switch {
	case upheld == 0:
	case d.Reason == WronglyExcluded:
		k.restore(&set, upheld)
	case d.Reason == FalseReading:
		k.eventsOf(d.Provider).Meter.count(false)
		k.lowerBase(&set, upheld)
	}
}

// DecidedFine returns the fine for a refund that the admins decide, if the payer had funded the settlement.
func DecidedFine(reason string, refund Amount, slashingBps uint32) Amount {
	if reason == NotOwed || reason == WronglyExcluded {
		return Amount{}
	}
	share, _ := fee(refund, slashingBps, 0)
	return share
}

// fineFor returns the provider's fine. For a false reading it is a share of the refund, and half of it if
// the parties agreed on a dispute that the provider did not open.
//
// An agreement costs the provider at least the fee in the refund, or they could trade
// without one. It also costs at least one minor unit, because the refund may be rounded down by less than
// that, and the meter can count the units again.
func fineFor(d *Dispute, ended DisputeEnded, unitPrice uint64) Amount {
	share := DecidedFine(d.Reason, ended.Refund.Gross, d.SlashingBps)
	if !ended.Funded {
		share = Amount{}
	}
	switch {
	case d.Rehearsal || unitPrice == 0:
		return Amount{}
	case ended.How != ByAgreement:
		return share
	case d.Opener == d.Provider:
		share = Amount{}
	}
	return greatest(greatest(share.Div64(2), ended.Refund.Fee), Amount{Lo: 1})
}

// lowerBase lets the meter count the refunded units again, since registers are cumulative: units
// that the meter really shows are credited with its next reading. A rebase since the settlement
// has replaced the base, which then stays.
func (k *closing) lowerBase(set *Settlement, units uint64) {
	if meter, _ := k.s.meters.Get(set.Meter); set.FromMeasuredAt < meter.rebasedAt {
		return
	}
	k.s.putBack(k.settleSpan(set.Meter), refund{units: units, unitPrice: set.UnitPrice, feeBps: set.FeeBps, rehearsal: set.Rehearsal})
}

// excludedSince returns the excluded units that the rules still remember for a settlement: the
// meter's total, or that of the registers before its last rebase. Each unit is restored once, by a
// dispute or by oracles that lower the total.
func (m *meterRow) excludedSince(set *Settlement) *uint64 {
	if set.FromMeasuredAt < m.rebasedAt {
		return &m.forgone
	}
	return &m.base.excluded
}

// restore makes a settlement for excluded units that count after all. It has the terms of the
// original settlement, and no dispute window. Units above the ceiling of its time wait; after a
// rebase they are lost.
func (k *closing) restore(original *Settlement, units uint64) {
	meter := k.settleSpan(original.Meter)
	left := meter.excludedSince(original)
	if units = min(units, *left); units == 0 {
		return // oracles have credited them since
	}
	*left -= units
	t := original.terms()
	fit := k.s.fitting(meter, t, original.ToMeasuredAt, units)
	if fit > 0 {
		meter = k.settleRestored(meter, original, fit)
	}
	switch {
	case fit == units:
	case original.FromMeasuredAt < meter.rebasedAt:
		k.cut(meter, original.Number, original.ToMeasuredAt, Cut{Lost: units - fit}, refund{})
	default:
		k.cut(meter, original.Number, original.ToMeasuredAt, Cut{}, t.waitingUnits(units-fit))
	}
}

// settleRestored makes the settlement of restored units, and returns the updated row of the meter.
func (k *closing) settleRestored(meter meterRow, original *Settlement, units uint64) meterRow {
	set := *original
	set.Number, set.Restores, set.Height, set.ReleaseHeight = k.b.lastSettlement+1, original.Number, k.c.Height, 0
	set.FromRegister, set.ExcludedBefore, set.ExcludedAfter, set.Delta = set.ToRegister, units, 0, units
	set.RemainderBefore, set.FeeRemainderBefore = meter.remainder, meter.feeRemainder
	set.Disputed, set.Refunded, set.FoundOwed, set.Reclaimed, set.Disputes = Part{}, Part{}, 0, 0, 0
	set.Released, set.Suspended = false, false
	set.price()
	meter.remainder, meter.feeRemainder = set.RemainderAfter, set.FeeRemainderAfter
	k.s.meters.Set(set.Meter, meter)
	if set.terms().counts() {
		k.s.changeUsed(set.Payer, set.Provider, Amount{}, set.Gross)
	}
	k.addSettlement(&set, Settled{})
	return meter
}

// settleSpan settles the open span of a meter, if it has one, and returns the meter's row. The span
// was measured from the present base and with the present remainders.
func (k *closing) settleSpan(id string) meterRow {
	meter, _ := k.s.meters.Get(id)
	if meter.span == nil {
		return meter
	}
	return k.settle(meter)
}
