package portalcsv

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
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
