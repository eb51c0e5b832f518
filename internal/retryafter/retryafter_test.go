package retryafter

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func TestPause(t *testing.T) {
	const theirClock = "Tue, 03 Mar 2015 09:00:00 GMT"
	for name, tt := range map[string]struct {
		retryAfter, date string
		want             time.Duration
	}{
		"absent":                {"", theirClock, 0},
		"words":                 {"soon", theirClock, 0},
		"negative":              {"-5", "", 0},
		"seconds":               {"75", theirClock, 75 * time.Second},
		"too many seconds":      {"3601", "", time.Hour},
		"seconds that overflow": {"99999999999999999999999", "", time.Hour},
		"the preferred form":    {"Tue, 03 Mar 2015 09:02:00 GMT", theirClock, 2 * time.Minute},
		"RFC 850":               {"Tuesday, 03-Mar-15 09:02:00 GMT", theirClock, 2 * time.Minute},
		"asctime":               {"Tue Mar  3 09:02:00 2015", theirClock, 2 * time.Minute},
		"a numeric zone":        {"Tue, 03 Mar 2015 10:02:00 +0100", theirClock, 2 * time.Minute},
		"the past":              {"Tue, 03 Mar 2015 08:59:59 GMT", theirClock, 0},
		"the far future":        {"Fri, 31 Dec 9999 23:59:59 GMT", theirClock, time.Hour},
		"a clock that is late":  {"Fri, 31 Dec 1999 12:00:30 GMT", "Fri, 31 Dec 1999 12:00:00 GMT", 30 * time.Second},
		"no Date":               {"Sat, 01 Jan 2000 00:00:40 GMT", "", 40 * time.Second},
		"a malformed Date":      {"Sat, 01 Jan 2000 00:00:40 GMT", "today", 40 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) { // its clock begins with the year 2000
			header := http.Header{"Retry-After": {tt.retryAfter}, "Date": {tt.date}}
			if got := Pause(header, time.Hour); got != tt.want {
				t.Errorf("%s: got %s, want %s", name, got, tt.want)
			}
		})
	}
}

func FuzzPause(f *testing.F) {
	f.Add("Tue Mar  3 09:02:00 2015", "Mon, 01 Jan 0001 00:00:00 GMT")
	f.Add("4294967296", "")
	f.Fuzz(func(t *testing.T, retryAfter, date string) {
		got := Pause(http.Header{"Retry-After": {retryAfter}, "Date": {date}}, time.Hour)
		if got < 0 || got > time.Hour {
			t.Errorf("the pause is %s", got)
		}
	})
}
