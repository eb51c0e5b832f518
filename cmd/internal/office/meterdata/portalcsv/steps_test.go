package portalcsv

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// outcomeOf returns the meters of a file with their energy, or the error.
func outcomeOf(text string, o intervals.Options) string {
	file, err := readFile(text, o)
	if err != nil {
		return err.Error()
	}
	var meters []string
	for _, m := range file.Summary.Meters {
		meters = append(meters, strings.TrimSpace(fmt.Sprintf("%s %s", m.Name, m.KWh)))
	}
	if file.Summary.Skipped > 0 {
		meters = append(meters, fmt.Sprintf("%d not used", file.Summary.Skipped))
	}
	return strings.Join(meters, "; ")
}

// TestStepsOfPower reads average power, whose energy depends on the distance of the times.
func TestStepsOfPower(t *testing.T) {
	hours := func(meter string, minutes, n int) string {
		return rows(n, "2026-09-14 00:00", time.Duration(minutes)*time.Minute, func(_ int, at time.Time) string { return meter + at.Format(",2006-01-02 15:04") + ",4" })
	}
	for text, want := range map[string]string{
		hours("a", 15, 8):                     "a 8",
		hours("a", 15, 8) + hours("b", 60, 6): "a 8; b 24",
	} {
		if got := outcomeOf("meter,time,kW\n"+text, intervals.Options{TZ: time.UTC}); !strings.HasPrefix(got, want) {
			t.Errorf("%s\ngot %s, want %s", text, got, want)
		}
	}
}

// TestRegistersAtMidnight reads registers that fall at midnight: those of a day, and exchanged ones.
func TestRegistersAtMidnight(t *testing.T) {
	for _, c := range []struct {
		name, want string
		step       time.Duration
		value      func(i int) float64
		n          int
	}{
		{name: "a register of the day", step: time.Hour, n: 48, want: "Zählerstand 23", value: func(i int) float64 { return 0.5 * float64(i%24) }},
		{name: "exchanged at midnight", step: time.Hour, n: 48, want: "Zählerstand 23; 1 not used", value: func(i int) float64 { return 45000*float64(1-i/24) + 0.5*float64(i%24) }},
		{name: "days of a register that passes 99999", step: 24 * time.Hour, n: 20, want: "Zählerstand 180; 1 not used", value: func(i int) float64 { return float64((99910 + 10*i) % 100000) }},
	} {
		text := "Zeit,Zählerstand (kWh)\n" + rows(c.n, "2026-09-14 00:00", c.step, func(i int, at time.Time) string { return at.Format("2006-01-02 15:04,") + fmt.Sprint(c.value(i)) })
		if got := outcomeOf(text, intervals.Options{TZ: time.UTC}); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

// TestSmallExport reads a home that feeds in a little energy by night. An inverter would not have
// produced any around midnight.
func TestSmallExport(t *testing.T) {
	text := "time,Energy (kWh)\n2026-09-14 00:00,0.5\n2026-09-14 01:00,0.5\n2026-09-14 02:00,0.6\n2026-09-14 03:00,-0.04\n2026-09-14 04:00,-0.05\n2026-09-14 05:00,0.5\n"
	if got, want := outcomeOf(text, intervals.Options{TZ: time.UTC}), "Energy 2.1; Energy-export 0.09"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestLengthsOfIntervals requires all energy, without gaps and at the right times.
func TestLengthsOfIntervals(t *testing.T) {
	run := func(start string, minutes, n int, value string) string {
		return rows(n, start, time.Duration(minutes)*time.Minute, func(i int, at time.Time) string { return at.Format("2006-01-02 15:04;") + value + strconv.Itoa(i%2) })
	}
	autumn := func(between string, times ...string) (text string) {
		for i := range len(times) - 1 {
			text += fmt.Sprintf("25.10.2026;%s%s%s;0,%d\n", times[i], between, times[i+1], 1+i%2)
		}
		return text
	}
	for _, c := range []struct{ name, text, want string }{
		{"hours, then quarters", "time;kWh\n" + run("2026-11-17 00:00", 60, 6, "1.") + run("2026-11-17 06:00", 15, 8, "0."), "14 values, 6.7 kWh, 11-17 00:00 to 11-17 08:00"},
		{"quarters, then more hours", "time;kWh\n" + run("2026-11-17 00:00", 15, 4, "0.") + run("2026-11-17 01:00", 60, 8, "1."), "12 values, 8.6 kWh, 11-17 00:00 to 11-17 09:00"},
		{"days, then hours", "time;kWh\n" + run("2026-11-10 00:00", 1440, 7, "9.") + run("2026-11-17 00:00", 60, 4, "1."), "11 values, 67.5 kWh, 11-10 00:00 to 11-17 04:00"},
		{"power with times at the end", "time;W\n" + run("2026-11-17 01:00", 60, 24, "100") + run("2026-11-18 00:30", 30, 48, "200"), "72 values, 72.024 kWh, 11-17 00:00 to 11-19 00:00"},
		{"bills", "Bill Date;kWh\n2026-09-24;484\n2026-08-26;568\n2026-07-25;497\n2026-06-25;494\n2026-05-27;668\n", "5 values, 2711 kWh, 04-27 00:00 to 09-24 00:00"},
		{"a long bill", "Bill Date;kWh\n2026-05-27;668\n2026-06-25;494\n2026-07-25;497\n2026-10-27;1500\n", "4 values, 3159 kWh, 04-27 00:00 to 10-27 00:00"},
		{"months", "Month;kWh\n2026-06-01;484\n2026-07-01;568\n2026-08-01;497\n2026-09-01;494\n", "4 values, 2043 kWh, 06-01 00:00 to 10-01 00:00"},
		{"quarters when clocks go back", "Datum;von;bis;kWh\n" + autumn(";", "02:00", "02:15", "02:30", "02:45", "02:00", "02:15", "02:30", "02:45", "03:00"), "8 values, 1.2 kWh, 10-25 02:00 to 10-25 03:00"},
		{"hours when clocks go back", "Datum;von;bis;kWh\n" + autumn(";", "00:00", "01:00", "02:00", "02:00", "03:00", "04:00"), "5 values, 0.7 kWh, 10-25 00:00 to 10-25 04:00"},
		{"both ends in one cell", "Datum;Zeit;kWh\n" + autumn(" - ", "01:30", "02:00", "02:30", "02:00", "02:30", "03:00"), "5 values, 0.7 kWh, 10-25 01:30 to 10-25 03:00"},
	} {
		zone := mustZone(t, "Europe/Vienna")
		file, err := readFile(c.text, intervals.Options{TZ: zone})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		m, at := file.Summary.Meters[0], func(ms int64) string { return time.UnixMilli(ms).In(zone).Format("01-02 15:04") }
		if got := fmt.Sprintf("%d values, %s kWh, %s to %s", m.Rows, m.KWh, at(m.From), at(m.To)); got != c.want || m.GapCount+file.Summary.Skipped > 0 {
			t.Errorf("%s: got %s, want %s; gaps %v, not used %v", c.name, got, c.want, m.Gaps, file.Summary.Errors)
		}
	}
}
