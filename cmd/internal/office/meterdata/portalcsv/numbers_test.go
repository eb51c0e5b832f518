package portalcsv

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// hourly writes one value per line, from 1 September 2026 on, between texts such as "time," and "".
func hourly(before, after string, values ...string) string {
	return every(time.Hour, before, after, values...)
}

func every(step time.Duration, before, after string, values ...string) string {
	return rows(len(values), "2026-09-01 00:00", step, func(i int, at time.Time) string {
		return before + at.Format("2006-01-02 15:04") + after + values[i]
	})
}

// numberFiles have numbers whose last three digits may be a fraction or thousands.
func numberFiles() []portalCase {
	const english, german, day = "Time,Energy (Wh)\n", "Zeit;Verbrauch (kWh)\n", 24 * time.Hour
	comma := intervals.Options{Decimal: intervals.DecimalComma}
	return append(append(unitPlaces(), powerTimes()...), []portalCase{
		{name: "thousandths of Wh", zone: "UTC", text: english + hourly("", ",", "412.125", "388.500", "401.375"), want: "Energy  1.202"},
		{name: "thousandths of Wh in quarters", zone: "UTC", text: english + every(15*time.Minute, "", ",", "112.125", "88.500", "101.375"), want: "Energy  0.302"},
		{name: "thousandths of W", zone: "UTC", text: "Zeit;Leistung (W)\n" + hourly("", ";", "412,125", "388,500", "401,375"), want: "Leistung  1.202"},
		{name: "thousandths beside a plain zero", zone: "UTC", text: german + every(day, "", ";", "12,340", "0", "15,125"), want: "Verbrauch import 27.465"},
		{name: "thousandths beside many plain zeros", zone: "UTC", text: german + every(day, "", ";", "2,340", "0", "0", "0", "5,125", "5,120", "5,130", "5,140", "5,120", "5,120", "5,125", "5,125"), want: "Verbrauch import 43.345"},
		{name: "thousands of Wh beside a small number", zone: "UTC", text: english + hourly("", ",", `"1,251"`, "950", "870"), want: "Energy  3.071"},
		{name: "thousands of Wh with points", zone: "UTC", text: "Zeit;Verbrauch (Wh)\n" + hourly("", ";", "1.251", "1.950", "2.870"), want: "Verbrauch import 6.071"},
		{name: "thousands of kWh in months", zone: "UTC", text: "Month,kWh\n2026-01,\"1,310\"\n2026-02,\"1,280\"\n2026-03,\"1,310\"\n", want: "kWh  3900"},
		{name: "a point where the comma is usual", zone: "UTC", text: german + hourly("", ";", "2.125", "1.500", "1.375"), want: "Verbrauch import 5"},
		{name: "the given mark", zone: "UTC", options: comma, text: english + hourly("", ",", `"1,125"`, `"1,500"`, `"1,375"`), want: "Energy  0.004"},
		{name: "decimal commas without quotes", zone: "UTC", text: "Datum,Verbrauch kWh\n" + hourly("", ",", "0", "0,412", "1,388", "0,401 kWh"), want: "Verbrauch kWh import 2.201"},
		{name: "decimal commas without quotes in two columns", zone: "UTC", text: "Datum,Stunde,Bezug kWh,Einspeisung kWh,Status\n01.09.2026,1,0,412,0,1,ok\n01.09.2026,2,0,388,0,1,ok\n", want: "Bezug kWh import 0.8; Einspeisung kWh export 0.2"},
		{name: "decimal commas without quotes or a known name", zone: "UTC", text: "Zeit,A\n" + hourly("", ",", "0,4", "1,388", "0,401"), want: "A  2.189"},
		{name: "thousands without quotes", zone: "UTC", text: english + hourly("", ",", "1,250", "950", "1,300"), want: "Energy  3.5"},
		{name: "Datadis with points", zone: "Europe/Madrid", text: "CUPS,Fecha,Hora,Consumo_kWh\nES01,2026/09/14,01:00,0.512\nES01,2026/09/14,02:00,0.4\nES01,2026/09/14,03:00,1.125\n", want: "ES01 import 2.037"},
	}...)
}

