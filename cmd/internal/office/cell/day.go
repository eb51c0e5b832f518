package cell

import (
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// packedDay matches 20261130, also with a time as in 20261130143000.
var packedDay = lazyregexp.New(`^((?:19|20)\d\d)(\d\d)(\d\d)(?:[0-2]\d[0-5]\d[0-5]\d)?$`)

// Day reads the day with which a cell begins, and ignores a time or a short remark behind it. Numbers as in 7/12/2026 need
// the order.
func Day(text string, monthFirst bool) (time.Time, bool) {
	text = strings.Trim(Normal(text), ` '="`) // these mark a text for a spreadsheet
	if !mayBeDay(text) {
		return time.Time{}, false
	}
	if parts := packedDay.FindStringSubmatch(text); parts != nil {
		return DayOf(parts[1], parts[2], parts[3])
	}
	m, rest, ok := scanMoment(text)
	if !ok || m.Month == 0 || m.MonthOnly {
		return time.Time{}, false
	}
	const withRemark = 40 // bytes; a longer cell is a text that begins with a day
	if rest != "" && (len(text) > withRemark || !m.HasTime && !strings.ContainsAny(rest[:1], " t,")) {
		return time.Time{}, false
	}
	if monthFirst && m.yearLast {
		m.Month, m.Day = m.Day, m.Month
	}
	return m.Date()
}

// IsDay reports whether a cell has a day in either order.
func IsDay(text string) bool {
	if _, ok := Day(text, false); ok {
		return true
	}
	_, ok := Day(text, true)
	return ok
}

// mayBeDay spares most texts and amounts the scanner. A day has three numbers, or two and a name, or is packed.
func mayBeDay(text string) bool {
	numbers, digits, named := 0, 0, false
	for i := range len(text) {
		if !IsDigit(text[i]) {
			named = named || text[i] >= 'A'
			continue
		}
		digits++
		if i == 0 || !IsDigit(text[i-1]) {
			numbers++
		}
	}
	packed := digits >= 8 && numbers <= 2 && text[0] <= '2'
	return numbers >= 3 || numbers == 2 && named || packed
}

// DayOf returns the beginning of a day in UTC. A year may have two digits.
func DayOf(year, month, day string) (time.Time, bool) {
	if len(year) == 2 {
		year = "20" + year
	}
	at, err := time.Parse("2006-1-2", year+"-"+strings.TrimPrefix(month, "0")+"-"+strings.TrimPrefix(day, "0"))
	return at, err == nil
}
