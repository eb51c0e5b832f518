package portalcsv

import (
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// The forms of times that are plain numbers.
const (
	noStamp      = iota
	stampDay     // 20260914, maybe with a time of day
	stampSeconds // since 1970
	stampMillis
	stampMicros
	stampNanos
	stampSheet // days since 1899-12-30, as spreadsheets count them
	stampForms
)

// stampForm returns the form of time that a number can be.
func stampForm(digits string) int {
	if len(digits) < 5 || digits[1] == '.' || digits[1] == ',' {
		return noStamp
	}
	digits = strings.Replace(digits, ",", ".", 1)
	whole, _, _ := strings.Cut(digits, ".")
	if strings.Trim(digits, "0123456789.") != "" {
		return noStamp
	}
	switch size := len(whole); {
	case (size == 8 || size == 12 || size == 14) && (whole[:2] == "19" || whole[:2] == "20"):
		return stampDay
	case size == 5 && whole >= "30000" && whole < "65000":
		return stampSheet
	case size == 10:
		return stampSeconds
	case size == 13:
		return stampMillis
	case size == 16:
		return stampMicros
	case size == 19:
		return stampNanos
	}
	return noStamp
}

// parseStamp converts a number to a moment.
func parseStamp(text string, form int) (cell.Moment, bool) {
	whole, fraction, _ := strings.Cut(strings.Replace(strings.TrimSpace(text), ",", ".", 1), ".")
	if stampForm(whole) != form {
		return cell.Moment{}, false
	}
	number, err := strconv.ParseInt(whole, 10, 64)
	if err != nil {
		return cell.Moment{}, false
	}
	switch form {
	case stampDay:
		return parseDigits(whole)
	case stampSheet:
		clock, ok := clockOfFraction(fraction)
		return momentAt(time.Date(1899, 12, 30+int(number), 0, 0, 0, 0, time.UTC).Add(clock), false), ok
	case stampSeconds:
		number *= 1000
	case stampMicros:
		number /= 1000
	case stampNanos:
		number /= 1_000_000
	}
	return momentAt(time.UnixMilli(number).UTC(), true), true
}

func momentAt(at time.Time, isUTC bool) cell.Moment {
	year, month, day := at.Date()
	return cell.Moment{
		Year: year, Month: int(month), Day: day, HasDate: true, HasTime: true, HasOffset: isUTC,
		Clock: at.Sub(time.Date(year, month, day, 0, 0, 0, 0, time.UTC)),
	}
}

// parseDigits parses a date such as 20260914, 202609141530 or 20260914153000.
func parseDigits(text string) (cell.Moment, bool) {
	part := func(from, to int) int {
		if to > len(text) {
			return 0
		}
		n, _ := strconv.Atoi(text[from:to]) // it has digits only
		return n
	}
	m := cell.Moment{Year: part(0, 4), Month: part(4, 6), Day: part(6, 8), HasDate: true, HasTime: len(text) > 8}
	m.Clock = time.Duration(part(8, 10))*time.Hour + time.Duration(part(10, 12))*time.Minute + time.Duration(part(12, 14))*time.Second
	return m, m.Month >= 1 && m.Month <= 12 && m.Day >= 1 && m.Clock <= 24*time.Hour
}
