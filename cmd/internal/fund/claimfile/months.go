package claimfile

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portalcsv"
	"github.com/tallyvault/tallyvault/internal/claim"
)

var (
	monthWords = listOf("month mth monat mois mes mese maand mwezi bulan period periode periodo zeitraum abrechnungsmonat abrechnungszeitraum yyyymm")
	// monthQualifiers may stand beside them in the title of a column of months.
	monthQualifiers = listOf("billing bill billed invoice report- claim delivery service reading consumption accounting of de year name no number yyyy mm")

	yearThenMonth = lazyregexp.New(`^(20\d\d)[-/. _年년]? ?[mM]?(\d{1,2})[月월]?$`)
	monthThenYear = lazyregexp.New(`^(\d{1,2})[-/. _]?(20\d\d)$`)
	shortMonth    = lazyregexp.New(`^[mM]?(\d{1,2})(?:[-/.](\d\d))?$`)

	dayInText   = lazyregexp.New(`\d{1,4}[-./]\d{1,2}[-./]\d{2,4}|\d{1,2}[-. ]+\pL{3,}[-., ]+\d{4}|\pL{3,}\.? \d{1,2}, \d{4}`)
	monthInText = lazyregexp.New(`\b(20\d\d[-/]\d{1,2}|20\d\d[01]\d|\d{1,2}[-/.]20\d\d)\b`)
	shortYear   = lazyregexp.New(`\b(\pL{3,4})(?:-| ?')([23]\d)\b`)
	// shortBeginning matches the first day of a period that has no year, as in 1-30 Nov 2026.
	shortBeginning = lazyregexp.New(`\b\d{1,2}\.?(?: \pL{3,9})? ?(?:-|–|to) ?$`)
	letterDigit    = lazyregexp.New(`(\pL)(\d)|(\d)(\pL)`)
)

// A calendar reads the ways in which people write months. If a text can mean several, the expected one wins.
type calendar struct{ expected claim.Month }

func monthAt(day time.Time) claim.Month { return claim.MonthOf(day.UnixMilli() + 1) }

// month returns a month from 1 to 12. Without a year it is the one nearest to the expected month.
func (c calendar) month(year, number int) (claim.Month, bool) {
	if number < 1 || number > 12 {
		return 0, false
	}
	if year == 0 {
		ahead := (number-1-int(c.expected%12)+18)%12 - 6
		return claim.Month(int(c.expected) + ahead), true
	}
	return claim.Month(year*12 + number - 1), true
}

// isNear reports whether a sheet could be that of this month by mistake.
func (c calendar) isNear(m claim.Month) bool {
	const months = 13
	return m+months >= c.expected && m <= c.expected+months
}

// day reads a date. It prefers the order that gives a day in the expected month, or at its edge.
func (c calendar) day(text string) (time.Time, bool) {
	dayFirst, isDayFirst := cell.Day(text, false)
	monthFirst, isMonthFirst := cell.Day(text, true)
	if !isDayFirst || isMonthFirst && c.distance(monthFirst) < c.distance(dayFirst) {
		return monthFirst, isMonthFirst
	}
	return dayFirst, true
}

// distance returns the time between a day and the expected month, in ms.
func (c calendar) distance(day time.Time) int64 {
	return max((c.expected-1).End()-day.UnixMilli(), day.UnixMilli()+dayMs-c.expected.End(), 0)
}

// cell reads a cell that has a month and nothing else: 2026-11, 202611, 11/2026, Nov-26 or November.
func (c calendar) cell(text string) (claim.Month, bool) {
	if p := yearThenMonth.FindStringSubmatch(text); p != nil {
		return c.month(whole(p[1]), whole(p[2]))
	}
	if p := monthThenYear.FindStringSubmatch(text); p != nil {
		return c.month(whole(p[2]), whole(p[1]))
	}
	if len(text) > len("noviembre del 2026") {
		return 0, false
	}
	months, rest := c.named(wordsOf(text), true)
	if len(months) != 1 || !listOf("de del of").covers(rest) {
		return 0, false
	}
	return months[0], true
}

