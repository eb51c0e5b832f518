package portalcsv

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// TestOpenDecisions reads files that have two meanings. The reader asks, or reads the answer that
// the zone, a name or an option gives.
func TestOpenDecisions(t *testing.T) {
	hours := func(format string) string {
		return rows(24, "2026-09-01 00:00", time.Hour, func(i int, at time.Time) string { return at.Format(format) + ",0.5" })
	}
	utc := intervals.Options{TZ: time.UTC}
	for _, c := range []struct {
		name, text string
		options    intervals.Options
		want       string // the meters, or a part of the question
		from       string // the start of the file in UTC
	}{
		{"months whose dates have a time of midnight", "time,kWh\n01/01/2026 00:00,310\n02/01/2026 00:00,280\n03/01/2026 00:00,310\n", utc, "--dates day-first or --dates month-first", ""},
		{"months with an end", "start,end,kWh\n01/01/2026 00:00,02/01/2026 00:00,310\n02/01/2026 00:00,03/01/2026 00:00,280\n", utc, "--dates day-first or --dates month-first", ""},
		{"months with a column of midnights", "date,time,kWh\n01/01/2026,00:00,310\n02/01/2026,00:00,280\n03/01/2026,00:00,310\n", utc, "--dates day-first or --dates month-first", ""},
		{"dates of a spreadsheet beside times", "date,time,kWh\n" + hours("2006-01-02 00:00:00,15:04"), utc, "kWh  12", "09-01 00:00"},
		{"EST without a zone", "time,kWh\n" + hours("2006-01-02 15:04 EST"), intervals.Options{}, "--tz America/New_York or --tz Australia/Sydney", ""},
		{"EST in America", "time,kWh\n" + hours("2006-01-02 15:04 EST"), intervals.Options{TZ: mustLoad("America/New_York")}, "kWh  12", "09-01 05:00"},
		{"EST in Australia", "time,kWh\n" + hours("2006-01-02 15:04 EST"), intervals.Options{TZ: mustLoad("Australia/Sydney")}, "kWh  12", "08-31 14:00"},
		{"CST in China", "time,kWh\n" + hours("2006-01-02 15:04 CST"), intervals.Options{TZ: mustLoad("Asia/Shanghai")}, "kWh  12", "08-31 16:00"},
		{"a day of UTC while London has summer time", "time,kWh\n" + hours("2006-01-02T15:04Z"), intervals.Options{TZ: mustLoad("Europe/London")}, "kWh  12", "09-01 00:00"},
		{"CST in a zone without it", "time,kWh\n" + hours("2006-01-02 15:04 CST"), utc, "--tz America/Chicago or --tz Asia/Shanghai", ""},
	} {
		file, err := readFlat(c.text, c.options)
		got := fmt.Sprint(err)
		if err == nil {
			var meters []string
			for _, m := range file.Summary.Meters {
				meters = append(meters, fmt.Sprintf("%s %s %s", m.Name, m.Direction, m.KWh))
			}
			got = strings.Join(meters, "; ")
		}
		if !strings.Contains(got, c.want) || err == nil && (got != c.want || file.Summary.Skipped > 0) {
			t.Errorf("%s: got %s, want %s; not used: %v", c.name, got, c.want, file.Summary.Errors)
		}
		if from := time.UnixMilli(file.Summary.From).UTC().Format("01-02 15:04"); c.from != "" && from != c.from {
			t.Errorf("%s: begins at %s, want %s", c.name, from, c.from)
		}
	}
}

// TestStrayReadings reads registers with wrong readings. Only the real energy counts, and each
// wrong reading is a problem.
func TestStrayReadings(t *testing.T) {
	for _, c := range []struct {
		name, values, want string
		skipped            int
		readings           bool // the file proves the readings of the register
	}{
		{"no wrong reading", "33000 33001 33001 33003", "3", 0, true},
		{"one of zero", "33000 0 33001 33002", "2", 1, true},
		{"several of zero", "33000 0 0 0 33001 33002", "2", 3, true},
		{"one of zero in a new register", "500 501 0 502 503", "3", 1, true},
		{"zero before the first reading", "0 500 501 502", "2", 1, false},
		{"one far too high", "33000 99999 33001 33002", "2", 1, true},
		{"an exchanged meter", "33000 33001 0 1 2", "3", 1, false},
		{"an exchanged meter that passes the old one", "5 6 0 2 4 6 8", "9", 1, false},
		{"a jump that stays", "33000 33001 99999999 99999999 99999999 99999999 99999999 99999999 99999999 99999999 99999999 99999999 99999999 99999999", "1", 1, false},
	} {
		text := "time,Meter reading (kWh)\n"
		for i, value := range strings.Fields(c.values) {
			text += fmt.Sprintf("2026-09-01 %02d:00,%s\n", i, value)
		}
		file, err := readFile(text, intervals.Options{TZ: time.UTC, Values: intervals.RegisterValue})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		_, proven, _ := file.Series[0].Readings(3)
		if m := file.Summary.Meters[0]; m.KWh != c.want || file.Summary.Skipped != c.skipped || proven != c.readings || m.PeakW > 5_000 {
			t.Errorf("%s: %s kWh, want %s; readings %t, want %t; peak %d W; not used: %v", c.name, m.KWh, c.want, proven, c.readings, m.PeakW, file.Summary.Errors)
		}
	}
}

// TestLostTimes reads a file whose last rows have no times. Each is compared with the sum of the
// rows above, which must not be computed for each of them.
func TestLostTimes(t *testing.T) {
	const good, lost = 20_000, 20_000
	text := "time,kWh\n" + rows(good, "2026-01-01 00:00", 5*time.Minute, func(i int, at time.Time) string { return at.Format("2006-01-02 15:04") + ",0.5" }) +
		strings.Repeat(",0.5\n", lost)
	file, err := readFile(text, intervals.Options{TZ: time.UTC, Values: intervals.IntervalEnergy})
	if err != nil || file.Summary.Skipped != lost || file.Summary.Meters[0].KWh != "10000" {
		t.Errorf("%v, %d rows not used, want %d", err, file.Summary.Skipped, lost)
	}
}
