package intervals

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"slices"
	"time"
)

// Point is the register of one meter at one time.
type Point struct {
	Meter      string
	MeasuredAt int64  // unix ms: the end of an interval, or the start of the first one for the baseline
	Register   uint64 // in the requested unit
	// IntervalStart is the start of the interval that ends at this point. If it is later
	// than the previous point, there is a gap between the two.
	IntervalStart int64
	// Quality is the value's quality mark as a [QualityWord]; empty if the file has none.
	Quality string
}

// Direction is the direction in which energy flows, seen from the customer.
type Direction string

// The directions. It is empty if the file does not specify one.
const (
	Import Direction = "import" // from the grid
	Export Direction = "export" // into the grid
	Net    Direction = "net"    // import minus export
)

// File holds the exact interval values of all meters in a file, sorted by meter id.
type File struct {
	Series  []Series
	Summary Summary
	Meters  []string // see [Options]
}

// Series holds the interval values of one meter in time order; it has at least one.
type Series struct {
	ID, Name string
	// FormerID is the ID that releases up to v1.1.1 may have derived, or "".
	FormerID  string
	Direction Direction
	register  *Decimal // the first reading, if the file has those of a register
	unit      Unit
	kind      Kind
	qualities Qualities
	spans     []span
}

func (s Series) isPower() bool { return s.kind == AveragePower }

// Points returns the registers of all meters, sorted by time and then by meter.
func (f File) Points(decimals int) ([]Point, error) {
	points := make([]Point, 0, f.Summary.Rows+len(f.Series))
	for _, s := range f.Series {
		own, err := s.Points(decimals)
		if err != nil {
			return nil, err
		}
		points = append(points, own...)
	}
	slices.SortStableFunc(points, func(a, b Point) int {
		return cmp.Or(cmp.Compare(a.MeasuredAt, b.MeasuredAt), cmp.Compare(a.Meter, b.Meter))
	})
	return points, nil
}

// Points returns the registers of a meter that counts in units of 10^-decimals kWh: the
// baseline of 0, then the exact sum after each interval, rounded down.
func (s Series) Points(decimals int) ([]Point, error) { return s.points(decimals, Decimal{}) }

// Readings returns the points of a file with readings of a register: the readings themselves.
// ok is false for other files.
func (s Series) Readings(decimals int) (points []Point, ok bool, err error) {
	if s.register == nil {
		return nil, false, nil
	}
	points, err = s.points(decimals, *s.register)
	return points, true, err
}

// points returns the sums from a first value on.
func (s Series) points(decimals int, from Decimal) ([]Point, error) {
	if decimals < -MaxDecimals || decimals > 2*MaxDecimals {
		return nil, fmt.Errorf("register unit of 10^%d kWh: want 10^-%d to 10^%d", -decimals, 2*MaxDecimals, MaxDecimals)
	}
	sum := newRegister(s.isPower(), decimals)
	first := s.spans[0]
	points := make([]Point, 1, len(s.spans)+1)
	begin, err := sum.add(from, first.length)
	if err != nil {
		return nil, fmt.Errorf("meter %q: %w", s.Name, err)
	}
	points[0] = Point{Meter: s.ID, MeasuredAt: first.start, Register: begin, IntervalStart: first.start, Quality: s.qualities.Words[first.quality]}
	for _, span := range s.spans {
		total, err := sum.add(span.number, span.length)
		if err != nil {
			return nil, fmt.Errorf("meter %q: %w", s.Name, err)
		}
		points = append(points, Point{
			Meter: s.ID, MeasuredAt: span.end, Register: total, IntervalStart: span.start, Quality: s.qualities.Words[span.quality],
		})
	}
	return points, nil
}

// ShiftTime moves all values by the same number of milliseconds.
func (f *File) ShiftTime(ms int64) {
	for _, series := range f.Series {
		for i := range series.spans {
			series.spans[i].start += ms
			series.spans[i].end += ms
		}
	}
	f.Summary.From += ms
	f.Summary.To += ms
	f.Summary.Day.From += ms
	f.Summary.Day.To += ms
	f.Summary.Day.Date = time.UnixMilli(f.Summary.Day.From).In(f.Summary.Zone).Format(time.DateOnly)
	for i := range f.Summary.Meters {
		m := &f.Summary.Meters[i]
		m.From += ms
		m.To += ms
		for j := range m.Gaps {
			m.Gaps[j].From += ms
			m.Gaps[j].To += ms
		}
	}
}

// Shortest returns the length of the shortest interval, in ms.
func (s Series) Shortest() int64 {
	return slices.MinFunc(s.spans, func(a, b span) int { return cmp.Compare(a.length, b.length) }).length
}

// KWh returns the exact sum of all values.
func (s Series) KWh() *big.Rat { return s.KWhBetween(math.MinInt64, math.MaxInt64) }

// KWhBetween returns the exact sum of the values whose intervals start within a time.
func (s Series) KWhBetween(from, to int64) *big.Rat {
	sum := newRegister(s.isPower(), 0)
	for _, span := range s.spans {
		if span.start >= from && span.start < to {
			sum.count(span.number, span.length)
		}
	}
	return new(big.Rat).SetFrac(&sum.sum, &sum.denominator)
}