// titledCell is like cell in a column whose title says that it has months. A number, a date or a period will do there.
func (c calendar) titledCell(text string) (claim.Month, bool) {
	if month, is := c.cell(text); is {
		return month, true
	}
	if p := shortMonth.FindStringSubmatch(text); p != nil {
		first, second := whole(p[1]), whole(p[2])
		switch {
		case p[2] == "":
			return c.month(0, first)
		case first > 12:
			return c.month(2000+first, second)
		}
		return c.month(2000+second, first)
	}
	if months, _ := c.mentions(text); len(months) == 1 {
		return months[0], true
	}
	day, isDay := c.day(text)
	return monthAt(day), isDay
}

// period returns the month that has most of the days in a text such as "25/10/2026 to 24/11/2026".
func (c calendar) period(text string) (claim.Month, bool) {
	days := dayInText.FindAllString(text, 3)
	if last, is := c.day(dayInText.FindString(text)); is && len(days) == 1 && shortBeginning.MatchString(text[:strings.Index(text, days[0])]) {
		const halfMonth = 14
		return monthAt(last.AddDate(0, 0, -halfMonth)), true
	}
	if len(days) != 2 {
		return 0, false
	}
	return c.between(days[0], days[1])
}

// billingCycle is the longest period of a row. A longer one has more than a month's energy.
const billingCycle = 45 * 24 * time.Hour

// between returns the month that has most of the days between two dates.
func (c calendar) between(from, to string) (month claim.Month, is bool) {
	var longest time.Duration
	for _, monthFirst := range []bool{false, true} {
		first, isFirst := cell.Day(from, monthFirst)
		last, isLast := cell.Day(to, monthFirst)
		length := last.Sub(first)
		if !isFirst || !isLast || length < 0 || length > billingCycle {
			continue
		}
		middle := monthAt(first.Add(length / 2))
		if !is || length > longest || length == longest && middle == c.expected {
			month, longest, is = middle, length, true
		}
	}
	return month, is
}

// mentions returns the months that a title or a line of text names, and its other words. A single date names none.
func (c calendar) mentions(text string) (months []claim.Month, rest []string) {
	if month, is := c.period(text); is {
		months = append(months, month)
	}
	text = dayInText.ReplaceAllString(text, " ")
	text = monthInText.ReplaceAllStringFunc(text, func(found string) string {
		if month, is := c.cell(found); is && c.isNear(month) {
			months = append(months, month)
		}
		return " "
	})
	named, rest := c.named(wordsOf(shortYear.ReplaceAllString(text, "$1 20$2")), false)
	return append(months, named...), rest
}

// named returns the months whose names are among some words, and the other words. An abbreviation needs a year, or
// isMonth, unless it is English: "out" and "set" are words too.
func (c calendar) named(words []string, isMonth bool) (months []claim.Month, rest []string) {
	year := 0
	for _, word := range words {
		switch n := whole(word); {
		case len(word) == 4 && n/100 == 20:
			year = n
		case len(word) == 2 && n > 0 && len(words) == 2:
			year = 2000 + n
		default:
			rest = append(rest, word)
		}
	}
	rest = slices.DeleteFunc(rest, func(word string) bool {
		month, is := c.month(year, numberOfMonth(word, isMonth || year > 0))
		if is {
			months = append(months, month)
		}
		return is
	})
	if len(months) == 0 {
		return nil, words
	}
	return months, rest
}

// numberOfMonth returns the number of the month with a name, or 0.
func numberOfMonth(word string, anyAbbreviation bool) int {
	if number, isPlain := cell.MonthNamed(word); isPlain || anyAbbreviation {
		return number
	}
	return 0
}

func wordsOf(text string) []string {
	return portalcsv.WordsOf(letterDigit.ReplaceAllString(text, "$1$3 $2$4"))
}

// whole returns the number that some digits are, or 0.
func whole(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}
