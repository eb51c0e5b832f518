// Package span writes durations and deadlines for people.
package span

import (
	"cmp"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var sizes = []struct {
	ms   uint64
	name string
}{{86_400_000, "day"}, {3_600_000, "hour"}, {60_000, "minute"}, {1000, "second"}, {1, "millisecond"}}

// Exact writes milliseconds without rounding: "7 days", or "1 hour 30 minutes".
func Exact(ms int64) string {
	var parts []string
	rest := uint64(ms)
	if ms < 0 {
		parts, rest = []string{"minus"}, -rest
	}
	for _, size := range sizes {
		if rest >= size.ms {
			parts = append(parts, phrase.Count(rest/size.ms, size.name))
		}
		rest %= size.ms
	}
	return cmp.Or(strings.Join(parts, " "), "0 seconds")
}

// Rounded writes milliseconds in one unit, without a sign. A small number must be close: 59 minutes are "1 hour",
// but 90 stay "90 minutes".
func Rounded(ms int64) string {
	length := uint64(max(ms, -ms))
	for _, size := range sizes[:3] {
		n := (length + size.ms/2) / size.ms
		off := max(n*size.ms, length) - min(n*size.ms, length)
		if n > 3 || off < length/20 {
			return phrase.Count(n, size.name)
		}
	}
	return phrase.Count((length+500)/1000, "second")
}

// Deadline writes the rounded time that is left, such as "in 18 minutes" or "3 hours ago".
func Deadline(at, now time.Time) string {
	length := Rounded(at.UnixMilli() - now.UnixMilli())
	if at.Before(now) {
		return length + " ago"
	}
	return "in " + length
}
