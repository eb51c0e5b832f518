package portalcsv

import (
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	tables "github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// moment is a date, a time of day, or both, as a cell has them.
type moment struct {
	year, month, day int
	// swappable marks a date such as 03/04/2026: month and day have the order of a
	// day-first date, and the whole file decides whether they must be swapped.
	swappable        bool
	shortYear        bool // all numbers have two digits, and the year may be the first
	hasDate, hasTime bool
	monthOnly        bool
	clock            time.Duration // since midnight; 24:00 and 25:00 occur
	offset           int           // seconds east of UTC
	hasOffset        bool
	zone             string // an abbreviation such as cest, if there is no offset
}

// date returns the day as if it were in UTC, and whether the calendar has it.
func (m moment) date(order intervals.DateOrder) (time.Time, bool) {
	year, month, day := m.year, m.month, m.day
	switch {
	case m.swappable && order == intervals.MonthFirst:
		month, day = day, month
	case m.shortYear && order == intervals.YearFirst:
		year, day = 2000+day, year-2000
	}
	at := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC)
	return at, at.Day() == day && int(at.Month()) == month
}

// scanner reads a cell from left to right. A step that fails may have removed a part of the text,
// so a caller that goes on afterwards gives it a copy.
type scanner struct{ rest string }

func isDigit(r rune) bool { return r >= '0' && r <= '9' }

func (s *scanner) atLetter() bool { return s.rest != "" && s.rest[0] >= 'a' && s.rest[0] <= 'z' }

func (s *scanner) skip(set string) { s.rest = strings.TrimLeft(s.rest, set) }

// take removes the first of the given texts that the rest begins with.
func (s *scanner) take(texts ...string) string {
	for _, text := range texts {
		if strings.HasPrefix(s.rest, text) {
			s.rest = s.rest[len(text):]
			return text
		}
	}
	return ""
}

// number removes leading digits and returns their value and count; at most 18 count.
func (s *scanner) number() (value, digits int) {
	for digits < len(s.rest) && digits < 18 && s.rest[digits] >= '0' && s.rest[digits] <= '9' {
		value = value*10 + int(s.rest[digits]-'0')
		digits++
	}
	s.rest = s.rest[digits:]
	return value, digits
}

// word removes leading letters.
func (s *scanner) word() string {
	end := strings.IndexFunc(s.rest, func(r rune) bool { return r < 'a' || r > 'z' })
	if end < 0 {
		end = len(s.rest)
	}
	word := s.rest[:end]
	s.rest = s.rest[end:]
	return word
}

// parseSpan parses a cell with a moment, or with the start and the end of an interval such as
// 00:00 - 00:30.
func parseSpan(text string) (start, end moment, isSpan, ok bool) {
	start, rest, ok := scanMoment(fullHours(text))
	if !ok || rest == "" {
		return start, end, false, ok
	}
	s := scanner{strings.TrimLeft(rest, " ")}
	if s.take("to ", "bis ", "until ", "a ", "tot ", "->", "--", "-", "–", "/", "..") == "" {
		return start, end, false, false
	}
	end, rest, ok = scanMoment(s.rest)
	return start, end, true, ok && rest == ""
}

// scanMoment parses a moment at the start of a text and returns the rest.
func scanMoment(text string) (m moment, rest string, ok bool) {
	text = strings.TrimSpace(text)
	if len(text) > maxMoment || !strings.ContainsFunc(text, isDigit) {
		return m, "", false
	}
	s := scanner{separated(fold(text))}
	if ahead := s; ahead.date(&m) {
		m.hasDate, s = true, ahead
		if s.rest == "." || strings.HasPrefix(s.rest, ". ") { // 2026.11.01. 00:15, as in Hungary
			s.rest = s.rest[1:]
		}
		before := s.rest
		s.skip(" t,_:")
		if s.rest == "" {
			return m, "", true
		}
		if !s.timeOfDay(&m, true) {
			return m, strings.TrimLeft(before, " "), true
		}
	} else if !s.timeOfDay(&m, false) {
		return m, "", false
	}
	s.zone(&m)
	s.skip(" ")
	if isRemark(s.rest) {
		s.rest = ""
	}
	if m.year < firstYear {
		m.hasDate = false
	}
	return m, s.rest, true
}

