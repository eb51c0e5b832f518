package oracle

// The reasons of a dispute. The set is closed.
const (
	FalseReading    = "false_reading" // the register was never that high: the meter's base falls again
	NotOwed         = "not_owed"      // the register is right, but the units are not owed
	WronglyExcluded = "excluded"      // oracles excluded units that count
)

// ValidDisputeReason reports whether a dispute can have the reason.
func ValidDisputeReason(reason string) bool {
	return reason == FalseReading || reason == NotOwed || reason == WronglyExcluded
}

// MaxOpenDisputes bounds the open disputes of a principal.
const MaxOpenDisputes = 1024

// MaxAgreements bounds the disputes of a settlement that end by an agreement. Otherwise provider and
// payer could fill all disks with them at no cost.
const MaxAgreements = 8

// onePercent divides a gross amount into the smallest bond for it.
const onePercent = 100

// Dispute is the claim that a settlement credits too many units, or that it excludes units
// that count.
type Dispute struct {
	Market                 string
	Number                 uint64 // within the market, from 1 without gaps
	Settlement             uint64
	Meter, Provider, Payer string
	Opener, Reason         string
	Part                   Part   // the disputed units; what was paid for them stays held while the dispute is open
	Bond                   Amount // of a payer or provider; zero for others, for an admission, and in a rehearsal
	SlashingBps            uint32 // the fine is this share of the refund
	Rehearsal              bool
	ProviderAgrees         bool
	PayerAgrees            bool
	OpenedAt               int64
	Opened, Overdue, Ends  uint64 // heights; at Ends it is dismissed if nobody has decided it
}

// Objection is a request to open a dispute.
type Objection struct {
	Market     string
	Settlement uint64
	Opener     string
	Reason     string

	// Owed is the number of units that the opener finds owed: fewer than the settlement
	// credits, or more if the reason is WronglyExcluded.
	Owed uint64

	// Overdue is the height from which a decision is overdue.
	Overdue uint64
}

// PrepareDispute checks an objection, and returns the dispute that it would open. Others is the
// number of disputes that the same command opens before it. The caller checks that the opener may
// object, and can pay the bond.
func (s *State) PrepareDispute(c Clock, o Objection, others int) (Dispute, *Refusal) {
	b := s.book(o.Market)
	if b == nil {
		return Dispute{}, notFound(KindMarket, o.Market)
	}
	set, ok := b.settlements.Get(o.Settlement)
	if !ok {
		return Dispute{}, conflict(ReasonUnknown, Field{"settlement", u64(o.Settlement)})
	}
	if open, _ := s.disputing.Get(o.Opener); open+others >= MaxOpenDisputes {
		return Dispute{}, limitExceeded(LimitOpenDisputes, MaxOpenDisputes)
	}
	part, ref := s.objectedPart(c, set, o)
	if ref != nil {
		return Dispute{}, ref
	}
	d := Dispute{
		Market: o.Market, Settlement: set.Number, Meter: set.Meter, Provider: set.Provider, Payer: set.Payer,
		Opener: o.Opener, Reason: o.Reason, Part: part, SlashingBps: b.row.SlashingRateBps, Rehearsal: set.Rehearsal,
		ProviderAgrees: o.Opener == set.Provider, PayerAgrees: o.Opener == set.Payer,
		OpenedAt: c.Now, Opened: c.Height, Overdue: o.Overdue, Ends: o.Overdue + b.row.DisputeWindowBlocks,
	}
	if d.IsAdmission() {
		if ref := set.checkAgreements(); ref != nil {
			return Dispute{}, ref
		}
		d.ProviderAgrees, d.PayerAgrees = true, true
	} else if (d.ProviderAgrees || d.PayerAgrees) && !d.Rehearsal && (!set.Agreed || d.Reason != WronglyExcluded) {
		d.Bond = b.bond(set, d)
	}
	return d, nil
}

func (set *Settlement) checkAgreements() *Refusal {
	if set.Agreements >= MaxAgreements {
		return limitExceeded(LimitAgreements, MaxAgreements)
	}
	return nil
}

// Agreed reports whether both parties agree with the opener.
func (d *Dispute) Agreed() bool { return d.ProviderAgrees && d.PayerAgrees }

// IsAdmission reports whether the opener is the party that the claim costs money. The other one
// has nothing to decide, so the dispute is upheld at once.
func (d *Dispute) IsAdmission() bool {
	if d.Reason == WronglyExcluded {
		return d.Opener == d.Payer
	}
	return d.Opener == d.Provider
}

// bond returns the bond for a dispute: one percent of the amount that it holds up.
func (b *book) bond(set *Settlement, d Dispute) Amount {
	heldUp := d.Part.Gross
	if set.unfunded() && d.Reason != WronglyExcluded {
		heldUp = set.Rest().Gross // the payer need not pay any of it meanwhile
	}
	return greatest(Amount{Lo: b.row.DisputeBond}, heldUp.Div64(onePercent))
}

