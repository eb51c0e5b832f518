package oracle

import "strings"

// maxQualityWord bounds each word of a reading's quality.
const maxQualityWord = 32

// SubmitReading is a provider's signed claim.
type SubmitReading struct {
	Market, Meter        string
	Register             uint64
	MeasuredAt, IssuedAt int64
	Quality              Quality

	// Supersedes, if set, is the identity of the pending reading that this one
	// replaces. Both have the same meter and MeasuredAt.
	Supersedes *Identity
}

// Submit accepts a reading that the principal provider signed, or refuses it. The
// identity is that of the command. Oracles attest to the returned number.
func (s *State) Submit(c Clock, provider string, r SubmitReading, id Identity) (uint64, []Effect, *Refusal) {
	b, meter, ref := s.admit(c, provider, r)
	if ref != nil {
		return 0, nil, ref
	}
	old, replaces, ref := b.checkMoment(meter, r)
	if ref != nil {
		return 0, nil, ref
	}
	if !replaces {
		if ref := checkSpacing(meter, r); ref != nil {
			return 0, nil, ref
		}
	}
	if ref := b.checkLimits(meter, replaces); ref != nil {
		return 0, nil, ref
	}
	if ref := b.series.checkPriced(r.MeasuredAt); ref != nil {
		return 0, nil, ref
	}

	// All checks are done; the state changes from here on.
	if id == (Identity{}) {
		panic("oracle: a reading was submitted by a command without identity")
	}
	k := closing{s: s, b: b, c: c}
	if replaces {
		k.effects = make([]Effect, 0, 2)
		meter = k.remove(old, meter)
		if b.inWindow(old.sub.number) {
			b.identities.supersede(old.sub.number)
		}
		k.effects = append(k.effects, Closed{Reading: old.reading(), Status: Superseded})
	}
	expires := c.Height + b.row.ExpiryBlocks
	number := s.addReading(b, c, r, id, meter, expires)
	return number, append(k.effects, DueExpire{b.row.ID, number, expires}), nil
}

// CheckSource checks that the market exists, that the provider may submit readings of the
// meter, and that the quality is well formed. Submit makes the same checks first.
func (s *State) CheckSource(provider string, r SubmitReading) *Refusal {
	_, _, ref := s.source(provider, r)
	return ref
}

// admit does all checks that do not depend on other live readings.
func (s *State) admit(c Clock, provider string, r SubmitReading) (*book, meterRow, *Refusal) {
	b, meter, ref := s.source(provider, r)
	if ref != nil {
		return nil, meter, ref
	}
	if meter.spec.market != r.Market {
		return nil, meter, refuse(MeterMismatch, Field{"reason", ReasonOtherMarket}, Field{"meter", r.Meter}, Field{"market", meter.spec.market})
	}
	if ref := b.checkTimes(c, meter, r); ref != nil {
		return nil, meter, ref
	}
	return b, meter, meter.spec.checkWithin(r.Register, r.MeasuredAt)
}

// source returns the market and the meter of a reading that passes CheckSource.
func (s *State) source(provider string, r SubmitReading) (*book, meterRow, *Refusal) {
	var none meterRow
	b := s.book(r.Market)
	if b == nil {
		return nil, none, notFound(KindMarket, r.Market)
	}
	// The answer is the same for unknown meters, or anybody could find out which exist.
	meter, ok := s.meters.Get(r.Meter)
	if !ok || meter.spec.provider != provider {
		return nil, none, refuse(MeterMismatch, Field{"reason", ReasonNotOwnMeter}, Field{"meter", r.Meter}, Field{"provider", provider})
	}
	if p, _ := s.providers.Get(provider); !p.Active {
		return nil, none, refuse(ProviderInactive, Field{"provider", provider})
	}
	if !ValidQualityWord(r.Quality.ClockSync) {
		return nil, none, malformed("clock_sync", ReasonOutOfRange)
	}
	if !ValidQualityWord(r.Quality.MeterStatus) {
		return nil, none, malformed("meter_status", ReasonOutOfRange)
	}
	return b, meter, nil
}

