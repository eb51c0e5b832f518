package cell

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// timeOfDay parses a time. Only after a date may a point separate hours and minutes.
func (s *scanner) timeOfDay(m *Moment, afterDate bool) bool {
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
	m.HasTime = true
	m.Clock = time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute + time.Duration(second)*time.Second + fraction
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
func (s *scanner) zone(m *Moment) {
	ahead := scanner{strings.TrimLeft(s.rest, " ")}
	switch word := ahead.word(); word {
	case "":
	case "z", "utc", "gmt":
		m.HasOffset, *s = true, ahead
	default:
		if IsZone(word) {
			m.Zone, *s = word, ahead
		}
		return
	}
	// Between two times of day, a hyphen separates the ends of an interval.
	if offset, ok := ahead.offset(); ok && m.HasDate {
		m.Offset, m.HasOffset, *s = offset, true, ahead
	}
}

// Offset parses a UTC offset such as +02:00, and returns its seconds.
func Offset(text string) (seconds int, ok bool) { return (&scanner{text}).offset() }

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

// compact matches times such as 20260914T013000+0200.
var compact = lazyregexp.New(`^((?:19|20)[0-9]{2})([0-9]{2})([0-9]{2})[t ]([0-9]{2}):?([0-9]{2})(?::?([0-9]{2}))?($|[^0-9].*)`)

// separated writes the parts of a compact time apart.
func separated(text string) string {
	const date = len("20260914")
	if len(text) <= date || text[date] != 't' && text[date] != ' ' {
		return text
	}
	parts := compact.FindStringSubmatch(text)
	if parts == nil {
		return text
	}
	parts[6] = cmp.Or(parts[6], "00")
	return strings.Join(parts[1:4], "-") + " " + strings.Join(parts[4:7], ":") + parts[7]
}

// halfDay matches hours such as 12-1 PM, where the half of the day belongs to the end.
var halfDay = lazyregexp.New(`^(.*[ ,])?([0-9]{1,2})(?::([0-9]{2}))? ?(?:-|to) ?([0-9]{1,2})(?::([0-9]{2}))? ?([ap])[.]? ?m[.]?$`)

// fullHours converts such hours to those of 24 hours.
func fullHours(text string) string {
	if last := len(text) - 1; last < 0 || text[last] != 'm' && text[last] != 'M' && text[last] != '.' {
		return text
	}
	parts := halfDay.FindStringSubmatch(Fold(text))
	if parts == nil {
		return text
	}
	minutes := func(hour, minute string) int {
		h, _ := strconv.Atoi(hour) // they have digits only
		m, _ := strconv.Atoi(minute)
		return h%12*60 + m
	}
	const half = 12 * 60
	start, end := minutes(parts[2], parts[3]), minutes(parts[4], parts[5])
	length := (end - start + half) % half
	if parts[6] == "p" {
		end += half
	}
	start = (end - length + 2*half) % (2 * half)
	return fmt.Sprintf("%s%02d:%02d - %02d:%02d", parts[1], start/60, start%60, end/60, end%60)
}
