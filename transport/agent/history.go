package agent

import (
	"cmp"
	"slices"
)

// Register is the register of a meter at a moment.
type Register struct {
	Value      uint64
	MeasuredAt int64 // unix ms
}

// Limits of a meter's history.
const (
	memoryMs      = dayMs // after its expiry, a reading is part of the walk for this long
	leastWalked   = 2     // readings that are part of the walk however old they are, for meters that send rarely
	recent        = 6     // steps before a reading that the physical limits need
	maxBehindBase = 256   // readings before the base, unless the rule's outlier needs more
	maxSinceBase  = 8_192 // readings after a base that does not move
)

// sample is a recorded reading.
type sample struct {
	Register
	acceptedAt int64

	// These fields follow from the registers up to this one; see [evaluation.follow].
	reached int64  // when the register may first have had this value
	since   int64  // from when the limit of the next step counts
	number  uint32 // position among all recorded readings of the meter
	still   int32  // readings in a row that did not move although they had to
	run     run
	fallen  bool // the register fell, and has not risen since

	// The verdict serves the checks that only reject. It never changes an excluded total.
	accepted, doubtful bool
	total              uint64
}

// counted returns the part of the register that counted in the verdict.
func (p *sample) counted() uint64 { return minus(p.Value, p.total) }

// samples are readings of one meter in order of measuring.
type samples []sample

// after returns the index of the first sample that was measured after a moment.
func (all samples) after(at int64) int {
	if n := len(all); n == 0 || all[n-1].MeasuredAt <= at { // as for most readings
		return n
	}
	i, _ := slices.BinarySearchFunc(all, at+1, func(p sample, at int64) int { return cmp.Compare(p.MeasuredAt, at) })
	return i
}

// upTo returns the samples that were measured up to a moment.
func (all samples) upTo(at int64) samples { return all[:all.after(at)] }

// last returns the newest sample, or nil.
func (all samples) last() *sample {
	if len(all) == 0 {
		return nil
	}
	return &all[len(all)-1]
}

// has reports whether a register was recorded.
func (all samples) has(r Register) bool {
	p := all.upTo(r.MeasuredAt).last()
	return p != nil && p.Register == r
}

// acceptedFrom returns the index of the first sample that the cluster accepted at a moment or later.
func (all samples) acceptedFrom(at int64) int {
	for i := range all {
		if all[i].acceptedAt >= at {
			return i
		}
	}
	return len(all)
}

// remembered returns the index of the first sample that a walk with this horizon includes.
func (all samples) remembered(horizon int64) int {
	return all[:max(0, len(all)-leastWalked)].acceptedFrom(horizon)
}

// reached returns the time at which the meter first showed a register that follows these samples.
// Spikes and dips do not end a standstill.
func (all samples) reached(r Register) int64 {
	for i := len(all) - 1; i >= 0; i-- {
		p := &all[i]
		if p.Value == r.Value {
			return p.reached
		}
		if p.Value < r.Value && !p.fallen {
			break
		}
	}
	return r.MeasuredAt
}

// missesReadings reports whether a moment follows these samples much later than they follow each other.
func (all samples) missesReadings(at int64) bool {
	gap := at - all.last().MeasuredAt
	for i := max(1, len(all)-recent); i < len(all); i++ {
		if usual := all[i].MeasuredAt - all[i-1].MeasuredAt; gap > usual+usual/2 {
			return true
		}
	}
	return false
}

// meterHistory holds all that the evaluator knows about one meter.
type meterHistory struct {
	rule      int // number from 1; 0 if no rule matches the meter
	samples   samples
	profile   profile
	walked    *cachedWalk // nil while the base follows each reading
	marks     []Register  // accepted units at intervals, for comparisons with neighbours
	heldSince int64       // time of measuring from which the meter is held; 0 for never
}

