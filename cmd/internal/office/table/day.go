package table

import (
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

var (
	dayNumbers = lazyregexp.New(`^(\d{1,4})[-./ ]+(\d{1,2})[-./ ]+(\d{1,4})(?:[ T,].*)?$`)
	dayPacked  = lazyregexp.New(`^((?:19|20)\d\d)(\d{2})(\d{2})$`)
	dayName    = lazyregexp.New(`^(\d{1,2})[-. /]*(\pL{3,})[-. /]*(\d{2,4})(?:[ T,].*)?$`)
	nameDay    = lazyregexp.New(`^(\pL{3,})[-. ]*(\d{1,2})[-., ]+(\d{4})$`)
)

// ParseDay reads a day as people, banks and spreadsheets write it, and ignores a time behind it. Numbers as in 7/12/2026 need the order.
func ParseDay(cell string, monthFirst bool) (time.Time, bool) {
	if cell = strings.TrimSpace(cell); len(cell) < 6 || len(cell) > 40 {
		return time.Time{}, false
	}
	if p := dayPacked.FindStringSubmatch(cell); p != nil {
		return DayOf(p[1], p[2], p[3])
	}
	if p := dayNumbers.FindStringSubmatch(cell); p != nil {
		switch {
		case len(p[1]) == 4:
			return DayOf(p[1], p[2], p[3])
		case monthFirst:
			return DayOf(p[3], p[1], p[2])
		}
		return DayOf(p[3], p[2], p[1])
	}
	if p := dayName.FindStringSubmatch(cell); p != nil {
		return DayOf(p[3], monthOf(p[2]), p[1])
	}
	if p := nameDay.FindStringSubmatch(cell); p != nil {
		return DayOf(p[3], monthOf(p[1]), p[2])
	}
	return time.Time{}, false
}

// monthOf returns the number of a month.
func monthOf(name string) string { return strconv.Itoa(MonthInDate(strings.ToLower(name))) }

// DayOf returns the beginning of a day in UTC. A year may have two digits.
func DayOf(year, month, day string) (time.Time, bool) {
	if len(year) == 2 {
		year = "20" + year
	}
	at, err := time.Parse("2006-1-2", year+"-"+strings.TrimPrefix(month, "0")+"-"+strings.TrimPrefix(day, "0"))
	return at, err == nil
}