// unitPlaces name the unit of the values outside the header of their column.
func unitPlaces() []portalCase {
	const quarter = 15 * time.Minute
	table := "Zeit;Wert\n" + every(quarter, "", ";", "1,20", "1,60", "0,80", "1,20")
	want := "Wert  1.2"
	day := "Datum"
	for i := range 96 {
		day += time.Unix(int64(i)*900, 0).UTC().Format(";15:04")
	}
	typed := func(kind, value string) string {
		return hourly("M1,"+kind+",", ",", value, value)
	}
	var list []portalCase
	for _, title := range []string{"Lastgang, Leistung in kW", "Einheit kW", "1-1:1.29.0 [kW]", "1-1:1.29.0 kW", "Lastgang 2026 kW;;", "Kunde;Meier\nAnschluss (kVA);30\nWirkleistung (kW)"} {
		list = append(list, portalCase{name: title, zone: "UTC", text: title + "\n" + table, want: want})
	}
	for _, fact := range []string{"Anschlussleistung 30 kW", "Anschlussleistung (kW);30", "Maximum (kW): 5,2", "Lastgang KW 37", "Leistung (kW);Name\n30;Meier", "Preis in ct/kWh;30"} {
		list = append(list, portalCase{name: fact, zone: "UTC", text: fact + "\n\n" + table, want: "Wert  4.8"})
	}
	return append(list,
		portalCase{name: "kW above a row for each day", zone: "UTC", text: "Lastgang in kW\n" + day + "\n2026-09-14" + strings.Repeat(";1,5", 96) + "\n", want: "meter  36"},
		portalCase{name: "W and kW beside the numbers", zone: "UTC", text: "Time,Value\n" + every(quarter, "", ",", "1.2 kW", "1.6 kW", "800 W", "1.2 kW"), want: "Value  1.2"},
		portalCase{name: "MW", zone: "UTC", text: "Time,MW\n" + every(quarter, "", ",", "0.0012", "0.0016", "0.0008", "0.0012"), want: "MW  1.2"},
		portalCase{name: "kWh/h in quarters", zone: "UTC", text: "Zeit;Leistung (kWh/h)\n" + every(quarter, "", ";", "2,0", "2,0", "2,0", "2,0"), want: "Leistung  2"},
		portalCase{name: "kW in the type of all rows", zone: "Europe/Dublin", text: "MPRN,Read Value,Read Type,Read Date and End Time\n10000000001,0.400,Active Import Interval (kW),14-09-2026 01:30\n" +
			"10000000001,0.600,Active Import Interval (kW),14-09-2026 01:00\n10000000001,0.800,Active Import Interval (kW),14-09-2026 00:30\n", want: "10000000001  0.9"},
		portalCase{name: "kW in one type, and kvar in another", zone: "UTC", text: "Meter,Type,Time,Value\n" + typed("Active export (W)", "500") + typed("Reactive (kvar)", "7"), want: "M1 export 1"},
		portalCase{name: "kW and kWh of the same energy in rows", zone: "UTC", text: "Meter,Type,Time,Value\n" + typed("Import (W)", "500") + typed("Import (kWh)", "0.5"), want: "M1 import 1"},
	)
}

