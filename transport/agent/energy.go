package agent

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"math/bits"
	"slices"
)

// recent is the number of earlier registers with which the physical limits compare a reading,
// and of movements from which its meter's usual rate is taken.
const recent = 6

// energy is the result of the physical limits for one reading: how much of its register counts.
type energy struct {
	total    uint64   // the meter's excluded total with this reading
	cause    string   // reason code of the limit that caused the newest exclusion
	jump     uint64   // units that this reading adds to the total
	stated   bool     // the vote must state the total, since the committee's may be another one
	doubtful bool     // the register may be false; the next reading shows whether it stays
	exceeded *Verdict // the limit that rejects the reading, or nil
}

// plausible yields the registers before the reading that the physical limits found plausible,
// newest first. The committee's base is the last one.
func (s *evaluation) plausible() iter.Seq[*pastReading] {
	return func(yield func(*pastReading) bool) {
		from := int64(math.MinInt64)
		if s.base != nil {
			from = s.base.MeasuredAt
		}
		i, _ := s.find(s.MeasuredAt)
		for i--; i >= 0 && s.readings[i].MeasuredAt > from; i-- {
			if p := &s.readings[i]; !p.doubtful && !yield(p) {
				return
			}
		}
		if old := s.lastDropped; old != nil && old.MeasuredAt > from && old.MeasuredAt < s.MeasuredAt && !yield(old) {
			return
		}
		if s.base != nil {
			yield(s.base)
		}
	}
}

// doubt returns the previous reading if it is doubtful.
func (s *evaluation) doubt() *pastReading {
	last := s.previous(s.MeasuredAt)
	if last == nil || !last.doubtful || s.base != nil && s.base.MeasuredAt >= last.MeasuredAt {
		return nil
	}
	return last
}

// measure applies the physical limits.
//
// A jump is rejected at first. If the next register has fallen back, nothing else happens. If it
// has not, the reading is accepted and the jump is excluded.
func (s *evaluation) measure() energy {
	var last *pastReading
	for last = range s.plausible() {
		break
	}
	if last == nil {
		return energy{}
	}
	var e energy
	switch doubt := s.doubt(); {
	case s.Value < last.Value:
		e = s.fallen(last, doubt)
	case s.limits.Exclude != "":
		e = energy{total: last.total + s.Value - last.Value, cause: s.limits.Exclude, jump: s.Value - last.Value}
	case doubt != nil && doubt.cause != "" && s.Value >= doubt.Value && s.unusual(doubt) && !s.cleared(last, doubt):
		e = s.confirm(last, doubt)
	default:
		e = s.grown(last)
	}
	if e.stated = !e.doubtful && s.unlikeCommittee(e.total); e.stated {
		e.cause = cmp.Or(e.cause, causeRate) // that of units which others excluded is unknown
	}
	return e
}

// grown compares a register with earlier ones that are not above it. The excluded total stays
// that of the given one.
func (s *evaluation) grown(since *pastReading) energy {
	e := energy{total: since.total, cause: since.cause}
	steps := uint64(0)
	for p := range s.plausible() {
		counted := s.Value - min(s.Value, since.total)
		if p.counted() > counted {
			continue
		}
		if steps++; steps > recent {
			break
		}
		if e.exceeded = s.exceeds(&p.Register, p.growth(counted), steps); e.exceeded != nil {
			e.cause, e.doubtful = exclusionCauses[e.exceeded.Reason], true
			break
		}
	}
	return e
}

// unusual reports whether a jump can be excluded. If the meter counted in an earlier night, or if
// nothing is known about one, the night of the policy is probably that of another place or time
// zone. Then the limit only rejects.
func (s *evaluation) unusual(doubt *pastReading) bool {
	if doubt.cause != causeNight && doubt.cause != causeDark {
		return true
	}
	quiet := false
	for i := 0; s.readings[i].MeasuredAt < doubt.MeasuredAt; i++ {
		p, next := &s.readings[i], &s.readings[i+1]
		if p.doubtful && p.cause == doubt.cause && !next.doubtful && !next.assumed && next.Value >= p.Value {
			return false // it counted in the morning
		}
		quiet = quiet || !p.doubtful && p.interval > 0 && s.atNight(p.MeasuredAt-p.interval, p.MeasuredAt)
	}
	return quiet
}

// cleared reports whether a register that rose too fast is plausible now, since the admins have raised the
// meter's capacity or corrected its start.
func (s *evaluation) cleared(last, doubt *pastReading) bool {
	then := *s
	then.Register = doubt.Register
	return doubt.cause == causeRate && doubt.Value >= last.Value && then.grown(last).exceeded == nil
}

// atNight reports whether a limit for the night applies to a period.
func (s *evaluation) atNight(from, to int64) bool {
	n, d := s.limits.Night, s.limits.Dark
	return n != nil && n.hours().covers(from, to) || d != nil && s.limits.Site.highest(from, to) < hundredths(d.SunBelow)
}

