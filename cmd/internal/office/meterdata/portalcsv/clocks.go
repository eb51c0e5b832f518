package portalcsv

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// clockOfDigits reads a time of day without a colon, such as 45 for 00:45, 0100 or 013000.
func clockOfDigits(digits string) (time.Duration, bool) {
	if !cell.IsDigits(digits) || len(digits) > 6 {
		return 0, false
	}
	number, _ := strconv.Atoi(digits) // it has digits only
	if len(digits) <= 4 {
		number *= 100
	}
	hour, minute, second := number/10_000, number/100%100, number%100
	clock := time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute + time.Duration(second)*time.Second
	return clock, minute < 60 && second < 60 && clock <= 24*time.Hour
}

// isDayFraction reports whether digits can be a part of a day, as spreadsheets keep times.
func isDayFraction(digits string) bool {
	return digits == "0" || strings.HasPrefix(digits, "0.") || strings.HasPrefix(digits, "0,")
}

// clockOfFraction returns the time of day for the decimals of a day. They are never exact; times in
// files have whole seconds.
func clockOfFraction(decimals string) (time.Duration, bool) {
	part, err := strconv.ParseInt((decimals + "0000000000")[:10], 10, 64)
	return time.Duration((part*86_400+5_000_000_000)/10_000_000_000) * time.Second, err == nil
}

// isHour reports whether a name is that of a time of day. Names such as "Peak hours usage" and
// "Periodo tarifario" are not.
func (l label) isHour() bool {
	return l.is(topicHour) && !l.is(topicEnergy) && !l.is(topicCategory) && l.direction() == ""
}

// hasClockNumbers reports whether the numbers of a column are times of day. Up to 100, they can
// count the intervals of the day.
func (c *column) hasClockNumbers() bool {
	return c.hasNumbers() && (c.fractions == c.numbers && !c.isWhole() || c.clocks == c.numbers && c.high > maxPeriod*million)
}

// parseClock parses the time of day beside a date.
func parseClock(text string) (start, end cell.Moment, isSpan, ok bool) {
	text = strings.TrimSpace(text)
	if clock, isClock := clockOfDigits(text); isClock {
		return cell.Moment{HasTime: true, Clock: clock}, end, false, true
	}
	if isDayFraction(text) && strings.Trim(text[1:], "0123456789") == text[1:2] {
		clock, _ := clockOfFraction(strings.TrimLeft(text[1:], ".,")) // it has digits only
		return cell.Moment{HasTime: true, Clock: clock}, end, false, true
	}
	start, end, isSpan, ok = cell.Span(text)
	return start, end, isSpan, ok && start.HasTime
}

// numbered matches the number of an interval within its day, such as 1, H01 or "3. Stunde", and the
// hours 0-1. A letter after it marks the hour that clocks repeat in autumn: 2A and 2B.
var numbered = lazyregexp.New(`^(?i:h|he|hour|hora|heure|stunde|std|uur|sp)?[ .]*([0-9]{1,3})( ?- ?[0-9]{1,2})?[ .]*(?i:a|b|\*|h|uhr|stunde|std)?$`)

// periodOf returns the number, and whether the cell has the end too.
func periodOf(text string) (number int, isRange, ok bool) {
	found := numbered.FindStringSubmatch(cell.Fold(strings.TrimSpace(text)))
	if found == nil {
		return 0, false, false
	}
	number, err := strconv.Atoi(found[1])
	return number, found[2] != "", err == nil && number <= maxPeriod
}

// periods returns the number of the first interval of a day, and the highest number, if a column
// numbers the intervals.
func (c *column) periods() (first, high int, ok bool) {
	if c.many || len(c.values) < 2 || c.numbers > 0 && !c.isWhole() || !c.hasNumbers() && c.texts < c.numbers+c.moments {
		return 0, 0, false
	}
	first = 1
	for text := range c.values {
		number, isRange, is := periodOf(text)
		if !is && newLabel(text).is(topicTotal) {
			continue
		}
		if !is {
			return 0, 0, false
		}
		high = max(high, number)
		if number == 0 || isRange {
			first = 0
		}
	}
	return first, high, high > 0
}

// hourPart is a column with the minute beside the hour, or with the number of its quarter.
type hourPart struct {
	column int
	first  int
	length time.Duration
}

func (l *layout) findHourPart() {
	for i, c := range l.columns {
		if l.isUsed(i) || len(c.label.words) != 1 || !c.hasNumbers() || !c.isWhole() || c.low < 0 {
			continue
		}
		word := c.label.words[0]
		isQuarter := slices.ContainsFunc([]string{"quarter", "viertel", "kwart", "quart", "cuarto"}, func(start string) bool { return strings.HasPrefix(word, start) })
		switch {
		case strings.HasPrefix(word, "minu") && c.high < 60*million:
			l.hourPart = hourPart{i, 0, time.Minute}
		case isQuarter && c.high <= 4*million:
			l.hourPart = hourPart{i, int(min(c.low/million, 1)), 15 * time.Minute}
		}
	}
}

// read returns the time since the hour began.
func (p hourPart) read(cells []string) (time.Duration, error) {
	if p.column == none {
		return 0, nil
	}
	number, err := strconv.Atoi(strings.TrimSpace(cellAt(cells, p.column)))
	if err != nil || number < p.first {
		return 0, errMoment
	}
	return time.Duration(number-p.first) * p.length, nil
}

// calendarWords are the names of columns with the parts of a date.
var calendarWords = [3]string{
	" year jahr ano annee anno jaar ar rok any vuosi ",
	" month monat mes mois mese maand manad maned miesiac kuukausi ",
	" day tag dia jour giorno dag dzien paiva ",
}

// findCalendar finds a date in several columns: year, month, and maybe day.
func (l *layout) findCalendar() {
	found := []int{none, none, none}
	for i, c := range l.columns {
		for part, words := range calendarWords {
			if len(c.label.words) == 1 && strings.Contains(words, " "+c.label.words[0]+" ") && found[part] == none && c.numbers+c.texts+c.moments > 0 {
				found[part] = i
			}
		}
	}
	if found[0] != none && found[1] != none && l.columns[found[0]].hasNumbers() {
		l.calendar = present(found...)
		l.start = found[0]
	}
}

// dateText returns the cell with the date, or the date that several columns have together.
func (l *layout) dateText(cells []string, date int) string {
	if len(l.calendar) == 0 || date != l.start {
		return cellAt(cells, date)
	}
	var parts []string
	for _, i := range l.calendar {
		parts = append(parts, strings.TrimSpace(cellAt(cells, i)))
	}
	if strings.Trim(parts[1], "0123456789") == "" {
		return strings.Join(parts, "-")
	}
	slices.Reverse(parts)
	return strings.Join(parts, " ") // 14 September 2026
}
