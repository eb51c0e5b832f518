package fsm

import (
	"fmt"
	"testing"
	"time"
)

func checkParseDay(t *testing.T, text string) {
	want, err := time.Parse(time.DateOnly, text)
	if at, valid := parseDay(text); valid != (err == nil && want.Year() >= 1970) || (valid && at != want.UnixMilli()) {
		t.Errorf("%q begins at %d (%v), and for package time at %v (%v)", text, at, valid, want, err)
	}
}

func TestParseDay(t *testing.T) {
	for _, year := range []int{1969, 1970, 1972, 2000, 2027, 2028, 2100, 9999} {
		for month := range 14 {
			for day := range 33 {
				checkParseDay(t, fmt.Sprintf("%04d-%02d-%02d", year, month, day))
			}
		}
	}
	for _, text := range []string{"", "2027-1-05", "2027/01/05", "2027-01-05 ", "+027-01-05", "20270-1-05", "2027-01-0５"} {
		checkParseDay(t, text)
	}
}