// follow derives the fields of a sample from those before it.
func (s *evaluation) follow(p *sample, before samples) {
	p.reached = before.reached(p.Register)
	p.since = p.reached
	last := before.last()
	if last == nil {
		return
	}
	p.number = last.number + 1
	p.fallen = p.Value < last.Value || p.Value == last.Value && last.fallen
	p.still = s.stillReadings(last, p.Register)
	p.run = s.continueRun(before, p.Register)
	if p.Value <= last.Value || p.reached < p.MeasuredAt {
		return
	}
	switch {
	case before.missesReadings(p.MeasuredAt): // the value may be from any time of the gap
		p.reached = s.earliest(last, p.Register)
		p.since = p.reached
	case s.fast(last.Register, p.Register): // a catch-up may take several readings in a row
		p.since = s.earliest(last, p.Register)
	}
}

// earliest returns when the meter could have reached a register after a sample, at its highest rate.
func (s *evaluation) earliest(last *sample, r Register) int64 {
	needed := fraction(r.Value-last.Value, hourMs, s.ratePerHour())
	return last.since + int64(min(needed, uint64(r.MeasuredAt-last.since)))
}

// remember adds the reading to the history, or replaces one with the same time.
func (s *evaluation) remember() {
	if s.limits.needsProfile() {
		s.profile = s.profile.with(s.Register)
	}
	i := len(s.before)
	if i < len(s.samples) {
		s.walked = nil
	}
	s.samples = slices.Replace(withRoom(s.samples), i, s.samples.after(s.MeasuredAt), s.sample)
	for i++; i < len(s.samples); i++ {
		s.follow(&s.samples[i], s.samples[:i])
	}
}

// forget drops the parts of the history that no later reading needs.
func (s *evaluation) forget() {
	needed := recent + 1
	if s.limits.Outlier != nil {
		needed = max(needed, s.limits.Outlier.Steps+1)
	}
	first, walked := s.firstAfterBase(), s.firstRemembered(s.samples)
	if len(s.profile) > 0 {
		s.profile = s.profile.from(s.profileStart(min(walked, s.samples.remembered(s.horizon()))))
	}

	// The first reading after the base stays, because it shows since when the base is stuck.
	end := walked - needed
	if len(s.samples)-first > maxSinceBase {
		end = max(end, len(s.samples)-max(needed, maxSinceBase/2))
	}
	if end > first+1 {
		s.samples = slices.Delete(s.samples, first+1, end)
	}

	// Readings before the base stay until they expire, because the next node may return an older base.
	live := s.samples[:first].acceptedFrom(s.sample.acceptedAt - s.Facts.expiry())
	if old := min(max(live, first-maxBehindBase), first-needed); old > 0 {
		s.samples = s.samples[old:] // cheaper than moving the others each time
	}
}

// firstAfterBase returns the index of the first sample after the base.
func (s *evaluation) firstAfterBase() int {
	if !s.hasBase {
		return 0
	}
	return s.samples.after(s.base.MeasuredAt)
}

// firstRemembered returns the index of the first of some samples that a walk from the base includes.
func (s *evaluation) firstRemembered(all samples) int {
	first := s.firstAfterBase()
	next := first + all[first:].remembered(s.horizon())
	if next > first && s.catchesUp(all[next].Register) {
		return first
	}
	return next
}

// catchesUp reports whether the base lies in a standstill, and a register does not fit the capacity since. The
// base is then stuck although the agents agree, and skipping readings would merge a jump with the catch-up.
func (s *evaluation) catchesUp(r Register) bool {
	elapsed := r.MeasuredAt - s.base.MeasuredAt
	if !s.hasBase || elapsed > cmp.Or(s.Facts.MaxGapMs, elapsed) {
		return false
	}
	return s.baseLink().since < s.base.MeasuredAt-hourMs && minus(r.Value, s.base.shown()) > s.Facts.mostUnits(elapsed)
}

// horizon returns the time of acceptance before which the walk skips readings. So agents with different
// histories agree again. It moves in whole hours, because each move invalidates the cached walk.
func (s *evaluation) horizon() int64 {
	return (s.sample.acceptedAt - s.Facts.expiry() - memoryMs) / hourMs * hourMs
}

// withRoom returns a slice with room for one more element. It grows by an eighth where append would double,
// because each meter keeps a history of about the same length for ever.
func withRoom[S ~[]E, E any](s S) S {
	if len(s) < cap(s) {
		return s
	}
	return append(make(S, 0, len(s)+len(s)/8+2), s...)
}
