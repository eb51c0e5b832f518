package intake

import (
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
)

// judgeGap says what an entry that reaches beyond a run means for the run's units within it. An import that skips a gap
// leaves no trace but this: a long time between two readings, with the growth of one interval.
//
// It returns [Missing] if the entry's units belong to an interval after the run, and [Unknown] or [Unchecked] if they may.
func (r run) judgeGap(l Ledger, e entry, inFile uint64) Finding {
	last := r.intervals[len(r.intervals)-1]
	step := max(last.to-last.from, l.meter.IntervalMs)
	if inFile == 0 || r.lack == BeforeStart || !e.maySkip(last.to, step) {
		return agreed
	}
	if e.to-step < e.oldest {
		return Unknown // the reading may include any number of intervals that were too old for their own
	}
	fitsOneInterval := e.most <= oracle.MostUnits(uint64(l.meter.Capacity), step, step)
	wasFilled := slices.ContainsFunc(l.entries, func(other entry) bool { return other.isLate && other.overlaps(e.period) })
	lacksSome := inFile > e.most || wasFilled
	switch {
	case fitsOneInterval && lacksSome:
		return Missing
	case fitsOneInterval: // the units fit both the file and the interval after the gap
		return Unknown
	case inFile > e.most: // some are missing, but not how many
		return Unknown
	}
	return Unchecked
}

// maySkip reports whether an entry has units, and can end with an interval of an import that begins after a time.
func (e entry) maySkip(after, step int64) bool {
	const tenth = 10 // days and months vary in length
	// A gateway's readings have the times of its messages, and include all growth since the last one.
	isOnGrid := (e.to-e.from)%gcd(step, time.Hour.Milliseconds()) == 0
	return e.most > 0 && !e.isLate && !e.isDisplaced && isOnGrid && e.to-after >= step-step/tenth
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
