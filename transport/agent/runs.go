package agent

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// describe computes how a reading continues the runs of its meter. Runs include
// rejected readings: a third repetition is one even if the second was rejected.
func (s *evaluation) describe() pastReading {
	p := pastReading{Register: s.Register, total: s.total, cause: s.cause, stated: s.stated, doubtful: s.doubtful, assumed: s.jump > 0}
	last, from := s.meterHistory.before(s.MeasuredAt), s.earlier
	if last != nil && (from == nil || last.MeasuredAt > from.MeasuredAt) {
		from = last
	}
	if from == nil {
		return p
	}
	p.interval = s.MeasuredAt - from.MeasuredAt
	p.added = s.counted - min(s.counted, from.counted())
	if p.added >= from.refunded { // otherwise the register has fallen back
		p.added -= from.refunded
	}
	if last == nil {
		last = &pastReading{}
	}
	if run := s.limits.StaleRun; run != nil {
		switch {
		case !run.counts(s.limits.Site, from.MeasuredAt, s.MeasuredAt):
			p.still = last.still
		case p.added <= uint64(run.MaxDelta) && s.counted >= from.counted():
			p.still = last.still + 1
		}
	}
	if s.limits.RepeatedDeltas != nil {
		s.repeat(&p, from)
	}
	return p
}

// repeat continues a run of equal increases. A stuck meter repeats itself at night too, so the
// registers count as they are, even doubtful ones.
func (s *evaluation) repeat(p, from *pastReading) {
	last := s.previous(s.MeasuredAt)
	if last == nil || last.MeasuredAt < from.MeasuredAt {
		last = from
	}
	if s.Value <= last.Value {
		return
	}
	added := s.Value - last.Value
	p.same, p.least, p.most, p.spacing = 1, added, added, s.MeasuredAt-last.MeasuredAt
	least, most := min(added, last.least), max(added, last.most)
	if last.same > 0 && last.spacing == p.spacing && most-least <= uint64(s.limits.RepeatedDeltas.Tolerance) {
		p.same, p.least, p.most = last.same+1, least, most
	}
}

// counts reports whether a register must move between two moments.
func (r StaleRun) counts(site *Site, from, to int64) bool {
	switch {
	case r.Between != nil:
		return r.Between.covers(from, to)
	case r.SunAbove != nil:
		return site.lowest(from, to) > hundredths(*r.SunAbove)
	}
	return true
}

func (r StaleRun) when() string {
	switch {
	case r.Between != nil:
		return " from " + r.Between.String()
	case r.SunAbove != nil:
		return " with the sun above " + degrees(hundredths(*r.SunAbove))
	}
	return ""
}

// standstill rejects a reading that continues a standstill. Readings outside the
// configured hours neither continue nor end one.
func (s *evaluation) standstill() *Verdict {
	run := s.limits.StaleRun
	if run == nil {
		return nil
	}
	p, last := s.describe(), s.meterHistory.before(s.MeasuredAt)
	if int(p.still) >= run.Readings && (last == nil || p.still != last.still) {
		return exceeded(cmp.Or(run.Vote, Reject), Stale, fmt.Sprintf("%d readings", p.still), fmt.Sprintf("%d readings", run.Readings),
			"the register has not moved for %d readings%s; the rule allows fewer than %d", p.still, run.when(), run.Readings)
	}
	return nil
}

func (s *evaluation) repeats() *Verdict {
	run := s.limits.RepeatedDeltas
	if run == nil {
		return nil
	}
	p := s.describe()
	if int(p.same) < run.Readings {
		return nil
	}
	value := fmt.Sprintf("%d readings of %d to %d in %s each", p.same, p.least, p.most, phrase.Duration(p.spacing))
	return exceeded(cmp.Or(run.Vote, Reject), Repeated, value, fmt.Sprintf("%d readings", run.Readings), "the meter repeated itself: %s; the rule allows fewer than %d", value, run.Readings)
}

// held rejects readings that would credit the time of a rejected run, until the
// committee's base is behind that run.
func (s *evaluation) held() *Verdict {
	at := s.heldSince
	if at == 0 || s.MeasuredAt < at || s.Base != nil && s.Base.MeasuredAt >= at {
		return nil
	}
	return exceeded(Reject, Held, moment(s.earlier.MeasuredAt), moment(at),
		"the meter is held since it repeated itself at %s; rebase it if its register is correct", moment(at))
}

// outlier compares the rate with the meter's recent rates.
//
// A high rate is measured since the last plausible register: otherwise a rejected
// quantity would enter with the next reading. A low rate is measured since the
// previous reading: otherwise the time of rejected readings would make all later
// rates too low.
func (s *evaluation) outlier() *Verdict {
	limit := s.limits.Outlier
	if limit == nil {
		return nil
	}
	rates := s.meterHistory.rates(s.MeasuredAt, limit.Steps)
	if len(rates) < limit.least() {
		return nil
	}
	middle, spread := middleOf(rates)
	allowed := max(uint64(limit.MarginPerHour), times(spread, limit.Deviations))
	rate, p := perHour(s.delta, s.elapsed), s.describe()
	switch last := perHour(p.added, p.interval); {
	case rate > middle && rate-middle > allowed:
	case limit.Low && last < middle && middle-last > allowed:
		rate = last
	default:
		return nil
	}
	return exceeded(cmp.Or(limit.Vote, Reject), OutlierRate, fmt.Sprintf("%d an hour", rate), fmt.Sprintf("%d ± %d an hour", middle, allowed),
		"%d an hour differs by more than %d from %d, the median of the last %d readings (MAD %d)", rate, allowed, middle, len(rates), spread)
}

// middleOf returns the median and the MAD. Each is the lower one of an even number.
func middleOf(numbers []uint64) (median, spread uint64) {
	median = lowerMedian(numbers, cmp.Compare[uint64])
	distances := make([]uint64, len(numbers))
	for i, n := range numbers {
		distances[i] = distance(n, median)
	}
	return median, lowerMedian(distances, cmp.Compare[uint64])
}

func lowerMedian[T any](all []T, compare func(a, b T) int) T {
	sorted := slices.SortedFunc(slices.Values(all), compare)
	return sorted[(len(sorted)-1)/2]
}

func distance(a, b uint64) uint64 { return max(a, b) - min(a, b) }

// times multiplies, rounds down, and caps the result at the greatest uint64.
func times(n uint64, factor float64) uint64 {
	product := float64(n) * factor
	if product >= math.MaxUint64 {
		return math.MaxUint64
	}
	return uint64(product)
}
