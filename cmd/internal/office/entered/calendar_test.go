package entered

import (
	"strings"
	"testing"
	"time"
)

func TestCalendarReadsDatesAsPeopleTypeThem(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		text, others string
		zone         *time.Location
		begin, end   string // a time in UTC, or a part of the error
	}{
		{"2026-12-31", "", nil, "2026-12-31 00:00", "2027-01-01 00:00"},
		{"2026-10-25", "", berlin, "2026-10-24 22:00", "2026-10-25 23:00"},
		{"2028-02", "", nil, "2028-02-01 00:00", "2028-03-01 00:00"},
		{"1.11.2026", "", nil, "2026-11-01 00:00", "2026-11-02 00:00"},
		{"31/12/2026", "", nil, "2026-12-31 00:00", "2027-01-01 00:00"},
		{"12/31/26", "", nil, "2026-12-31 00:00", "2027-01-01 00:00"},
		{"1 Nov 2026", "", nil, "2026-11-01 00:00", "2026-11-02 00:00"},
		{"November 1, 2026", "", nil, "2026-11-01 00:00", "2026-11-02 00:00"},
		{"01/11/2026", "", nil, "can be 2026-11-01 or 2026-01-11", "can be"},
		{"01/11/2026", "2026-12-31 05/05/2026", nil, "can be", "can be"},
		{"01/11/2026", "31/12/2026", nil, "2026-11-01 00:00", "2026-11-02 00:00"},
		{"01/11/2026", "12/31/2026", nil, "2026-01-11 00:00", "2026-01-12 00:00"},
		{"01/11/2026", "12/31/2026 31/12/2026", nil, "can be", "can be"},
		{"2026-12-31 9:30", "", berlin, "2026-12-31 08:30", "2026-12-31 08:30"},
		{"2026-12-31T18:00:00+02:00", "", berlin, "2026-12-31 16:00", "2026-12-31 16:00"},
		{"2026-12-31 00:00:00 UTC", "", berlin, "2026-12-31 00:00", "2026-12-31 00:00"},
		{"2026-12-31 00:00:00", "", nil, "2026-12-31 00:00", "the beginning or the end"},
		{"now", "", nil, "2026-12-27 11:00", "2026-12-27 11:00"},
		{"2d ago", "", nil, "2026-12-25 11:00", "2026-12-25 11:00"},
		{"2026-12-31 6:00 PM", "", nil, "want a day", "want a day"},
		{"2026-12-31 noon", "", nil, "want a day", "want a day"},
		{"2026-02-30", "", nil, "want a day", "want a day"},
		{"26-11-01", "", nil, "want a day", "want a day"},
		{"46387", "", nil, "want a day", "want a day"},
		{"1969-12-01", "", nil, "want a day", "want a day"},
		{"", "", nil, "want a day", "want a day"},
	} {
		c := Calendar{Zone: test.zone, Now: time.Date(2026, 12, 27, 11, 0, 0, 0, time.UTC)}
		for other := range strings.FieldsSeq(test.others) {
			c.Observe(other)
		}
		for i, read := range []func(string) (int64, error){c.Begin, c.End} {
			ms, err := read(test.text)
			got := time.UnixMilli(ms).UTC().Format(time.DateTime)
			if err != nil {
				got = err.Error()
			}
			if want := []string{test.begin, test.end}[i]; !strings.Contains(got, want) {
				t.Errorf("%q beside %q: %s, want %s", test.text, test.others, got, want)
			}
		}
	}
}

func FuzzCalendar(f *testing.F) {
	for _, text := range []string{"2026-12-31", "1.11.26 9:30", "2026-12", "Nov 1, 2026"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var c Calendar
		begin, _ := c.Begin(text)
		if end, err := c.End(text); err == nil && end < begin {
			t.Errorf("%q begins at %d and ends at %d", text, begin, end)
		}
	})
}