// firstYear is later than the dates that spreadsheets and programs write before a time alone, such as
// 30.12.1899 01:00.
const firstYear = 1902

// isRemark reports whether the rest of a cell only marks the hour that clocks repeat, or names the
// zone in brackets.
func isRemark(rest string) bool {
	switch rest {
	case "":
		return false
	case "*", "a", "b":
		return true
	}
	return rest[0] == '(' && strings.HasSuffix(rest, ")") || rest[0] == '[' && strings.HasSuffix(rest, "]")
}

// maxMoment is more than any date with a time of day needs.
const maxMoment = 80

// date parses a date, after an optional weekday.
func (s *scanner) date(m *moment) bool {
	for words := 0; words < 2 && s.atLetter(); words++ { // a weekday, and a month
		word := s.word()
		s.skip(". ,")
		if month, ahead := tables.MonthInDate(word), *s; month > 0 && ahead.afterMonth(m, month) {
			*s = ahead
			return true
		}
		if len(word) < 2 || !isWeekday(word) || s.rest == "" {
			return false
		}
	}
	return s.numericDate(m)
}

// afterMonth parses the rest of a date that begins with the name of its month.
func (s *scanner) afterMonth(m *moment, month int) bool {
	first, digits := s.number()
	if digits == 0 && s.take(links...) != "" {
		first, digits = s.number()
	}
	if digits == 4 {
		m.year, m.month, m.day, m.monthOnly = first, month, 1, true
		return true
	}
	s.take("st", "nd", "rd", "th")
	s.skip(" ,-/")
	year, yearDigits := s.number()
	m.year, m.month, m.day = year, month, first
	return digits > 0 && digits <= 2 && yearDigits == 4
}

// links are words between the parts of a date, as in "14 de marzo de 2026".
var links = []string{"del ", "de ", "of ", "d'"}

func (s *scanner) numericDate(m *moment) bool {
	first, digits := s.number()
	if digits == 0 || digits > 4 || digits == 3 || s.rest == "" {
		return false
	}
	s.take("st ", "nd ", "rd ", "th ", "er ", "º ")
	separator := s.take("-", "/", ".", " ")
	s.skip(" ")
	s.take(links...)
	if s.atLetter() && digits <= 2 {
		month := tables.MonthInDate(s.word())
		s.skip(" .,-/")
		s.take(links...)
		year, yearDigits := s.number()
		m.year, m.month, m.day = fullYear(year, yearDigits), month, first
		return month > 0 && (yearDigits == 2 || yearDigits == 4)
	}
	second, secondDigits := s.number()
	if separator == "" || separator == " " || secondDigits == 0 || secondDigits > 2 && digits == 4 {
		return false
	}
	if digits == 4 && s.take(separator) == "" {
		m.year, m.month, m.day, m.monthOnly = first, second, 1, true
		return s.rest == "" && separator != "."
	}
	if secondDigits == 4 {
		m.year, m.month, m.day, m.monthOnly = second, first, 1, true
		return s.rest == "" && separator == "/"
	}
	if digits == 4 {
		third, thirdDigits := s.number()
		m.year, m.month, m.day = first, second, third
		return thirdDigits > 0 && thirdDigits <= 2
	}
	if s.take(separator) == "" {
		return false
	}
	s.skip(" ")
	year, yearDigits := s.number()
	m.year, m.month, m.day, m.swappable = fullYear(year, yearDigits), second, first, separator != "."
	m.shortYear = yearDigits == 2 && digits == 2
	return yearDigits == 2 || yearDigits == 4
}

