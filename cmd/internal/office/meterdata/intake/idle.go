package intake

import (
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

const (
	quarterMs      = int64(15 * time.Minute / time.Millisecond)
	quartersPerDay = 96
	// idleShare is the part of a file's peak power below which the meter counts as idle.
	idleShare = 20
	// wholeDayFrom is the length from which a file may have left out only the idle times, as those of solar roofs do.
	wholeDayFrom = 6 * time.Hour
)

// idleTimes marks the quarter hours of the day in which a file shows no energy. Late units must not be dated then, because
// oracles reject a solar roof that delivers at night.
type idleTimes [quartersPerDay]bool

func idleTimesOf(points []intervals.Point) (idle idleTimes) {
	powers := make([]float64, len(points))
	var peak float64
	for i := 1; i < len(points); i++ {
		powers[i] = float64(points[i].Register-points[i-1].Register) / float64(points[i].MeasuredAt-points[i].IntervalStart)
		peak = max(peak, powers[i])
	}
	var isListed, isActive [quartersPerDay]bool
	for i := 1; i < len(points); i++ {
		for q := points[i].IntervalStart / quarterMs; q*quarterMs < points[i].MeasuredAt; q++ {
			isListed[quarterOfDay(q)] = true
			isActive[quarterOfDay(q)] = isActive[quarterOfDay(q)] || powers[i]*idleShare >= peak
		}
	}
	isWholeDay := points[len(points)-1].MeasuredAt-points[0].MeasuredAt >= wholeDayFrom.Milliseconds()
	for q := range idle {
		idle[q] = !isActive[q] && (isListed[q] || isWholeDay)
	}
	return idle
}

// SkipsEnergy reports whether the time between the mark and the file probably had energy. Some files omit the nights,
// whose length changes a little from day to day.
func (p Plan) SkipsEnergy() bool {
	return p.Skipped != nil && p.idle.activeMs(period{p.Mark.MeasuredAt, p.Skipped.To}) > quarterMs
}

func quarterOfDay(quarter int64) int64 {
	return (quarter%quartersPerDay + quartersPerDay) % quartersPerDay
}

// activeMs returns the part of a period that is not idle.
func (idle *idleTimes) activeMs(p period) (ms int64) {
	for q := p.from / quarterMs; q*quarterMs < p.to; q++ {
		if !idle[quarterOfDay(q)] {
			ms += min(p.to, (q+1)*quarterMs) - max(p.from, q*quarterMs)
		}
	}
	return ms
}
