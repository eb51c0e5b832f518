package intake

import (
	"fmt"
	"strconv"
	"strings"
)

// The first parts of a meter status that names late units.
const (
	lateWord = "late" // the reading also has the units of its own interval
	onlyWord = "only" // it has none, so those are still to be sent
)

// lateBase keeps the three numbers within the 32 characters of a status.
const lateBase = 36

// mostLate is the largest number of units that fits into a status.
const mostLate = 1e14

// late is the part of a reading's growth that belongs to an earlier period. Its text is WORD.FROM.LENGTH.UNITS, with
// times in ms. It stays in the cluster's journal, so every later release must read it.
type late struct {
	interval
	isOnly bool
}

func (l late) String() string {
	word := lateWord
	if l.isOnly {
		word = onlyWord
	}
	return fmt.Sprintf("%s.%s.%s.%s", word, strconv.FormatInt(l.from, lateBase), strconv.FormatInt(l.to-l.from, lateBase), strconv.FormatUint(l.units, lateBase))
}

// parseLate reads the status of a reading that was measured at the given time.
func parseLate(status string, measuredAt int64) (l late, ok bool) {
	parts := strings.Split(status, ".")
	if len(parts) != 4 || parts[0] != lateWord && parts[0] != onlyWord {
		return l, false
	}
	var numbers [3]int64
	for i := range numbers {
		n, err := strconv.ParseInt(parts[i+1], lateBase, 62)
		if numbers[i] = n; err != nil || n <= 0 {
			return l, false
		}
	}
	l = late{interval{period{numbers[0], numbers[0] + numbers[1]}, uint64(numbers[2])}, parts[0] == onlyWord}
	return l, l.to < measuredAt
}
