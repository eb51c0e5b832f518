package agent

import (
	"fmt"
	"math"
	"math/bits"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
)

// The reason codes with which an attestation excludes units.
const (
	causeRate  = "rate"
	causeStep  = "step"
	causeNight = "night"
	causeDark  = "dark"
)

// Findings returns the reasons for which a verifier excludes units. The committee accepts them from rules 2 on.
func Findings() []string {
	return []string{oracle.ExcludedNotFound, oracle.ExcludedNotWorking, oracle.ExcludedDuplicate, oracle.ExcludedIneligible, oracle.ExcludedNoEvidence, oracle.ExcludedSample}
}

// exclusionCauses has the physical limits. All others only reject.
var exclusionCauses = map[Reason]string{AboveRate: causeRate, AboveStep: causeStep, AtNight: causeNight, InTheDark: causeDark}

// exceeds returns the physical limit that the growth since an earlier register exceeds, or nil.
// The limits leave room for one step of the register and for the error of the clock. steps is the
// number of readings since then: the room is the same for several readings together, so nobody
// can use it with each of them.
func (s *evaluation) exceeds(since *Register, growth, steps uint64) *Verdict {
	beyond := growth - min(growth, s.resolution())
	for _, limit := range []func(*evaluation, *Register, uint64, uint64, uint64) *Verdict{(*evaluation).step, (*evaluation).rate, (*evaluation).night, (*evaluation).dark} {
		if v := limit(s, since, growth, beyond, steps); v != nil {
			return v
		}
	}
	return nil
}

func (s *evaluation) step(_ *Register, growth, beyond, steps uint64) *Verdict {
	most := s.limits.MaxRegisterStep
	if most == nil || beyond <= atMost(uint64(*most), steps) {
		return nil
	}
	return exceeded(Reject, AboveStep, decimal(growth), decimal(uint64(*most)), "the register rose by %d; the limit is %d", growth, *most)
}

func (s *evaluation) rate(since *Register, growth, beyond, steps uint64) *Verdict {
	most, elapsed := s.ratePerHour(), s.MeasuredAt-since.MeasuredAt
	counting := min(elapsed, s.longestGap()*int64(steps))
	if !aboveRate(beyond, most, counting+s.Facts.SkewMs) {
		return nil
	}
	words := fmt.Sprintf("%d an hour", most)
	if counting < elapsed {
		words += " for at most " + phrase.Duration(counting)
	}
	return exceeded(Reject, AboveRate, added(growth, elapsed), words, "the meter added %s; the limit is %s", added(growth, elapsed), words)
}

func (s *evaluation) night(since *Register, growth, beyond, steps uint64) *Verdict {
	n := s.limits.Night
	if n == nil || beyond <= atMost(uint64(n.MaxDelta), steps) || !n.hours().covers(since.MeasuredAt-s.Facts.SkewMs, s.MeasuredAt+s.Facts.SkewMs) {
		return nil
	}
	value := added(growth, s.MeasuredAt-since.MeasuredAt)
	return exceeded(Reject, AtNight, value, fmt.Sprintf("%d from %s", n.MaxDelta, n.hours()), "the meter added %s at night, from %s; the limit is %d", value, n.hours(), n.MaxDelta)
}

func (s *evaluation) dark(since *Register, growth, beyond, steps uint64) *Verdict {
	d := s.limits.Dark
	if d == nil || beyond <= atMost(uint64(d.MaxDelta), steps) {
		return nil
	}
	highest := s.limits.Site.highest(since.MeasuredAt-s.Facts.SkewMs, s.MeasuredAt+s.Facts.SkewMs)
	if highest >= hundredths(d.SunBelow) {
		return nil
	}
	value := added(growth, s.MeasuredAt-since.MeasuredAt)
	return exceeded(Reject, InTheDark, value+" with the sun at "+degrees(highest), fmt.Sprintf("%d with the sun below %s", d.MaxDelta, degrees(hundredths(d.SunBelow))),
		"the meter added %s while the sun was at most at %s, below %s; the limit is %d", value, degrees(highest), degrees(hundredths(d.SunBelow)), d.MaxDelta)
}

