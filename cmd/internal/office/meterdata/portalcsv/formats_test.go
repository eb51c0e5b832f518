package portalcsv

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portals"
)

// TestFormats reads sample exports of portals. The files have the traits of real ones, with
// invented values. The sums were computed from the values by another program, which also wrote
// the files.
func TestFormats(t *testing.T) {
	formats, tested := portals.Formats(), map[string]bool{}
	for _, c := range []struct{ file, format, zone, want string }{
		{"datadis.csv", "datadis", "", "es0021000000000001aa import 35.998; es0021000000000001aa-export export 36.108"}, // with a day of 25 hours
		{"enedis.csv", "enedis", "", "m-12345678901234  49.538"},
		{"enedis-index.csv", "enedis-index", "", "m-12345678901234  72.36"},
		{"enphase.csv", "enphase", "America/Denver", "energy-produced  57.52; exported-to-grid export 40.203; imported-from-grid import 18.157"},
		{"enphase-site-report.csv", "enphase", "", "energy-produced  182.929"},
		{"eww-wels.csv", "eww-wels", "", "restnetzbezug--1-1-1.9.0-p.01- import 1.4"},
		{"eww-wels-netztarif.csv", "eww-wels-netztarif", "", "netztarif-n-gem-d11--1-1-1.9.0-p.01- import 1.4"},
		{"fronius-solarweb.csv", "fronius", "Europe/Vienna", "energie-ins-netz-eingespeist export 27.45693; energie-vom-netz-bezogen import 9.89745; pv-produktion  36.47538"},
		{"home-assistant-energy.csv", "home-assistant", "", "sensor.grid_export export 14.444; sensor.grid_import import 17.075; sensor.pv_energy  15.963"},
		{"home-assistant-energy.csv", "home-assistant-energy", "", "sensor.grid_export export 14.444; sensor.grid_import import 17.075; sensor.pv_energy  15.963"},
		{"home-assistant-history.csv", "home-assistant", "", "sensor.electricity_meter_export export 32.104; sensor.electricity_meter_import import 24.52"},
		{"liander.csv", "liander", "", "m-871000000000000001 import 17.8; m-871000000000000001-usage2 import 38.7"},
		{"octopus.csv", "octopus", "", "consumption import 42.148"},
		{"pge.csv", "pge", "", "m-0000000000 import 33.94; m-0000000000-export export 57.2"},
		{"pge-hourly.csv", "pge", "", "m-0000000000 import 46.2"},
		{"sce.csv", "sce", "", "m-222013-012345-export export 30.52; m-222013-012345-import import 15.8"},
		{"sdge.csv", "sdge", "", "m-05551234 import 33.8771; m-05551234-export export 57.5716"},
		{"shelly-em-gen1.csv", "shelly-em", "", "active-energy-wh  1.938; returned-energy-wh export 0.144"},
		{"shelly-3em.csv", "shelly", "", "a_total_act_energy  0.2590706; a_total_act_ret_energy export 0; b_total_act_energy  0.2223894; b_total_act_ret_energy export 0; " +
			"c_total_act_energy  0.0784263; c_total_act_ret_energy export 0.1818591"},
		{"sma-inverter.csv", "sma", "Europe/Berlin", "m-3004567890-metering.totwhout  41.208"},
		{"sma-three-registers.csv", "sma", "Europe/Berlin", "m-3004567890-metering.gridms.totwhin import 39; m-3004567890-metering.gridms.totwhout export 117; " +
			"m-3004567890-metering.totwhout  143"},
		{"solaredge.csv", "solaredge", "America/Chicago", "export export 51.54475; import import 18.31975; system-production  67.74425"},
	} {
		tested[c.format] = true
		f := formats[slices.IndexFunc(formats, func(f portals.Format) bool { return f.Name == c.format })]
		named, bare := f.Answers(), intervals.Options{TZ: mustZone(t, cmpZone(c.zone, f.Zone))}
		if c.zone != "" {
			named.TZ = bare.TZ
		}
		for how, options := range map[string]intervals.Options{"with its name": named, "without": bare} {
			got, err := readSample(c.file, options)
			if err != nil || got != c.want {
				t.Errorf("%s, %s: %v\ngot  %s\nwant %s", c.file, how, err, got, c.want)
			}
		}
	}
	for _, f := range formats {
		if !tested[f.Name] {
			t.Errorf("the format %s has no sample", f.Name)
		}
		if _, err := time.LoadLocation(f.Zone); err != nil {
			t.Error(err)
		}
	}
	if !slices.IsSortedFunc(formats, func(a, b portals.Format) int { return strings.Compare(a.Name, b.Name) }) {
		t.Error("the formats are not sorted by name")
	}
}

func cmpZone(zones ...string) string {
	for _, zone := range zones {
		if zone != "" {
			return zone
		}
	}
	return "UTC"
}

// readSample reads a file and returns the id, direction and energy of its meters.
func readSample(name string, o intervals.Options) (string, error) {
	b, err := intervals.NewBuilder(o)
	if err != nil {
		return "", err
	}
	if err := Read(b, []Part{{Open: func() (io.ReadCloser, error) { return os.Open(filepath.Join("testdata", "formats", name)) }}}); err != nil {
		return "", err
	}
	file, err := b.Build()
	if err != nil || file.Summary.Skipped > 0 {
		return "", fmt.Errorf("%w %v", err, file.Summary.Errors)
	}
	var meters []string
	for _, m := range file.Summary.Meters {
		meters = append(meters, fmt.Sprintf("%s %s %s", m.ID, m.Direction, m.KWh))
		if m.GapCount > 0 {
			return "", fmt.Errorf("%s has gaps: %v", m.ID, m.Gaps)
		}
	}
	return strings.Join(meters, "; "), nil
}

