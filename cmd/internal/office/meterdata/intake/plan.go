package intake

import (
	"fmt"
	"iter"
	"math"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Bounds are the earliest and the latest time of a reading, in unix ms.
type Bounds struct {
	Oldest, Latest int64
	// Every is the time that one reading may cover, in ms. Values that are closer together
	// share a reading. Zero means a reading for each value.
	Every int64
	// Series is nil unless the market has a price series.
	Series *api.SeriesSummary
}

// TimeSetsPrice reports whether a price series has begun. Energy must then stay at its own time.
func (b Bounds) TimeSetsPrice() bool { return b.Series.Governs(b.Latest) }

// margin keeps a reading from becoming too old between signing and admission.
const margin = time.Minute

// BoundsOf returns the bounds of the readings that a market accepts now.
func BoundsOf(m api.Market, now time.Time) Bounds {
	return Bounds{
		Oldest: now.Add(margin).UnixMilli() - m.MaxReadingAgeMs,
		Latest: now.UnixMilli(),
		Series: m.Series,
	}
}

// Reading is a register to be sent.
type Reading struct {
	Register   uint64
	MeasuredAt int64
	Quality    string
}

// Plan lists the readings to send for one meter of a file.
type Plan struct {
	Meter string
	Name  string // as in the file
	// Mark is the newest register in the cluster; nil for a meter without a reading.
	Mark     *narrow.Mark
	Readings []Reading
	// Covered counts intervals that the cluster has. TooOld and Future count those that
	// get no reading of their own.
	Covered, TooOld, Future int
	// Straddling is an interval that begins before the mark and ends after it. It is left
	// out.
	Straddling *intervals.Gap
	// Skipped is the time between the mark and a file that begins later, if no reading will have its energy.
	Skipped *narrow.Period
	// Contradicts is the file's register at the time of the mark, if the file begins there with another value.
	Contradicts *uint64

	covered   []interval // of the file, up to the mark
	registers []uint64   // of the file, at the end of each
	// agrees means that the file arrives at the mark's register by itself.
	agrees     bool
	isRaw      bool // the file's own registers are sent, so the next one corrects each earlier difference
	isRegister bool // the file has readings of a register
	idle       idleTimes
	step       int64 // the length of the file's last interval, in ms
}

// NewPlan selects the readings to send for a meter whose register counts 10^-decimals
// kWh.
func NewPlan(s intervals.Series, meter string, decimals int, mark *narrow.Mark, within Bounds) (Plan, error) {
	p := Plan{Meter: meter, Name: s.Name, Mark: mark}
	points, err := s.Points(decimals)
	if err != nil {
		return p, err
	}
	readings, isRegister, err := s.Readings(decimals)
	if err != nil {
		return p, err
	}
	if p.isRegister = isRegister; isRegister {
		p.keepCovered(readings)
	} else {
		p.keepCovered(points)
	}
	if len(p.covered) > 0 {
		p.idle = idleTimesOf(points)
	}
	switch {
	case mark == nil && isRegister:
		points, mark = p.fromBaseline(readings, within)
		if mark != nil {
			mark.Register = points[0].Register
			p.Readings[0].Register = mark.Register
		}
	case mark == nil:
		points, mark = p.fromBaseline(points, within)
	case isRegister && continues(readings, *mark):
		points, p.isRaw = p.afterMark(readings, *mark), true
	default:
		if begin := points[0].MeasuredAt; begin > mark.MeasuredAt {
			p.Skipped = &narrow.Period{From: mark.MeasuredAt + 1, To: begin}
			p.idle = idleTimesOf(points)
		}
		if isRegister && len(p.covered) == 0 {
			p.Contradicts = contradiction(readings, *mark)
		}
		points = p.fromMark(points, *mark)
	}
	if len(points) == 0 {
		return p, nil
	}
	from := points[0].Register // counted by the file up to the mark
	covered := mark.MeasuredAt // by all readings but the last one
	begun := len(p.Readings)
	for _, point := range within.closeHoles(points, mark.MeasuredAt) {
		counted := point.Register - from
		if counted > math.MaxUint64-mark.Register {
			return p, fmt.Errorf("meter %s: its register would exceed 64 bits", meter)
		}
		switch {
		case point.MeasuredAt < within.Oldest:
			p.TooOld++
		case point.MeasuredAt > within.Latest:
			p.Future++
		default:
			if last := len(p.Readings) - 1; last >= begun && point.MeasuredAt-covered <= within.Every {
				p.Readings = p.Readings[:last] // The next reading includes its energy.
			} else if last >= begun {
				covered = p.Readings[last].MeasuredAt
			}
			p.Readings = append(p.Readings, Reading{Register: mark.Register + counted, MeasuredAt: point.MeasuredAt, Quality: point.Quality})
		}
	}
	return p, nil
}

// closeHoles returns the points after the first one, which stands for the mark. Where a price series governs the time,
// it adds one without growth at the end of each hole. Otherwise the next interval would be priced together with the hole.
func (b Bounds) closeHoles(points []intervals.Point, markAt int64) (closed []intervals.Point) {
	if !b.TimeSetsPrice() {
		return points[1:]
	}
	before := intervals.Point{MeasuredAt: markAt, Register: points[0].Register}
	for _, point := range points[1:] {
		start := point.IntervalStart
		// After a shorter hole, the cluster may refuse the reading as too close.
		isHole := start-before.MeasuredAt >= point.MeasuredAt-start
		if isHole && b.Series.Governs(point.MeasuredAt) && start >= b.Oldest && point.MeasuredAt <= b.Latest {
			closed = append(closed, intervals.Point{MeasuredAt: start, Register: before.Register})
		}
		closed, before = append(closed, point), point
	}
	return closed
}

// Steps yields each reading that has a register before it, with that register.
func (p Plan) Steps() iter.Seq2[narrow.Mark, Reading] {
	return func(yield func(narrow.Mark, Reading) bool) {
		before := p.Mark
		for _, r := range p.Readings {
			if before != nil && !yield(*before, r) {
				return
			}
			before = &narrow.Mark{Register: r.Register, MeasuredAt: r.MeasuredAt}
		}
	}
}

// keepCovered keeps the intervals that end at or before the mark.
func (p *Plan) keepCovered(points []intervals.Point) {
	for i, point := range points[1:] {
		p.step = point.MeasuredAt - point.IntervalStart
		if p.Mark != nil && point.MeasuredAt <= p.Mark.MeasuredAt {
			p.covered = append(p.covered, interval{period{point.IntervalStart, point.MeasuredAt}, point.Register - points[i].Register})
			p.registers = append(p.registers, point.Register)
			p.agrees = point.MeasuredAt == p.Mark.MeasuredAt && point.Register == p.Mark.Register
		}
	}
}

// fromBaseline makes the first point within the bounds the baseline, and returns the
// points from there on.
func (p *Plan) fromBaseline(points []intervals.Point, within Bounds) ([]intervals.Point, *narrow.Mark) {
	for p.TooOld < len(points) && points[p.TooOld].MeasuredAt < within.Oldest {
		p.TooOld++
	}
	points = points[p.TooOld:]
	if p.TooOld > 0 && len(points) == 0 {
		p.TooOld-- // the baseline is no interval
		return nil, nil
	}
	first := points[0]
	if first.MeasuredAt > within.Latest {
		p.Future = len(points) - 1
		return nil, nil
	}
	p.Readings = append(p.Readings, Reading{MeasuredAt: first.MeasuredAt, Quality: first.Quality})
	return points, &narrow.Mark{MeasuredAt: first.MeasuredAt}
}

// fromMark returns the points from the mark on. The first one has the file's register at
// the mark.
func (p *Plan) fromMark(points []intervals.Point, mark narrow.Mark) []intervals.Point {
	at := 0
	for at+1 < len(points) && points[at+1].MeasuredAt <= mark.MeasuredAt {
		at++
	}
	p.Covered = at
	if at+1 < len(points) && points[at+1].IntervalStart < mark.MeasuredAt {
		at++
		p.Straddling = &intervals.Gap{From: points[at].IntervalStart, To: points[at].MeasuredAt}
	}
	return points[at:]
}

// continues reports whether the mark is a reading of the register that the file has. Earlier
// files of the meter may have held intervals, so that its readings began at 0.
func continues(readings []intervals.Point, mark narrow.Mark) bool {
	next := slices.IndexFunc(readings, func(r intervals.Point) bool { return r.MeasuredAt > mark.MeasuredAt })
	switch {
	case next < 0:
		return false
	case readings[next].Register < mark.Register:
		return false
	case next > 0:
		return readings[next-1].Register <= mark.Register
	}
	// The file begins later. The register cannot have grown much faster than in the file.
	last := readings[len(readings)-1]
	times := func(register uint64, ms int64) *big.Int {
		return new(big.Int).Mul(new(big.Int).SetUint64(register), big.NewInt(ms))
	}
	missing := readings[0].Register - mark.Register
	atMost := times(last.Register-readings[0].Register, readings[0].MeasuredAt-mark.MeasuredAt)
	return missing <= mark.Register/leastShare && times(missing, last.MeasuredAt-readings[0].MeasuredAt).Cmp(atMost.Mul(atMost, big.NewInt(season))) <= 0
}

const (
	// season is the factor between the energy of a good and a bad time of the year.
	season = 10
	// leastShare of the register may be missing between two files. A larger step shows that the
	// readings in the cluster began at 0.
	leastShare = 4
)

// afterMark returns the readings after the mark, which comes first.
func (p *Plan) afterMark(readings []intervals.Point, mark narrow.Mark) []intervals.Point {
	next := slices.IndexFunc(readings, func(r intervals.Point) bool { return r.MeasuredAt > mark.MeasuredAt })
	p.Covered = max(0, next-1)
	return append([]intervals.Point{{MeasuredAt: mark.MeasuredAt, Register: mark.Register}}, readings[next:]...)
}

// Decimals returns the decimals of a kWh in a meter's register, given the unit of its
// market.
func Decimals(counted string, decimals uint8) (int, error) {
	size, ok := unit.Power(unit.KWh, counted)
	if !ok {
		return 0, fmt.Errorf("the market counts %s, but a file of interval values has energy", counted)
	}
	return int(decimals) + size, nil
}