// powerTimes have average power at times that are not all equally far from each other.
func powerTimes() []portalCase {
	at := func(title string, minutes ...int) string {
		text := title + "\n"
		for _, m := range minutes {
			text += time.Date(2026, 9, 1, 10, m, 0, 0, time.UTC).Format("2006-01-02 15:04") + ",1200\n"
		}
		return text
	}
	const start, end = "Time,Power (W)", "Time to,Power (W)"
	return []portalCase{
		{name: "power at any time", zone: "UTC", text: at(start, 0, 1, 2, 30, 60), want: "Power  1.2"},
		{name: "power until any time", zone: "UTC", text: at(end, 0, 2, 3, 30, 60), want: "Power  1.2"},
		{name: "power in hours, then in quarters", zone: "UTC", text: at(start, 0, 60, 120, 135, 150, 165), want: "Power  3.6"},
		{name: "power until the end of hours, then of quarters", zone: "UTC", text: at(end, 60, 120, 180, 195, 210, 225), want: "Power  4.5"},
	}
}

// TestPowerWithGaps reads power that is unknown for some hours. The gap has no energy.
func TestPowerWithGaps(t *testing.T) {
	night := "Time,Power (W)\n"
	for i := range 24 {
		night += time.Date(2026, 9, 1, 18, 5*i+i/12*600, i%3, 0, time.UTC).Format(time.RFC3339) + ",1200\n"
	}
	for name, c := range map[string]struct {
		text string
		wh   uint64
	}{
		"an inverter that is off at night": {night, 2400},
		"a sensor that was unavailable": {"entity_id,state,last_changed\nsensor.house,1200 W,2026-09-01T08:00:00Z\nsensor.house,600 W,2026-09-01T08:30:00Z\nsensor.house,unavailable,2026-09-01T08:40:00Z\n" +
			"sensor.house,600 W,2026-09-01T12:40:00Z\nsensor.house,1200 W,2026-09-01T12:50:00Z\nsensor.house,0 W,2026-09-01T13:20:00Z\n", 1400},
	} {
		file, err := readFile(c.text, intervals.Options{})
		if err != nil || file.Summary.Skipped > 0 {
			t.Fatal(name, err, file.Summary.Errors)
		}
		// The seconds of the inverter's times differ.
		if m := file.Summary.Meters[0]; m.GapCount != 1 || m.Total < c.wh-c.wh/200 || m.Total > c.wh+c.wh/200 {
			t.Errorf("%s: %d Wh with %d gaps, want %d with one", name, m.Total, m.GapCount, c.wh)
		}
	}
}

// TestQuestions reads files that leave a decision open. Each answer must be one that the command
// knows, and lead to another result.
func TestQuestions(t *testing.T) {
	for name, c := range map[string]struct {
		text    string
		options intervals.Options
		want    string // part of the question
	}{
		"a home of 1 W, or 1 kW":            {text: "Zeit;Verbrauch (Wh)\n" + hourly("", ";", "1,251", "1,950", "2,870"), want: "--decimal point"},
		"an answer that the file disproves": {text: "Time,kWh\n" + hourly("", ",", "0.512", "0.125"), options: intervals.Options{Decimal: intervals.DecimalComma}, want: "--decimal point"},
		"a household or a factory":          {text: "Day,kWh\n" + every(24*time.Hour, "", ",", `"1,450"`, `"1,280"`, `"1,310"`), want: "--decimal point or --decimal comma"},
		"a number without a name":           {text: "Time,kWh\n" + hourly("", ",", "0.5,7", "0.4,8"), want: "--value-column"},
		"halves of one number only":         {text: "Time,Import kWh,Export kWh\n" + hourly("", ",", "0,5,0", "0,4,0"), want: "semicolons"},
		"power without a unit":              {text: "Zeit;Wirkleistung\n" + hourly("", ";", "1,5", "1,2"), want: "--unit kw"},
		"two units above the header":        {text: "Leistung in kW\nVerbrauch in kWh\nZeit;Wert\n" + hourly("", ";", "1,5", "1,2"), want: "--unit kw"},
	} {
		c.options.TZ = time.UTC
		_, err := readFile(c.text, c.options)
		if _, is := errors.AsType[*doubt.Question](err); !is || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want a question with %s", name, err, c.want)
		}
	}
}
