package agent

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// outlier compares the rate with the meter's recent rates.
//
// A high rate is measured since the last plausible register: otherwise a rejected
// quantity would enter with the next reading. A low rate is measured since the
// previous reading: otherwise the time of rejected readings would make all later
// rates too low.
func (s *evaluation) outlier() *Verdict {
	limit := s.limits.Outlier
	if limit == nil || s.walk.open {
		return nil
	}
	rates := s.before.rates(limit.Steps)
	if len(rates) < limit.least() {
		return nil
	}
	middle, spread := middleOf(rates)
	allowed := max(uint64(limit.MarginPerHour), times(spread, limit.Deviations))
	rate := s.walk.last.rateSince(s.earlier)
	switch last := s.walk.last.rateSince(cmp.Or(s.walk.last.previous, s.earlier)); {
	case rate > middle && rate-middle > allowed:
	case limit.Low && last < middle && middle-last > allowed:
		rate = last
	default:
		return nil
	}
	return exceeded(cmp.Or(limit.Vote, Reject), OutlierRate, fmt.Sprintf("%d an hour", rate), fmt.Sprintf("%d ± %d an hour", middle, allowed),
		"%d an hour differs by more than %d from %d, the median of the last %d readings (MAD %d)", rate, allowed, middle, len(rates), spread)
}

// rates returns the hourly rates of the newest samples. They include rejected readings: otherwise a
// meter whose use changes for good would never be plausible again.
func (all samples) rates(most int) []uint64 {
	rates := make([]uint64, 0, most)
	var next *sample
	for i := len(all) - 1; i >= 0 && len(rates) < most; i-- {
		p := &all[i]
		if p.doubtful {
			continue
		}
		if next != nil {
			rates = append(rates, perHour(minus(next.counted(), p.counted()), next.MeasuredAt-p.MeasuredAt))
		}
		next = p
	}
	return rates
}

// middleOf returns the median and the MAD. Each is the lower one of an even number.
func middleOf(numbers []uint64) (median, spread uint64) {
	median = lowerMedian(numbers)
	distances := make([]uint64, len(numbers))
	for i, n := range numbers {
		distances[i] = distance(n, median)
	}
	return median, lowerMedian(distances)
}

func lowerMedian(all []uint64) uint64 {
	sorted := slices.Sorted(slices.Values(all))
	return sorted[(len(sorted)-1)/2]
}

// times multiplies, rounds down, and caps the result at the greatest uint64.
func times(n uint64, factor float64) uint64 {
	product := float64(n) * factor
	if product >= math.MaxUint64 {
		return math.MaxUint64
	}
	return uint64(product)
}