// confirm excludes a jump that the previous reading showed and that this one confirms. The time
// of the jump counts at the meter's usual rate.
func (s *evaluation) confirm(last, doubt *pastReading) energy {
	usual, growth := s.usual(), s.Value-last.Value
	until := min(doubt.Value-min(doubt.Value, last.Value), usual.in(doubt.MeasuredAt-last.MeasuredAt), s.most(last.MeasuredAt, doubt.MeasuredAt))
	after := s.Value - doubt.Value
	if s.exceeds(&doubt.Register, after, 1) != nil {
		after = min(after, usual.in(s.MeasuredAt-doubt.MeasuredAt), s.most(doubt.MeasuredAt, s.MeasuredAt))
	}
	credited := until + after
	if doubt.cause == causeRate || doubt.cause == causeStep {
		// The register may have fallen back, and have passed that of the jump since.
		credited = max(credited, min(growth, usual.in(s.MeasuredAt-last.MeasuredAt), s.most(last.MeasuredAt, s.MeasuredAt)))
	}
	return energy{total: last.total + growth - credited, cause: doubt.cause, jump: growth - credited}
}

// fallen decides about a register below that of the last plausible reading.
func (s *evaluation) fallen(last, doubt *pastReading) energy {
	var above, from *pastReading // the oldest register above this one, and the one before it
	accepted := false            // the agent accepted a register above this one
	for p := range s.plausible() {
		if p.Value <= s.Value {
			from = p
			break
		}
		accepted = accepted || p.vote == Accept
		above = p
	}
	again := doubt != nil && doubt.cause == "" && s.Value >= doubt.Value
	if s.base != nil && last.Value-s.Value <= s.base.refunded {
		accepted = false // the higher registers have the refunded units
	}
	switch {
	case from != nil && from.total < last.total:
		return s.returned(last, from.total, above.MeasuredAt-from.MeasuredAt)
	case from == nil && last.total > 0 && s.Value >= last.counted():
		// The jump is part of the base, so it is unknown how long its time was.
		return s.returned(last, 0, s.MeasuredAt-last.MeasuredAt)
	case s.limits.AllowDecrease:
		return energy{total: last.totalAt(s.Value), cause: last.cause}
	case from == nil && s.base == nil && (!accepted || again):
		return energy{} // the first register was false
	case from != nil && (!accepted || again):
		return s.grown(from)
	}
	return energy{total: last.totalAt(s.Value), doubtful: true, exceeded: exceeded(Reject, Decrease, decimal(s.Value), decimal(last.Value),
		"register %d is below the earlier register of %d", s.Value, last.Value)}
}

// returned decides about a register that fell after a jump was excluded. If it is back where it
// would be without the jump, the total is the given one, from before the jump. Otherwise the total
// falls by as much as the register. So does that of the committee.
func (s *evaluation) returned(last *pastReading, before uint64, jumpMs int64) energy {
	e := energy{total: last.totalAt(s.Value), cause: last.cause}
	counted := s.Value - min(s.Value, before)
	if counted < last.counted() || last.Value-s.Value < (last.total-before)/2 {
		return e
	}
	// The usual rate may have been too low for the time of the jump, so that time counts again.
	if !aboveRate(counted-last.counted(), s.ratePerHour(), s.MeasuredAt-last.MeasuredAt+jumpMs+s.Facts.SkewMs) {
		e.total = before
	}
	return e
}

// unlikeCommittee reports whether the committee could close the reading with another total than
// this one if the vote states none.
func (s *evaluation) unlikeCommittee(total uint64) bool {
	own := uint64(0)
	if s.base != nil {
		own = s.base.totalAt(s.Value)
	}
	if total != own {
		return true
	}
	for p := range s.plausible() {
		if p.stated {
			return true
		}
	}
	return false
}

// movement is the growth of a register between two readings.
type movement struct {
	added    uint64
	interval int64 // ms
}

// in returns the growth in a time at the same rate.
func (m movement) in(ms int64) uint64 { return share(m.added, ms, m.interval) }

// usual returns the median of the meter's last movements, or none for a new meter.
func (s *evaluation) usual() movement {
	if len(s.moved) == 0 {
		return movement{interval: 1}
	}
	return lowerMedian(s.moved, movement.compare)
}

// compare orders movements by their rates.
func (m movement) compare(other movement) int {
	leftHigh, leftLow := bits.Mul64(m.added, uint64(other.interval))
	rightHigh, rightLow := bits.Mul64(other.added, uint64(m.interval))
	return cmp.Or(cmp.Compare(leftHigh, rightHigh), cmp.Compare(leftLow, rightLow))
}

// describeJump explains an excluded jump.
func (e energy) describeJump() string {
	if slices.Contains(Findings(), e.cause) {
		return fmt.Sprintf("the rule excludes the meter (%s); %d new units do not count, %d in all", e.cause, e.jump, e.total)
	}
	return fmt.Sprintf("the register keeps a jump that exceeded a limit (%s); %d units of it do not count, %d in all", e.cause, e.jump, e.total)
}
