package cell

import (
	"cmp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Moment is a date, a time of day, or both, as a cell has them.
type Moment struct {
	Year, Month, Day int
	// Swappable marks a date such as 03/04/2026. Month and Day have the order of a day-first date, and the whole file
	// decides whether they must be swapped.
	Swappable        bool
	ShortYear        bool // all numbers have two digits, and the year may be the first
	HasDate, HasTime bool
	MonthOnly        bool
	Clock            time.Duration // since midnight; 24:00 and 25:00 occur
	Offset           int           // seconds east of UTC
	HasOffset        bool
	Zone             string // an abbreviation such as cest, if there is no offset

	yearLast bool // two numbers stand before the year, with any separator
}

// Date returns the day as if it were in UTC, and whether the calendar has it.
func (m Moment) Date() (time.Time, bool) {
	at := time.Date(m.Year, time.Month(m.Month), m.Day, 0, 0, 0, 0, time.UTC)
	return at, at.Day() == m.Day && int(at.Month()) == m.Month
}

// scanner reads a cell from left to right. A step that fails may have removed a part of the text,
// so a caller that goes on afterwards gives it a copy.
type scanner struct{ rest string }

func (s *scanner) atLetter() bool {
	first, _ := utf8.DecodeRuneInString(s.rest)
	return unicode.IsLetter(first)
}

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
	end := strings.IndexFunc(s.rest, func(r rune) bool { return !unicode.IsLetter(r) })
	if end < 0 {
		end = len(s.rest)
	}
	word := s.rest[:end]
	s.rest = s.rest[end:]
	return word
}

// Span parses a cell with a moment, or with the start and the end of an interval such as
// 00:00 - 00:30.
func Span(text string) (start, end Moment, isSpan, ok bool) {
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
func scanMoment(text string) (m Moment, rest string, ok bool) {
	text = strings.TrimSpace(text)
	if !IsASCII(text) {
		text = eastAsian.Replace(Normal(text))
	}
	if len(text) > maxMoment || !strings.ContainsAny(text, "0123456789") {
		return m, "", false
	}
	s := scanner{separated(Fold(text))}
	if s.tryDate(&m) {
		before := s.rest
		s.skip(" t,_:")
		if s.rest == "" {
			return m, "", true
		}
		if !s.timeOfDay(&m, true) {
			return m, before, true
		}
	} else {
		if !s.timeOfDay(&m, false) {
			return m, "", false
		}
		if ahead := (scanner{strings.TrimLeft(s.rest, " ,")}); ahead.tryDate(&m) {
			s = ahead
		}
	}
	s.zone(&m)
	s.skip(" ")
	if isRemark(s.rest) {
		s.rest = ""
	}
	if m.Year < firstYear {
		m.HasDate = false
	}
	return m, s.rest, true
}

// eastAsian writes 2026年11月30日 as 2026-11-30.
var eastAsian = strings.NewReplacer(" 年", "-", "年", "-", " 月", "-", "月", "-", "日", " ", " 년", "-", "년", "-", " 월", "-", "월", "-", "일", " ")

// tryDate parses a date and the point that may close it. It changes nothing if the text begins with none.
func (s *scanner) tryDate(m *Moment) bool {
	ahead, dated := *s, *m
	if !ahead.date(&dated) {
		return false
	}
	*s, *m = ahead, dated
	m.HasDate = true
	// 2026.11.01. as in Hungary, and 01.11.2026 r. as in Poland
	if ahead.skip(" "); utf8.RuneCountInString(ahead.word()) <= 1 && (ahead.rest == "." || strings.HasPrefix(ahead.rest, ". ")) {
		s.rest = ahead.rest[1:]
	}
	return true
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
func (s *scanner) date(m *Moment) bool {
	for words := 0; words < 2 && s.atLetter(); words++ { // a weekday, and a month
		word := s.word()
		s.skip(". ,-")
		if month, ahead := MonthInDate(word), *s; month > 0 && ahead.afterMonth(m, month) {
			*s = ahead
			return true
		}
		if !isWeekday(word) || s.rest == "" {
			return false
		}
	}
	return s.numericDate(m)
}

// afterMonth parses the rest of a date that begins with the name of its month.
func (s *scanner) afterMonth(m *Moment, month int) bool {
	first, digits := s.number()
	if digits == 0 && s.take(links...) != "" {
		first, digits = s.number()
	}
	if digits == 4 {
		m.Year, m.Month, m.Day, m.MonthOnly = first, month, 1, true
		return true
	}
	s.take("st", "nd", "rd", "th")
	s.skip(" .,-/")
	year, yearDigits := s.number()
	m.Year, m.Month, m.Day = year, month, first
	return digits > 0 && digits <= 2 && yearDigits == 4
}

// links are words between the parts of a date, as in "14 de marzo de 2026".
var links = []string{"del ", "de ", "of ", "d'"}

// numericDate parses a date that begins with a number.
func (s *scanner) numericDate(m *Moment) bool {
	first, digits := s.number()
	if digits == 0 || digits > 4 || digits == 3 || s.rest == "" {
		return false
	}
	s.take("st ", "nd ", "rd ", "th ", "er ", "º ")
	separator := s.separator()
	s.take(links...)
	if s.atLetter() {
		return s.aroundMonth(m, first, digits)
	}
	second, secondDigits := s.number()
	if separator == "" || secondDigits == 0 || secondDigits > 2 && digits == 4 {
		return false
	}
	if s.rest == "" && digits == 4 { // 2026-11
		m.Year, m.Month, m.Day, m.MonthOnly = first, second, 1, true
		return separator == "-" || separator == "/"
	}
	if secondDigits > 2 { // 11/2026
		m.Year, m.Month, m.Day, m.MonthOnly = second, first, 1, true
		return s.rest == "" && secondDigits == 4 && separator == "/"
	}
	if next := s.separator(); next == "" || (next == " ") != (separator == " ") {
		return false
	}
	third, thirdDigits := s.number()
	if digits == 4 {
		m.Year, m.Month, m.Day = first, second, third
		return thirdDigits > 0 && thirdDigits <= 2
	}
	m.Year, m.Month, m.Day = fullYear(third, thirdDigits), second, first
	m.yearLast, m.Swappable, m.ShortYear = true, separator != ".", thirdDigits == 2 && digits == 2
	return thirdDigits == 2 || thirdDigits == 4
}

// separator removes the character between two parts of a date, and the spaces around it.
func (s *scanner) separator() string {
	space := s.take(" ")
	s.skip(" ")
	separator := s.take("-", "/", ".")
	s.skip(" ")
	return cmp.Or(separator, space)
}

// aroundMonth parses the name of a month and the number behind it. The number before it is the day, or the year.
func (s *scanner) aroundMonth(m *Moment, first, digits int) bool {
	m.Month = MonthInDate(s.word())
	s.skip(" .,-/")
	s.take(links...)
	last, lastDigits := s.number()
	if digits == 4 {
		m.Year, m.Day = first, last
		return m.Month > 0 && lastDigits > 0 && lastDigits <= 2
	}
	m.Year, m.Day = fullYear(last, lastDigits), first
	return m.Month > 0 && (lastDigits == 2 || lastDigits == 4)
}

// fullYear completes a year of two digits.
func fullYear(year, digits int) int {
	if digits == 2 {
		return 2000 + year
	}
	return year
}
