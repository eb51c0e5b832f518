// Package retryafter reads the HTTP header Retry-After (RFC 9110, section 10.2.3).
package retryafter

import (
	"errors"
	"net/http"
	"strconv"
	"time"
)

// Pause returns the pause that a response asks for, up to longest. The header has seconds or a date. Pause compares a
// date with the response's own header Date, so the clocks of the two machines may differ. It returns 0 for a date in
// the past, and for a header that is absent or malformed.
func Pause(h http.Header, longest time.Duration) time.Duration {
	text := h.Get("Retry-After")
	seconds, err := strconv.ParseUint(text, 10, 32)
	if err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, longest)
	}
	until, err := parseDate(text)
	if err != nil {
		return 0
	}
	now, err := parseDate(h.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return min(max(until.Sub(now), 0), longest)
}

// parseDate reads the three forms of HTTP, and the form of mail with a numeric zone, which some libraries write instead.
func parseDate(text string) (time.Time, error) {
	if date, err := http.ParseTime(text); err == nil {
		return date, nil
	}
	return time.Parse(time.RFC1123Z, text)
}