// TestSuggestedZone reads a file of a known portal without a time zone.
func TestSuggestedZone(t *testing.T) {
	if _, err := readSample("pge.csv", intervals.Options{}); err == nil || !strings.HasSuffix(err.Error(), "; or with --format pge, whose zone is America/Los_Angeles") {
		t.Error(err)
	}
}

// TestFewRegisters reads the daily readings of a register, without a word that says so. As energy,
// they would be the use of a factory. Only many of them are certain.
func TestFewRegisters(t *testing.T) {
	for days, want := range map[int]string{5: "--values register", 9: "--values register", 12: ""} {
		text := "time;F1 Wh\n"
		for day := range days {
			text += fmt.Sprintf("2026-09-%02dT00:00:00Z;%d\n", day+1, 1_009_905+3000*day+7*day*day)
		}
		b, err := intervals.NewBuilder(intervals.Options{})
		if err != nil {
			t.Fatal(err)
		}
		err = Read(b, []Part{{Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }}})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%d days: %v, want %q", days, err, want)
		}
	}
}

// TestSteadyEnergy reads energy that hardly changes. A register would have stood still.
func TestSteadyEnergy(t *testing.T) {
	text := "time;Energy Wh\n"
	for day := range 14 {
		text += fmt.Sprintf("2026-09-%02dT00:00:00Z;%d\n", day+1, 20_000+day)
	}
	b, err := intervals.NewBuilder(intervals.Options{})
	if err != nil {
		t.Fatal(err)
	}
	err = Read(b, []Part{{Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }}})
	if err == nil || !strings.Contains(err.Error(), "--values interval or --values register") {
		t.Errorf("%v, want a question", err)
	}
}

// TestLinesOfPivoted reads a file with a column for each hour and names the line of a bad value.
func TestLinesOfPivoted(t *testing.T) {
	text := "id,unit,2026-09-14T00:00:00Z,2026-09-14T01:00:00Z,2026-09-14T02:00:00Z\nA,kWh,1,2,1\nB,kWh,1,x y,1\n"
	b, err := intervals.NewBuilder(intervals.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := Read(b, []Part{{Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }}}); err != nil {
		t.Fatal(err)
	}
	file, err := b.Build()
	if s := file.Summary; err != nil || s.Rows != 5 || len(s.Errors) != 1 || s.Errors[0].Line != 3 {
		t.Errorf("%v %+v", err, s)
	}
}

// TestGroupsOfParts reads an archive in which another table is beside the energy.
func TestGroupsOfParts(t *testing.T) {
	part := func(name, text string) Part {
		return Part{Name: name, Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }}
	}
	energy := func(day int) string {
		return fmt.Sprintf("cups;fecha;hora;consumo_kWh\nES1;2026/09/%d;01:00;0,5\nES1;2026/09/%d;02:00;0,25\n", day, day)
	}
	powers := part("Potencias.csv", "cups;fecha;hora;potenciaMaxima_kW\nES1;2026/09/13;01:00;3,5\nES1;2026/09/14;02:00;4,25\n")
	for _, parts := range [][]Part{
		{part("Consumo_1.csv", energy(13)), powers, part("Consumo_2.csv", energy(14))},
		{powers, part("Consumo_1.csv", energy(13)), part("Consumo_2.csv", energy(14))},
	} {
		b, err := intervals.NewBuilder(intervals.Options{TZ: mustZone(t, "Europe/Madrid")})
		if err != nil {
			t.Fatal(err)
		}
		if err := Read(b, parts); err != nil {
			t.Fatal(err)
		}
		file, err := b.Build()
		if s := file.Summary; err != nil || len(s.Meters) != 1 || s.Meters[0].KWh != "1.5" || s.Skipped > 0 || len(s.Notes) != 1 || !strings.HasPrefix(s.Notes[0], "Potencias.csv was left out: no column of energy") {
			t.Errorf("%v %+v", err, s)
		}
	}
	// Two tables of average power have intervals of different lengths.
	b, err := intervals.NewBuilder(intervals.Options{TZ: time.UTC})
	if err != nil {
		t.Fatal(err)
	}
	quarters, hours := "time,Import kW\n", "time,Export kW\n"
	for i := range 8 {
		quarters += fmt.Sprintf("2026-09-13 %02d:%02d,4\n", i/4, i%4*15)
		hours += fmt.Sprintf("2026-09-13 %02d:00,3\n", i)
	}
	if err := Read(b, []Part{part("a", quarters), part("b", hours)}); err != nil {
		t.Fatal(err)
	}
	if file, err := b.Build(); err != nil || file.Summary.Meters[0].KWh != "24" || file.Summary.Meters[1].KWh != "8" {
		t.Errorf("%v %+v", err, file.Summary.Meters)
	}

	if b, err = intervals.NewBuilder(intervals.Options{TZ: time.UTC}); err != nil {
		t.Fatal(err)
	}
	if err := Read(b, []Part{powers}); err == nil {
		t.Error("a table of powers was read as energy")
	}
}
