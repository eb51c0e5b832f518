package agent

import (
	"cmp"
	"slices"
	"time"
)

// profileMs is how far the checks of nights and references look back: one day, the same hours of the
// day before, and a margin.
const profileMs = 2*dayMs + 3*hourMs

// profile holds a meter's first register of each quarter of an hour, whatever the vote on it was.
// Its size does not depend on how often the meter sends.
type profile []Register

func (r *Rule) needsProfile() bool { return r.hasNight() || r.Reference != nil }

// profileStart returns the time from which the steps to a sample and to all later ones need the profile.
// A reference also needs all since the register reached the base, as far as the committee could credit it.
func (s *evaluation) profileStart(oldest int) int64 {
	length, at := int64(profileMs), s.samples[oldest].MeasuredAt
	if ref := s.limits.Reference; ref != nil {
		behind := at - s.samples[max(0, s.firstAfterBase()-1)].since
		length = max(length, time.Duration(ref.Over).Milliseconds(), min(behind, cmp.Or(s.Facts.MaxGapMs, behind)))
	}
	return at - length
}

// with adds a register, unless its quarter of an hour has an earlier one.
func (p profile) with(r Register) profile {
	start := r.MeasuredAt / quarterMs * quarterMs
	i := p.after(start - 1)
	if i == len(p) || p[i].MeasuredAt >= start+quarterMs {
		return slices.Insert(withRoom(p), i, r)
	}
	if r.MeasuredAt <= p[i].MeasuredAt {
		p[i] = r
	}
	return p
}

// after returns the index of the first register that was measured after a moment.
func (p profile) after(at int64) int {
	i, _ := slices.BinarySearchFunc(p, at+1, byTime)
	return i
}

// from returns the profile from the last register up to a moment on.
func (p profile) from(at int64) profile { return p[max(0, p.after(at)-1):] }

// between returns the registers that were measured from one moment to another.
func (p profile) between(from, to int64) profile {
	p = p[:p.after(to)]
	return p[p.after(from-1):]
}

// reaches reports whether the profile goes back to a moment.
func (p profile) reaches(at int64) bool { return len(p) > 0 && p[0].MeasuredAt <= at }

// growth returns the units that the meter is known to have added between two moments.
func (p profile) growth(from, to int64) uint64 {
	if !p.reaches(from) {
		return 0
	}
	return minus(p[p.after(to)-1].Value, p[p.after(from)-1].Value)
}

// rose reports whether the register rose between two moments, or in a gap of the profile around them
// that is too short for a night.
func (p profile) rose(from, to int64) bool {
	const longestGap = 6 * hourMs
	next := p.after(from)
	if next > 0 && next < len(p) && p[next].MeasuredAt-p[next-1].MeasuredAt <= longestGap {
		to = max(to, p[next].MeasuredAt)
	}
	return p.growth(from, to) > 0
}

// stood reports whether the register is known to have stood still between two moments.
func (p profile) stood(from, to int64) bool {
	end := p.after(to - 1)
	return p.reaches(from) && end < len(p) && p[end].Value == p[p.after(from)-1].Value
}

// risesHourly reports whether the register rose in each hour between two moments, as far as the profile shows.
func (p profile) risesHourly(from, to int64) bool {
	for start := from; start < to; start += hourMs {
		if p.stood(start, start+hourMs) {
			return false
		}
	}
	return p.reaches(from)
}

// before returns the profile without the registers from a moment on. A step is assessed with the same
// profile, whether later readings are recorded or not.
func (p profile) before(at int64) profile { return p[:p.after(at-1)] }