// OpenDispute opens a dispute that PrepareDispute returned, and returns it with its number. The rest
// of the settlement continues. The caller schedules a call of [State.EndDispute] for the height Ends.
// The effects are those of an admission, which ends at once.
func (s *State) OpenDispute(c Clock, d Dispute) (Dispute, []Effect) {
	b := s.book(d.Market)
	stored, _ := b.settlements.Get(d.Settlement)
	set := *stored
	set.Disputes++
	if d.Reason == WronglyExcluded {
		set.Reclaimed += d.Part.Units
	} else {
		set.Disputed = set.Disputed.plus(d.Part)
		set.Suspended = set.unfunded()
	}
	b.settlements.Set(set.Number, &set)
	b.lastDispute++
	d.Number = b.lastDispute
	b.disputes.Set(d.Number, &d)
	s.countDispute(d.Opener, 1)
	if !d.Agreed() {
		return d, nil
	}
	k := closing{s: s, b: b, c: c}
	k.endDispute(&d, Verdict{Upheld: d.Part.Units}, ByAgreement)
	return d, k.finish()
}

// objectedPart checks an objection and returns the units that become disputed.
func (s *State) objectedPart(c Clock, set *Settlement, o Objection) (part Part, ref *Refusal) {
	name := Field{"settlement", u64(set.Number)}
	switch {
	case !ValidDisputeReason(o.Reason):
		return part, malformed("reason", ReasonUnsupported)
	case set.Restores != 0:
		return part, conflict(ReasonRestored, name)
	case set.Released || !set.unfunded() && c.Height >= max(set.ReleaseHeight, s.book(set.Market).heldUntil(c)):
		return part, conflict(ReasonReleased, name, Field{"release_height", u64(set.ReleaseHeight)})
	case (o.Reason == WronglyExcluded) != (o.Owed > set.Delta) || o.Owed == set.Delta:
		return part, refuse(MalformedPayload, Field{"field", "owed"}, Field{"reason", ReasonOutOfRange}, name, Field{"credited", u64(set.Delta)})
	}
	if o.Reason == WronglyExcluded {
		return s.reclaimedPart(set, o.Owed-set.Delta)
	}
	rest := set.Rest()
	switch {
	case set.Suspended || o.Owed >= rest.Units:
		return part, conflict(ReasonDisputed, name, Field{"undisputed", u64(rest.Units)})
	case o.Owed < set.FoundOwed || set.FoundOwed >= rest.Units:
		return part, conflict(ReasonFoundOwed, name, Field{"owed", u64(set.FoundOwed)})
	}
	_, part = set.split(rest, o.Owed)
	return part, nil
}

// reclaimedPart returns the excluded units that a dispute about the given number of them adds
// to those of earlier disputes.
func (s *State) reclaimedPart(set *Settlement, units uint64) (part Part, ref *Refusal) {
	name := Field{"settlement", u64(set.Number)}
	meter, _ := s.meters.Get(set.Meter)
	excluded := set.excluded()
	switch {
	case units > excluded:
		return part, refuse(MalformedPayload, Field{"field", "owed"}, Field{"reason", ReasonOutOfRange}, name,
			Field{"credited", u64(set.Delta)}, Field{"excluded", u64(excluded)})
	case units <= set.Reclaimed:
		return part, conflict(ReasonDisputed, name, Field{"undisputed", u64(excluded - set.Reclaimed)})
	case units-set.Reclaimed > *meter.excludedSince(set):
		return part, conflict(ReasonCredited, name, Field{"excluded", u64(*meter.excludedSince(set))})
	}
	part.Units = units - set.Reclaimed
	part.Gross, _ = gross(part.Units, set.UnitPrice, 0, set.Decimals)
	part.Fee, _ = fee(part.Gross, set.FeeBps, 0)
	return part, nil
}

// excluded returns the units that the settlement excludes.
func (set *Settlement) excluded() uint64 {
	return set.ExcludedAfter - min(set.ExcludedAfter, set.ExcludedBefore)
}

// unfunded reports whether the settlement waits for its payer's money.
func (set *Settlement) unfunded() bool { return set.ReleaseHeight == 0 }

func greatest(a, b Amount) Amount {
	if a.Cmp(b) > 0 {
		return a
	}
	return b
}

// countDispute changes the number of a principal's open disputes.
func (s *State) countDispute(opener string, change int) {
	open, _ := s.disputing.Get(opener)
	if open += change; open == 0 {
		s.disputing.Delete(opener)
		return
	}
	s.disputing.Set(opener, open)
}

// Dispute returns an open dispute.
func (s *State) Dispute(market string, number uint64) (Dispute, bool) {
	_, d := s.openDispute(market, number)
	if d == nil {
		return Dispute{}, false
	}
	return *d, true
}

// StillExcluded returns the most units that an open dispute with the reason [WronglyExcluded] can restore. Oracles may have
// lowered the total of its meter since it was opened.
func (s *State) StillExcluded(d Dispute) uint64 {
	set, open := s.bookOrEmpty(d.Market).settlements.Get(d.Settlement)
	if !open {
		return 0
	}
	meter, _ := s.meters.Get(d.Meter)
	return *meter.excludedSince(set)
}

// Disputes yields the open disputes of a market with numbers above after.
func (s *State) Disputes(market string, after uint64, yield func(Dispute) bool) {
	s.bookOrEmpty(market).disputes.Ascend(after, func(n uint64, d *Dispute) bool { return n == after || yield(*d) })
}

// CountDisputes returns the number of open disputes of a market.
func (s *State) CountDisputes(market string) int { return s.bookOrEmpty(market).disputes.Len() }

// LastDispute returns the newest number of a dispute in a market.
func (s *State) LastDispute(market string) uint64 { return s.bookOrEmpty(market).lastDispute }