// most returns the greatest growth that the physical limits allow between two moments.
func (s *evaluation) most(from, to int64) uint64 {
	most := share(s.ratePerHour(), min(to-from, s.longestGap()), hourMs)
	if m := s.limits.MaxRegisterStep; m != nil {
		most = min(most, uint64(*m))
	}
	if n := s.limits.Night; n != nil && n.hours().covers(from, to) {
		most = min(most, uint64(n.MaxDelta))
	}
	if d := s.limits.Dark; d != nil && s.limits.Site.highest(from, to) < hundredths(d.SunBelow) {
		most = min(most, uint64(d.MaxDelta))
	}
	return most
}

// ratePerHour is the limit of the policy or that of the committee, 1.2 times the meter's registered
// capacity. The lower one applies: the committee rejects what is above its own, and would credit it
// later, when more time has passed.
func (s *evaluation) ratePerHour() uint64 {
	most := uint64(math.MaxUint64)
	if s.limits.MaxDeltaPerHour != nil {
		most = uint64(*s.limits.MaxDeltaPerHour)
	}
	if s.Facts.Capacity > 0 {
		most = min(most, oracle.MostUnits(s.Facts.Capacity, hourMs, hourMs))
	}
	return most
}

// longestGap is the longest time between two readings for which a rate counts. Nothing is known
// about the use of a new meter, so it cannot claim the energy of many days at once,
// unless the admins stated its start or it has been read so rarely before.
func (s *evaluation) longestGap() int64 {
	gap := int64(math.MaxInt64 / maxRun)
	if s.Facts.MaxGapMs > 0 {
		gap = s.Facts.MaxGapMs
	}
	if len(s.moved) >= recent || s.Facts.StartedAt != 0 && s.base != nil && s.base.MeasuredAt == s.Facts.StartedAt {
		return gap
	}
	usual := s.Facts.IntervalMs
	for _, m := range s.moved {
		usual = max(usual, m.interval)
	}
	return min(gap, max(dayMs, 2*usual))
}

// resolution is the step of the register: the greatest power of ten that divides its recent
// values, and at most [Facts.Unit].
func (s *evaluation) resolution() uint64 {
	step := max(s.Facts.Unit, 1)
	divide := func(value uint64) {
		for value%step != 0 {
			step /= 10
		}
	}
	divide(s.Value)
	n := 0
	for p := range s.plausible() {
		if n++; step == 1 || n > recent {
			break
		}
		divide(p.shown())
	}
	return step
}

// exceeded returns the verdict for an exceeded limit.
func exceeded(vote Vote, reason Reason, value, limit, words string, args ...any) *Verdict {
	return &Verdict{Vote: vote, Reason: reason, Value: value, Limit: limit, Explanation: fmt.Sprintf(words, args...)}
}

// added describes a growth.
func added(growth uint64, elapsed int64) string {
	return fmt.Sprintf("%d in %s", growth, phrase.Duration(elapsed))
}

func decimal(n uint64) string { return fmt.Sprint(n) }

// atMost multiplies, and caps the result at the greatest uint64.
func atMost(n, times uint64) uint64 { return share(n, int64(times), 1) }

// share is fraction for times. A negative one counts as zero.
func share(n uint64, part, whole int64) uint64 {
	return fraction(n, uint64(max(part, 0)), uint64(max(whole, 0)))
}

// fraction returns n x part / whole, rounded down and capped at the greatest uint64.
func fraction(n, part, whole uint64) uint64 {
	high, low := bits.Mul64(n, part)
	if high >= whole {
		return math.MaxUint64
	}
	out, _ := bits.Div64(high, low, whole)
	return out
}

// aboveRate reports whether delta in elapsed ms exceeds most an hour, computed in 128 bits.
func aboveRate(delta, most uint64, elapsed int64) bool {
	leftHigh, leftLow := bits.Mul64(delta, hourMs)
	rightHigh, rightLow := bits.Mul64(most, uint64(max(elapsed, 0)))
	return leftHigh > rightHigh || (leftHigh == rightHigh && leftLow > rightLow)
}

// perHour returns an hourly rate, rounded down and capped at the greatest uint64.
func perHour(delta uint64, elapsed int64) uint64 { return share(delta, hourMs, elapsed) }