// checkTimes checks the times of signing and measuring. The sums cannot overflow:
// now and the limits of the row are bounded, and IssuedAt is compared before
// anything is added to it.
func (b *book) checkTimes(c Clock, meter meterRow, r SubmitReading) *Refusal {
	if r.IssuedAt < c.Now-b.row.SkewMs || r.IssuedAt > c.Now+b.row.SkewMs {
		return refuse(TimestampSkew, Field{"now", i64(c.Now)}, Field{"issued_at", i64(r.IssuedAt)}, Field{"skew_ms", i64(b.row.SkewMs)})
	}
	if meter.hasBase && r.MeasuredAt <= meter.base.measuredAt {
		return conflict(ReasonClosed, Field{"measured_at", i64(r.MeasuredAt)}, Field{"closed_until", i64(meter.base.measuredAt)})
	}
	if r.MeasuredAt > min(r.IssuedAt, c.Now)+b.row.SkewMs || r.MeasuredAt > maxUnixMs {
		return refuse(TimestampSkew, Field{"now", i64(c.Now)}, Field{"issued_at", i64(r.IssuedAt)},
			Field{"measured_at", i64(r.MeasuredAt)}, Field{"skew_ms", i64(b.row.SkewMs)})
	}
	if oldest := max(0, c.Now-b.row.MaxReadingAgeMs); r.MeasuredAt < oldest {
		return conflict(ReasonTooOld, Field{"measured_at", i64(r.MeasuredAt)}, Field{"oldest", i64(oldest)})
	}
	return nil
}

// checkMoment checks that no live reading has the same meter and time, except the
// one that this reading supersedes.
func (b *book) checkMoment(meter meterRow, r SubmitReading) (old liveRow, replaces bool, ref *Refusal) {
	number, taken := meter.pending.numberAt(r.MeasuredAt)
	if !taken {
		if r.Supersedes != nil {
			return old, false, notFound(KindReading, r.Supersedes.String())
		}
		return old, false, nil
	}
	old = b.mustLive(number)
	if r.Supersedes == nil || *r.Supersedes != old.sub.identity {
		return old, false, conflict(ReasonDuplicate, Field{"number", u64(number)})
	}
	if old.decided {
		return old, false, conflict(ReasonDecided, Field{"number", u64(number)})
	}
	return old, true, nil
}

// checkSpacing checks that the reading was measured at least half an interval away from the
// meter's base and from its other live readings. Each reading costs the committee votes and a
// receipt, so the meter's interval limits how many there are.
func checkSpacing(meter meterRow, r SubmitReading) *Refusal {
	tooClose := func(other int64) *Refusal {
		if 2*max(r.MeasuredAt-other, other-r.MeasuredAt) >= meter.spec.intervalMs {
			return nil
		}
		return conflict(ReasonTooClose, Field{"measured_at", i64(r.MeasuredAt)}, Field{"other", i64(other)}, Field{"interval_ms", i64(meter.spec.intervalMs)})
	}
	if meter.hasBase {
		if ref := tooClose(meter.base.measuredAt); ref != nil {
			return ref
		}
	}
	for _, other := range meter.pending.around(r.MeasuredAt) {
		if ref := tooClose(other.measuredAt); ref != nil {
			return ref
		}
	}
	return nil
}

// checkLimits checks that there is an electorate, and room for one more reading. A
// superseding reading needs no room.
func (b *book) checkLimits(meter meterRow, replaces bool) *Refusal {
	if e, _ := b.electorates.Get(b.newest); e.Electorate == nil || e.Total == 0 {
		return refuse(InvalidTransition, Field{"current", "no_electorate"}, Field{"allowed", "electorate"})
	}
	if replaces {
		return nil
	}
	if len(meter.pending) >= int(b.row.MaxPendingPerMeter) {
		return limitExceeded(LimitPendingPerMeter, uint64(b.row.MaxPendingPerMeter))
	}
	if b.live.Len() >= int(b.row.MaxLiveReadings) {
		return limitExceeded(LimitLiveReadings, uint64(b.row.MaxLiveReadings))
	}
	return nil
}

// addReading stores an accepted reading under the market's next number.
func (s *State) addReading(b *book, c Clock, r SubmitReading, id Identity, meter meterRow, expires uint64) uint64 {
	b.lastNumber++
	number := b.lastNumber
	sub := &submission{
		number: number, identity: id, meter: meter.spec, register: r.Register,
		measuredAt: r.MeasuredAt, issuedAt: r.IssuedAt, acceptedAt: c.Now, acceptedHeight: c.Height,
		expires: expires, electorate: b.newest, quality: b.keepQuality(r.Quality),
	}
	b.identities.add(number, id)
	b.live.Set(number, liveRow{sub: sub})
	meter.pending = meter.pending.with(sub)
	s.meters.Set(meter.spec.id, meter)
	b.retainElectorate(b.newest)
	return number
}

// keepQuality returns a copy of a quality that a reading can keep. Substrings would keep the whole payload in memory. Most
// readings repeat the words of the one before, and share its copy.
func (b *book) keepQuality(q Quality) *Quality {
	if b.lastQuality == nil || *b.lastQuality != q {
		b.lastQuality = &Quality{strings.Clone(q.ClockSync), strings.Clone(q.MeterStatus)}
	}
	return b.lastQuality
}

// ValidQualityWord reports whether s is empty or an id of up to 32 characters.
func ValidQualityWord(s string) bool {
	return s == "" || len(s) <= maxQualityWord && ValidID(s)
}
