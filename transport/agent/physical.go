package agent

import (
	"cmp"
	"fmt"
	"math"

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

// exclusionCauses has the limits with a reason code of their own. The set of codes is closed, so
// all other exclusions state causeRate.
var exclusionCauses = map[Reason]string{AboveStep: causeStep, AtNight: causeNight, InTheDark: causeDark}

// step is the growth of a meter from one register to a later one that is not below it.
type step struct {
	from, to Register
	since    int64   // when the register may first have had the value of from
	readings uint64  // more than one if the walk skipped some
	before   samples // the readings before to
}

func (st step) growth() uint64 { return st.to.Value - st.from.Value }
func (st step) elapsed() int64 { return st.to.MeasuredAt - st.from.MeasuredAt }
func (st step) String() string { return added(st.growth(), st.elapsed()) }

// assessment is the result of the limits for one step.
type assessment struct {
	units    uint64   // the part of the growth that counts
	most     uint64   // the most that the physical limits let count
	excess   *Verdict // the limit that the other part exceeds; nil if all counts
	delay    *Verdict // a reason to wait for a later reading, which excludes nothing
	open     bool     // the step cannot be assessed, so the next one covers its time
	observed *uint64  // the register according to the reference, if the vote reports it
}

// physical applies the limits of rate, step and night. Within them, all units count. Beyond them the
// register is false and nothing counts, unless the meter keeps exceeding them a little: then the limit is
// probably too low, and counts itself.
func (s *evaluation) physical(st step) assessment {
	growth := st.growth()
	a := assessment{units: growth, most: growth}
	if growth == 0 {
		return a
	}
	most, night := s.nightLimit(st.from.MeasuredAt, st.to.MeasuredAt)
	if night != "" && !s.profile.confirmsNight(st.to.MeasuredAt) {
		unknown := !s.profile.reaches(st.to.MeasuredAt - confirmationMs)
		if unknown && growth > plus(atMost(most, st.readings), s.room(st, night)) {
			a.delay = s.describeExcess(st, night)
		}
		night = ""
	}
	limit, reason := s.limit(st, most, night)
	if growth <= limit || growth <= plus(limit, s.room(st, reason)) {
		return a
	}
	a = assessment{most: limit, excess: s.describeExcess(st, reason)}
	if growth <= atMost(limit, 2) && s.fastSteps(st.before) > 0 {
		a.units = limit
	}
	return a
}

// limit returns the most units of a step, and the reason for exceeding them. For a step in a confirmed
// night, it takes the results of nightLimit.
func (s *evaluation) limit(st step, atNight uint64, night Reason) (uint64, Reason) {
	rate := s.ratePerHour()
	limit, reason := unitsAt(rate, st.elapsed()), AboveRate
	if night != "" {
		if most := atMost(atNight, st.readings); most < limit {
			limit, reason = most, night
		}
	} else if ms, most := s.nightTime(st.from.MeasuredAt, st.to.MeasuredAt); ms > 0 && ms < st.elapsed() {
		readings := uint64(ms/cmp.Or(s.Facts.IntervalMs, quarterMs)) + 1
		limit = min(limit, plus(unitsAt(rate, st.elapsed()-ms), atMost(most, readings)))
	}
	switch {
	case st.growth() <= limit:
	case st.since < st.from.MeasuredAt:
		limit = plus(limit, unitsAt(rate, s.frozenTime(st)))
	case night == "":
		limit = plus(limit, s.lateUpdate(st))
	}
	if m := s.limits.MaxRegisterStep; m != nil {
		if most := atMost(uint64(*m), st.readings); most < max(limit, st.growth()) {
			return min(limit, most), AboveStep
		}
	}
	return limit, reason
}

// lateUpdate returns the unused limit of the step before, if this one is at most about twice as large. A device
// that updates at a pace of its own sometimes has two updates in one reading.
func (s *evaluation) lateUpdate(st step) uint64 {
	n := len(st.before)
	if n < 2 || st.before[n-1].Register != st.from {
		return 0
	}
	earlier := st.before[n-2].Register
	growth := minus(st.from.Value, earlier.Value)
	if st.growth() > fraction(growth, 9, 4) {
		return 0
	}
	return minus(unitsAt(s.ratePerHour(), st.from.MeasuredAt-earlier.MeasuredAt), growth)
}

// unitsAt returns the units of a time at an hourly rate. The greatest rate stands for none.
func unitsAt(rate uint64, ms int64) uint64 {
	if rate == math.MaxUint64 && ms > 0 {
		return rate
	}
	return share(rate, ms, hourMs)
}

// room returns the units by which an honest meter can exceed a limit: one step of a coarse register, and
// the error of its clock. Neither adds up, so a meter gets no room while it keeps using it.
func (s *evaluation) room(st step, reason Reason) uint64 {
	if reason == AtNight || reason == InTheDark {
		if n := len(st.before); n > 1 && st.before[n-1].Value > st.before[n-2].Value {
			return 0
		}
		return s.resolution(st)
	}
	switch fast := s.fastSteps(st.before); {
	case fast == recent:
		return 0
	case fast == 0 && reason == AboveRate:
		return plus(s.resolution(st), unitsAt(s.ratePerHour(), s.Facts.SkewMs))
	}
	return s.resolution(st)
}

// resolution returns the step of the register: the greatest power of ten that divides its recent
// values, and at most [Facts.Unit].
func (s *evaluation) resolution(st step) uint64 {
	size := max(s.Facts.Unit, 1)
	divide := func(value uint64) {
		for size > 1 && value%size != 0 {
			size /= 10
		}
	}
	divide(st.from.Value)
	divide(st.to.Value)
	for _, p := range st.before[max(0, len(st.before)-recent):] {
		divide(p.Value)
	}
	return size
}

// fastSteps returns how many of the recent steps in a row were above the rate.
func (s *evaluation) fastSteps(before samples) (n int) {
	for i := len(before) - 1; i > 0 && n < recent && s.fast(before[i-1].Register, before[i].Register); i-- {
		n++
	}
	return n
}

func (s *evaluation) fast(from, to Register) bool {
	return aboveRate(minus(to.Value, from.Value), s.ratePerHour(), to.MeasuredAt-from.MeasuredAt)
}

// ratePerHour is the limit of the policy or that of the committee, 1.2 times the meter's registered
// capacity. The lower one applies: the committee rejects what is above its own, and would credit it
// later, when more time has passed.
func (s *evaluation) ratePerHour() uint64 {
	most := s.Facts.mostUnits(hourMs)
	if s.limits.MaxDeltaPerHour != nil {
		most = min(most, uint64(*s.limits.MaxDeltaPerHour))
	}
	return most
}

// describeExcess returns the verdict for a step that exceeds a physical limit.
func (s *evaluation) describeExcess(st step, reason Reason) *Verdict {
	switch reason {
	case AboveStep:
		most := uint64(*s.limits.MaxRegisterStep)
		return exceeded(Reject, reason, decimal(st.growth()), decimal(most), "the register rose by %d; the limit is %d", st.growth(), most)
	case AtNight:
		n := s.limits.Night
		return exceeded(Reject, reason, st.String(), fmt.Sprintf("%d from %s", n.MaxDelta, n.hours()),
			"the meter added %s at night, from %s; the limit is %d", st, n.hours(), n.MaxDelta)
	case InTheDark:
		d := s.limits.Dark
		sun := degrees(s.limits.Site.highest(st.from.MeasuredAt-s.Facts.SkewMs, st.to.MeasuredAt+s.Facts.SkewMs))
		below := degrees(hundredths(d.SunBelow))
		return exceeded(Reject, reason, st.String()+" with the sun at "+sun, fmt.Sprintf("%d with the sun below %s", d.MaxDelta, below),
			"the meter added %s while the sun was at most at %s, below %s; the limit is %d", st, sun, below, d.MaxDelta)
	default:
		limit := fmt.Sprintf("%d an hour", s.ratePerHour())
		if !s.fast(st.from, st.to) {
			limit += " by day"
		}
		return exceeded(Reject, reason, st.String(), limit, "the meter added %s; the limit is %s", st, limit)
	}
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
