package claim

import (
	"slices"

	"github.com/tallyvault/tallyvault/oracle"
)

const dayMs = 24 * 3_600_000

// NearestMidnight returns the end of a day in UTC that is nearest to a time, in unix ms. Sheets have days without a zone,
// so a time of another zone ends that day.
func NearestMidnight(at int64) int64 {
	return (at + dayMs/2) / dayMs * dayMs
}

// Unclaimed returns the months that a meter has not claimed up to their end, the oldest first. A reading or a rebase behind
// such a month closes it for good. The meter's newest measurement is that of since, and no month ends after until.
//
// A month counts only if a line of the meter's market covers a day of it. Without any lines, each month counts.
func Unclaimed(lines []oracle.Line, market string, since, until int64) (months []Month) {
	since = NearestMidnight(since)
	for month := MonthOf(since + 1); month.End() <= until; month++ {
		begins := max(since, (month - 1).End())
		covers := func(l oracle.Line) bool {
			hasEnded := l.Until != 0 && NearestMidnight(l.Until) <= begins
			return l.Market == market && NearestMidnight(l.From) < month.End() && !hasEnded
		}
		if len(lines) == 0 || slices.ContainsFunc(lines, covers) {
			months = append(months, month)
		}
	}
	return months
}

// LateUnits is the advice for the units of a closed month.
const LateUnits = "add them to the meter's units in the column Delivered of the next claim, where they get that month's price"
