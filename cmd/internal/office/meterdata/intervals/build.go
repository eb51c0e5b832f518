package intervals

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"time"
)

// ErrNoInterval concerns a file that has one time for each meter.
var ErrNoInterval = errors.New("the times in the file do not show the length of an interval: set --interval")

// Build assigns a time span to every value and returns the file. This needs all values,
// because they determine the interval length.
func (b *Builder) Build() (File, error) {
	s := &b.summary
	switch {
	case b.accepted > 0:
	case len(s.Errors) > 0:
		return File{Summary: *s}, fmt.Errorf("no usable value in the file: %d rows or values were rejected, the first at %w", s.Skipped, s.Errors[0])
	case len(s.Ignored) > 0:
		return File{Summary: *s}, fmt.Errorf("no energy in the file: %s: %s", s.Ignored[0].Name, s.Ignored[0].Reason)
	default:
		return File{Summary: *s}, errors.New("no value in the file")
	}
	if b.repeated > 0 {
		b.Note("%d values occur again with the same time and energy. They count once.", b.repeated)
	}
	if err := b.chooseInterval(); err != nil {
		return File{Summary: *s}, err
	}
	series, err := b.buildSeries()
	if err != nil {
		return File{Summary: *s}, err
	}
	if len(series) == 0 {
		return File{Summary: *s}, fmt.Errorf("no usable value in the file: %w", s.Errors[0])
	}
	b.chooseDay(series)
	slices.SortStableFunc(s.Errors, func(a, b LineError) int { return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line)) })
	slices.SortFunc(s.Meters, func(a, b MeterSummary) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(series, func(a, b Series) int { return cmp.Compare(a.ID, b.ID) })
	return File{Series: series, Summary: *s}, nil
}

// chooseInterval sets the interval length of values that have none of their own: the
// length from the options, or the most frequent distance between two times.
func (b *Builder) chooseInterval() error {
	if b.options.Interval == 0 {
		step := mostFrequentStep(b.meters)
		haveLengths := slices.ContainsFunc(b.meters, func(m *MeterBuilder) bool { return len(m.values) > 0 && m.values[0].length > 0 })
		if !haveLengths && (step < MinInterval || step > MaxInterval) {
			return ErrNoInterval
		}
		b.options.Interval = step
	}
	b.summary.Interval = b.options.Interval
	return nil
}

// chooseDay selects the last complete day of the file, or its first day if none is complete,
// and adds up the energy of each meter on it.
func (b *Builder) chooseDay(series []Series) {
	s := &b.summary
	s.Zone = cmp.Or(s.Zone, b.options.TZ, time.UTC)
	midnight := func(ms int64, days int) time.Time {
		year, month, day := time.UnixMilli(ms).In(s.Zone).Date()
		return time.Date(year, month, day+days, 0, 0, 0, 0, s.Zone)
	}
	start := midnight(s.To, -1)
	if start.UnixMilli() < s.From {
		start = midnight(s.From, 0)
	}
	s.Day = Day{Date: start.Format(time.DateOnly), From: start.UnixMilli(), To: midnight(start.UnixMilli(), 1).UnixMilli()}
	if s.Interval > 25*time.Hour { // Files of bills have no days: compare the last interval.
		s.Day.From, s.Day.To = s.To, s.To
		for _, one := range series {
			s.Day.From = min(s.Day.From, one.spans[len(one.spans)-1].start)
		}
		s.Day.Date = time.UnixMilli(s.Day.From).In(s.Zone).Format(time.DateOnly) + "/" + time.UnixMilli(s.To).In(s.Zone).Format(time.DateOnly)
	}
	for i, one := range series {
		s.Meters[i].DayKWh = FormatExact(one.KWhBetween(s.Day.From, s.Day.To))
	}
}

// buildSeries returns the series of all meters that have a usable value.
func (b *Builder) buildSeries() ([]Series, error) {
	var all []Series
	for _, meter := range b.meters {
		series := meter.series
		spans, err := placeValues(meter, b.options, func(v parsedValue, reason error) error {
			return b.SkipEnergy(int(v.line), series.Name, v.number.WithUnit(series.isPower()), reason)
		})
		meter.values, meter.starts = nil, nil // The spans have them now.
		if err != nil {
			return nil, err
		}
		if len(spans) == 0 {
			continue
		}
		series.spans = spans
		if err := b.summarize(series); err != nil {
			return nil, err
		}
		all = append(all, series)
	}
	return all, nil
}

// summarize adds one meter to the summary.
func (b *Builder) summarize(series Series) error {
	points, err := series.Points(b.options.Decimals)
	if err != nil {
		return err
	}
	s, last := &b.summary, points[len(points)-1]
	if len(s.Meters) == 0 || points[0].MeasuredAt < s.From {
		s.From = points[0].MeasuredAt
	}
	s.To = max(s.To, last.MeasuredAt)
	s.Rows += len(points) - 1
	m := MeterSummary{
		ID: series.ID, Name: series.Name, Direction: series.Direction, Unit: series.unit, Kind: series.kind, Rows: len(points) - 1,
		From: points[0].MeasuredAt, To: last.MeasuredAt, Total: last.Register, KWh: FormatExact(series.KWh()),
	}
	for i := 1; i < len(points); i++ {
		before, p := points[i-1], points[i]
		m.PeakW = max(m.PeakW, averageW(p.MeasuredAt-p.IntervalStart, p.Register-before.Register, b.options.Decimals))
		if p.Quality != "" {
			if m.Qualities == nil {
				m.Qualities = map[string]int{}
			}
			m.Qualities[p.Quality]++
		}
		if p.IntervalStart > before.MeasuredAt {
			m.Missing += time.Duration(p.IntervalStart-before.MeasuredAt) * time.Millisecond
			m.GapCount++
			if len(m.Gaps) < MaxGaps {
				m.Gaps = append(m.Gaps, Gap{From: before.MeasuredAt, To: p.IntervalStart})
			}
		}
	}
	s.Meters = append(s.Meters, m)
	return nil
}

// averageW returns the average power of a register's increase over ms milliseconds, in W,
// rounded up. A result above 64 bits becomes the largest uint64.
func averageW(ms int64, increase uint64, decimals int) uint64 {
	// A kWh is 36 x 10^8 W x ms; a unit of the register is 10^-decimals kWh.
	perUnit, divisor := uint64(36), uint64(ms)
	for range max(0, 8-decimals) {
		perUnit *= 10
	}
	for range max(0, decimals-8) {
		divisor *= 10
	}
	high, low := bits.Mul64(increase, perUnit)
	if high >= divisor {
		return math.MaxUint64
	}
	power, rest := bits.Div64(high, low, divisor)
	if rest > 0 && power < math.MaxUint64 {
		power++
	}
	return power
}
