package intake

import (
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
)

// judgeGap says what an entry that reaches beyond a run means for the run's units within it. An import that skips a gap
// leaves no trace but this: a long time between two readings, with the growth of one interval.
//
// It returns [Missing] if the entry's units belong to an interval after the run, [Unknown] or [Unchecked] if they may, and
// "" for an ordinary entry.
func (r run) judgeGap(l Ledger, e entry, inFile uint64) Finding {
	last := r.intervals[len(r.intervals)-1]
	step := max(last.to-last.from, l.meter.IntervalMs)
	const tenth = 10 // days and months vary in length
	if e.isLate || e.isDisplaced || inFile == 0 || r.lack == BeforeStart || e.to-last.to < step-step/tenth {
		return ""
	}
	// A gateway's readings have the times of its messages, and include all growth since the last one.
	isFromImport := (e.to-e.from)%gcd(step, time.Hour.Milliseconds()) == 0
	includesOld := e.to-step < e.oldest
	fitsOneInterval := e.most <= oracle.MostUnits(uint64(l.meter.Capacity), step, step)
	wasFilled := slices.ContainsFunc(l.entries, func(other entry) bool { return other.isLate && other.overlaps(e.period) })
	switch {
	case e.most == 0, !isFromImport:
		return ""
	case fitsOneInterval && !includesOld && (inFile > e.most || wasFilled):
		return Missing
	case includesOld, inFile > e.most, fitsOneInterval && !r.isRegister:
		return Unknown
	case r.isRegister:
		return ""
	}
	return Unchecked
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
