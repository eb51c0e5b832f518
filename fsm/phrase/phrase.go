// Package phrase writes lengths of time, counts, shares and amounts for people.
// The command line, the API's explanations and the description of a genesis all use
// it, so that 26 hours is "26 h" everywhere.
//
// Times are milliseconds, as in genesis and in the API: the code below cluster has no
// clock and does not import package time.
package phrase

import (
	"fmt"
	"strconv"
	"strings"
)

const (
	second = 1000
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour

	longest = 1 << 62 // more than any clock shows; keeps the sums below from overflowing
)

// units are the units of time with the next smaller one, the largest first.
var units = []struct {
	size, smaller int64
	name          string
}{
	{day, hour, "days"}, {hour, minute, "h"}, {minute, second, "min"},
}

// Duration writes a length of time in its two largest units: "26 h", "2 days 5 h".
// The largest unit is the one of which there are at least two, so 90 minutes stay
// "90 min". The rest is rounded, and a second unit of zero is left out.
func Duration(ms int64) string {
	return duration(ms, true)
}

// About writes an estimate of a length of time: "about 2 h".
func About(ms int64) string { return "about " + Rounded(ms) }

// Rounded writes a length of time in its largest unit alone: "2 h".
func Rounded(ms int64) string { return duration(ms, false) }

func duration(ms int64, exact bool) string {
	ms = min(max(ms, -longest), longest)
	if ms < 0 {
		return "-" + duration(-ms, exact)
	}
	for i, u := range units {
		if round(ms, u.smaller) < 2*u.size {
			continue
		}
		if !exact {
			return fmt.Sprintf("%s %s", Number(uint64(round(ms, u.size)/u.size)), u.name)
		}
		rounded := round(ms, u.smaller)
		text := fmt.Sprintf("%s %s", Number(uint64(rounded/u.size)), u.name)
		if rest := rounded % u.size / u.smaller; rest > 0 {
			smaller := "s"
			if i+1 < len(units) {
				smaller = units[i+1].name
			}
			text += fmt.Sprintf(" %d %s", rest, smaller)
		}
		return text
	}
	if ms > 0 && ms < second && exact {
		return fmt.Sprintf("%d ms", ms)
	}
	return fmt.Sprintf("%d s", round(ms, second)/second)
}

func round(ms, unit int64) int64 { return (ms + unit/2) / unit * unit }

// Count writes a number of things: "1 block", "3,600 blocks".
func Count(n uint64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return Number(n) + " " + noun + "s"
}

// Verb returns the form of a verb that fits a number of things: Verb(1, "waits", "wait") is "waits".
func Verb(n uint64, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// Number writes a number with a comma every three digits.
func Number(n uint64) string { return Group(strconv.FormatUint(n, 10)) }

// Group puts a comma every three digits into a decimal number of any length, since
// 10000000 and 1000000 look alike.
func Group(digits string) string {
	sign := ""
	if strings.HasPrefix(digits, "-") {
		sign, digits = "-", digits[1:]
	}
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return sign + digits
}

// Decimal writes a number of units of 10^-decimals each, such as the register of a
// meter, in whole units: 1500250 with 3 decimals is "1,500.250".
func Decimal(n uint64, decimals uint8) string {
	return Money{Decimals: decimals}.Number(strconv.FormatUint(n, 10))
}

// Percent writes parts per million without loss: 12500 is "1.25 %".
func Percent(ppm uint64) string {
	text := fmt.Sprintf("%d.%04d", ppm/10_000, ppm%10_000)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".") + " %"
}

// Called returns how texts for people name somebody: Green Credit Union (green). Without a display name
// it is the id.
func Called(displayName, id string) string {
	if displayName == "" {
		return id
	}
	return displayName + " (" + id + ")"
}

// List joins names: "a, b and c".
func List(names []string, last string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " " + last + " " + names[len(names)-1]
}
