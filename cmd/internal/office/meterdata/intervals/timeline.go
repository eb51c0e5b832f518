package intervals

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"
)

// span is an interval value with its final place in time.
type span struct {
	start, end int64 // unix ms
	// length is the time that the value stands for, in ms. It is more than end-start if
	// part of the interval was already covered.
	length  int64
	number  Decimal
	quality uint16 // index in Series.qualities
}

var (
	errTooClose = errors.New("values are less than a millisecond apart")
	errOverlap  = errors.New("the interval overlaps the previous one")
)

// placeValues returns the spans of a meter's values in time order. It passes values that do
// not fit to skip.
func placeValues(m *MeterBuilder, o Options, skip func(parsedValue, error) error) ([]span, error) {
	slices.SortStableFunc(m.values, func(a, b parsedValue) int { return cmp.Compare(a.start, b.start) })
	sum := newRegister(m.series.isPower(), o.Decimals)
	spans := make([]span, 0, len(m.values))
	for first := 0; first < len(m.values); {
		next := first + 1
		for next < len(m.values) && m.values[next].start == m.values[first].start {
			next++
		}
		var err error
		if spans, err = placeGroup(spans, m.values[first:next], sum, o.Interval.Milliseconds(), skip); err != nil {
			return nil, err
		}
		first = next
	}
	return spans, nil
}

// placeGroup appends the spans of values that have the same start; most groups have one
// value. The values share their interval in equal parts. If the previous span reaches into
// the interval, because values are closer together than usualLength, they share the rest.
//
// A value with a length of its own is not shortened in this way: it is rejected if it
// overlaps the previous span, unless it continues the previous value.
func placeGroup(spans []span, group []parsedValue, sum *register, usualLength int64, skip func(parsedValue, error) error) ([]span, error) {
	last := int64(math.MinInt64)
	if len(spans) > 0 {
		last = spans[len(spans)-1].end
	}
	length := cmp.Or(group[0].length, usualLength)
	begin, end := max(group[0].start, last), group[0].start+length
	for i, v := range group {
		from, to := begin+(end-begin)*int64(i)/int64(len(group)), begin+(end-begin)*int64(i+1)/int64(len(group))
		var err error
		switch {
		case v.length > 0 && v.start < last && !v.continues:
			err = errOverlap
		case to <= max(last, from):
			err = errTooClose
		default:
			_, err = sum.add(v.number, length)
		}
		if err != nil {
			if err := skip(v, err); err != nil {
				return nil, err
			}
			continue
		}
		spans = append(spans, span{start: max(from, last), end: to, length: length, number: v.number, quality: v.quality})
		last = to
	}
	return spans, nil
}

// mostFrequentStep returns the most frequent distance between two successive times of a
// meter, or 0.
func mostFrequentStep(meters []*MeterBuilder) time.Duration {
	steps := Steps{}
	for _, meter := range meters {
		starts := make([]int64, 0, len(meter.values))
		for _, v := range meter.values {
			starts = append(starts, v.start)
		}
		slices.Sort(starts)
		for i := 1; i < len(starts); i++ {
			steps.Add(starts[i] - starts[i-1])
		}
	}
	return time.Duration(steps.MostFrequent()) * time.Millisecond
}

// Steps counts the distances between successive times, in ms.
type Steps map[int64]int

// Add counts a distance, unless both times are the same.
func (s Steps) Add(ms int64) {
	if ms > 0 {
		s[ms]++
	}
}

// MostFrequent returns the most frequent distance, the shorter one of two equally frequent ones,
// or 0 if there is none.
func (s Steps) MostFrequent() (best int64) {
	for step, count := range s {
		if count > s[best] || count == s[best] && step < best {
			best = step
		}
	}
	return best
}

// CalendarStep is a number of days or months between two local times, which differs in hours.
type CalendarStep struct{ Months, Days int }

// CalendarStepOf returns the calendar step of intervals of a day or more, given their length in ms.
func CalendarStepOf(ms int64) (c CalendarStep, ok bool) {
	step := time.Duration(ms) * time.Millisecond
	days := int((step + 12*time.Hour) / (24 * time.Hour))
	switch {
	case step < 23*time.Hour:
		return c, false
	case days >= 28 && days <= 31:
		return CalendarStep{Months: 1}, true
	}
	return CalendarStep{Days: days}, true
}

// Add returns the instant that is one step later or earlier.
func (c CalendarStep) Add(ms int64, zone *time.Location, direction int) int64 {
	return time.UnixMilli(ms).In(cmp.Or(zone, time.UTC)).AddDate(0, direction*c.Months, direction*c.Days).UnixMilli()
}