// fullYear completes a year of two digits.
func fullYear(year, digits int) int {
	if digits == 2 {
		return 2000 + year
	}
	return year
}

// timeOfDay parses a time. Only after a date may a point separate hours and minutes.
func (s *scanner) timeOfDay(m *moment, afterDate bool) bool {
	hour, digits := s.number()
	if digits == 0 || digits > 2 {
		return false
	}
	minute, second, fraction := 0, 0, time.Duration(0)
	separator := s.take(":", "h")
	if separator == "" && afterDate {
		separator = s.take(".")
	}
	if separator != "" {
		var count int
		if minute, count = s.number(); count != 2 && (separator != "h" || count != 0) {
			return false
		}
		if separator != "h" && s.take(separator) != "" {
			if second, count = s.number(); count != 2 {
				return false
			}
			fraction = s.fraction()
		}
	}
	half := s.half()
	if separator == "" && half == "" || minute > 59 || second > 60 || hour > 25 || half != "" && (hour > 12 || hour == 0 && half == "pm") {
		return false
	}
	switch {
	case half == "am" && hour == 12:
		hour = 0
	case half == "pm" && hour < 12:
		hour += 12
	}
	m.hasTime = true
	m.clock = time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute + time.Duration(second)*time.Second + fraction
	return hour < 24 || minute == 0 && second == 0
}

// fraction parses a fraction of a second and keeps milliseconds.
func (s *scanner) fraction() time.Duration {
	if len(s.rest) < 2 || s.rest[0] != '.' && s.rest[0] != ',' || s.rest[1] < '0' || s.rest[1] > '9' {
		return 0
	}
	s.rest = s.rest[1:]
	value, digits := s.number()
	for ; digits < 3; digits++ {
		value *= 10
	}
	for ; digits > 3; digits-- {
		value /= 10
	}
	return time.Duration(value) * time.Millisecond
}

// half parses the half of the day, and the words "h" and "Uhr" that may follow a time.
func (s *scanner) half() string {
	trimmed := scanner{strings.TrimLeft(s.rest, " ")}
	for _, form := range []struct{ text, half string }{{"a.m.", "am"}, {"p.m.", "pm"}, {"a. m.", "am"}, {"p. m.", "pm"}, {"πμ", "am"}, {"μμ", "pm"}, {"π.μ.", "am"}, {"μ.μ.", "pm"}, {"am", "am"}, {"pm", "pm"}, {"uhr", ""}, {"hrs", ""}, {"h", ""}} {
		if trimmed.take(form.text) == "" {
			continue
		}
		if trimmed.atLetter() {
			return ""
		}
		s.rest = trimmed.rest
		return form.half
	}
	return ""
}

// zone parses a UTC offset or the abbreviation of a zone.
func (s *scanner) zone(m *moment) {
	ahead := scanner{strings.TrimLeft(s.rest, " ")}
	switch word := ahead.word(); word {
	case "":
	case "z", "utc", "gmt":
		m.hasOffset, *s = true, ahead
	default:
		if isZone(word) {
			m.zone, *s = word, ahead
		}
		return
	}
	// Between two times of day, a hyphen separates the ends of an interval.
	if offset, ok := ahead.offset(); ok && m.hasDate {
		m.offset, m.hasOffset, *s = offset, true, ahead
	}
}

func (s *scanner) offset() (seconds int, ok bool) {
	sign := 1
	if s.take("-") != "" {
		sign = -1
	} else if s.take("+") == "" {
		return 0, false
	}
	hours, digits := s.number()
	minutes := 0
	if digits == 4 {
		hours, minutes = hours/100, hours%100
	} else if digits > 0 && digits <= 2 && s.take(":") != "" {
		var count int
		if minutes, count = s.number(); count != 2 {
			digits = 0
		}
	}
	if digits != 4 && digits != 2 && digits != 1 || hours > 14 || minutes > 59 {
		return 0, false
	}
	return sign * (hours*3600 + minutes*60), true
}
