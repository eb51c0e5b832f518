package portalcsv

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// calendarCase is a file with the sum of its energy, and its first and last time in UTC.
type calendarCase struct{ name, text, want string }

// TestCalendar reads files with the dates, times and totals that portals and spreadsheets write.
// Local times are those of Berlin.
func TestCalendar(t *testing.T) {
	for _, c := range slices.Concat(totalRows(), zonedFiles(), shortDates(), timeForms(), dateColumns()) {
		file, err := readFlat(c.text, intervals.Options{TZ: mustZone(t, "Europe/Berlin")})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		var sums []string
		for _, m := range file.Summary.Meters {
			sums = append(sums, m.KWh)
		}
		at := func(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04") }
		got := fmt.Sprintf("%s kWh, %s to %s", strings.Join(sums, "+"), at(file.Summary.From), at(file.Summary.To))
		if got != c.want || file.Summary.Skipped > 0 {
			t.Errorf("%s:\ngot  %s\nwant %s; not used: %v", c.name, got, c.want, file.Summary.Errors)
		}
	}
}

// totalRows returns files whose energy is in some rows twice.
func totalRows() []calendarCase {
	const days = "28.09.2026;5\n29.09.2026;4\n30.09.2026;6\n"
	const threeDays = "15 kWh, 2026-09-27 22:00 to 2026-09-30 22:00"
	day := rows(24, "2026-09-14 00:00", time.Hour, func(_ int, at time.Time) string { return at.Format("02.01.2006 15:04") + ";0,5" })
	const oneDay = "12 kWh, 2026-09-13 22:00 to 2026-09-14 22:00"
	return []calendarCase{
		{"a month below its days", "Datum;kWh\n" + days + "September 2026;15\n", threeDays},
		{"a month above its days", "Datum;kWh\n09/2026;15\n" + days, threeDays},
		{"a year below its days", "Datum;kWh\n" + days + "2026;15\n", threeDays},
		{"weeks with their year", "Datum;kWh\n" + days + "2026-W40;15\n", threeDays},
		{"a range of dates below its days", "Datum;kWh\n" + days + "28.09.2026 - 30.09.2026;15\n", threeDays},
		{"weeks between days", "Datum;kWh\n27.09.2026;7\n28.09.2026;2\nKW 39;9\n29.09.2026;4\n30.09.2026;6\nKW 40;10\n", "19 kWh, 2026-09-26 22:00 to 2026-09-30 22:00"},
		{"a day below its hours", "Datum;kWh\n" + day + "14.09.2026;12,0\n", oneDay},
		{"a day above its hours", "Datum;kWh\n14.09.2026;12,0\n" + day, oneDay},
		{"a named total beside a date", "Datum;Uhrzeit;kWh\n" + strings.ReplaceAll(day, "2026 ", "2026;") + "14.09.2026;Tagessumme;12\n", oneDay},
		{"the highest value", "Zeit;kWh\n" + day + "Höchstwert am;14.09.2026 00:00;0,5\n", oneDay},
		{"a month before the days of the next one", "Datum;kWh\n08/2026;100\n01.09.2026;5\n02.09.2026;4\n03.09.2026;6\n", "115 kWh, 2026-07-31 22:00 to 2026-09-03 22:00"},
		{"months and the first days of the next one", "Datum;kWh\nJuli 2026;300\nAugust 2026;310\n01.09.2026;10\n02.09.2026;11\n", "631 kWh, 2026-06-30 22:00 to 2026-09-02 22:00"},
		{"midnights without a time", "Datum;kWh\n" + strings.ReplaceAll(day, " 00:00", "") + "15.09.2026;0,5\n", "12.5 kWh, 2026-09-13 22:00 to 2026-09-14 23:00"},
	}
}

// zonedFiles returns files that name the zone of their clocks.
func zonedFiles() []calendarCase {
	const hours = "2026-09-14 00:00;0,5\n2026-09-14 01:00;0,4\n2026-09-14 02:00;0,6\n"
	const utc, winter, local = "1.5 kWh, 2026-09-14 00:00 to 2026-09-14 03:00", "1.5 kWh, 2026-09-13 23:00 to 2026-09-14 02:00", "1.5 kWh, 2026-09-13 22:00 to 2026-09-14 01:00"
	return []calendarCase{
		{"UTC in the name of the column", "Time (UTC);kWh\n" + hours, utc},
		{"GMT in a name with the unit", "Date GMT;kWh\n" + hours, utc},
		{"an offset in the name", "Time [UTC+1];kWh\n" + hours, winter},
		{"UTC above", "Zeitzone: UTC\nZeit;kWh\n" + hours, utc},
		{"UTC beside a name above", "Time zone;UTC\nTime;Energy (kWh)\n" + hours, utc},
		{"winter time above", "Alle Zeiten in MEZ (ohne Sommerzeit)\nZeit;kWh\n" + hours, winter},
		{"a zone with its places", "Time zone: (UTC+01:00) Amsterdam, Berlin\nTime;kWh\n" + hours, local},
		{"the time of the download", "Created: 2026-09-16 10:00 UTC\nTime;kWh\n" + hours, local},
		{"a tariff of the winter", "Tarif: Winterzeit\nZeit;kWh\n" + hours, local},
		{"no zone", "Zeit;kWh\n" + hours, local},
	}
}

// timeForms returns files with three hours in the forms of spreadsheets, programs and people.
func timeForms() (list []calendarCase) {
	for _, f := range []struct{ name, header, rows string }{
		{"a half of the day in Spanish", "Fecha;kWh", "14/09/2026 12:00:00 a. m.|14/09/2026 01:00:00 a. m.|14/09/2026 02:00:00 a. m."},
		{"hours without minutes", "Date;Time;kWh", "9/14/2026;12-1 AM|9/14/2026;1-2 AM|9/14/2026;2-3 AM"},
		{"hours with one half", "Date;kWh", "Monday, September 14, 2026 12:00 - 1:00 AM|Monday, September 14, 2026 1:00 - 2:00 AM|Monday, September 14, 2026 2:00 - 3:00 AM"},
		{"a dot after the day", "Vrijeme;kWh", "14.09.2026. 00:00|14.09.2026. 01:00|14.09.2026. 02:00"},
		{"a dot after the year first", "Idő;kWh", "2026.09.14. 00:00|2026.09.14. 01:00|2026.09.14. 02:00"},
		{"a compact time", "timestamp;kWh", "20260914T000000+0200|20260914T010000+0200|20260914T020000+0200"},
		{"a compact date", "timestamp;kWh", "20260914 00:00|20260914 01:00|20260914 02:00"},
		{"a time of a browser", "Time;Energy (kWh)", "Mon Sep 14 2026 00:00:00 GMT+0200 (Central European Summer Time)|Mon Sep 14 2026 01:00:00 GMT+0200 (Central European Summer Time)|Mon Sep 14 2026 02:00:00 GMT+0200 (Central European Summer Time)"},
		{"a time of Java", "time;kWh", "2026-09-14T00:00+02:00[Europe/Berlin]|2026-09-14T01:00+02:00[Europe/Berlin]|2026-09-14T02:00+02:00[Europe/Berlin]"},
		{"four digits beside a date", "DATE;TIME;KWH", "20260914;0000|20260914;0100|20260914;0200"},
		{"six digits beside a date", "Datum;Uhrzeit;kWh", "14.09.2026;000000|14.09.2026;010000|14.09.2026;020000"},
		{"days with a decimal comma", "Datum;kWh", "46279,0000|46279,0416666667|46279,0833333333"},
		{"parts of a day beside a date", "Datum;Uhrzeit;kWh", "14.09.2026;0|14.09.2026;0,041666667|14.09.2026;0,083333333"},
		{"a date with midnight beside a time", "Datum;Zeit;kWh", "14.09.2026 00:00:00;00:00:00|14.09.2026 00:00:00;01:00:00|14.09.2026 00:00:00;02:00:00"},
		{"a time with the first date of a spreadsheet", "Datum;Zeit;kWh", "14.09.2026;30.12.1899 00:00:00|14.09.2026;30.12.1899 01:00:00|14.09.2026;30.12.1899 02:00:00"},
		{"a letter before the hour", "Date;Hour;kWh", "2026-09-14;H01|2026-09-14;H02|2026-09-14;H03"},
		{"ranges of hours", "Datum;Stunde;kWh", "14.09.2026;0-1|14.09.2026;1-2|14.09.2026;2-3"},
		{"hours with a name", "Datum;Stunde;kWh", "14.09.2026;1. Stunde|14.09.2026;2. Stunde|14.09.2026;3. Stunde"},
		{"a half of the day in Greek", "Date;kWh", "14/9/2026 12:00:00 πμ|14/9/2026 1:00:00 πμ|14/9/2026 2:00:00 πμ"},
		{"a minute beside the hour", "Date;Hour;Minute;kWh", "2026-09-14;0;0|2026-09-14;1;0|2026-09-14;2;0"},
		{"the parts of a date in columns", "Year;Month;Day;Hour;kWh", "2026;9;14;0|2026;9;14;1|2026;9;14;2"},
	} {
		text := f.header + "\n"
		for i, at := range strings.Split(f.rows, "|") {
			text += at + ";" + []string{"0,5", "0,4", "0,6"}[i] + "\n"
		}
		list = append(list, calendarCase{f.name, text, "1.5 kWh, 2026-09-13 22:00 to 2026-09-14 01:00"})
	}
	return list
}

// dateColumns returns files with other dates than one for each hour.
func dateColumns() []calendarCase {
	autumn := func(hours ...string) (text string) {
		for _, hour := range hours {
			text += "25.10.2026;" + hour + ";0,5\n"
		}
		return text
	}
	spring := "Datum;Von;Bis;kWh\n"
	for hour := range 24 {
		if hour != 2 { // Clocks go forward.
			spring += fmt.Sprintf("29.03.2026;%02d:00;%02d:00;0,5\n", hour, hour+1)
		}
	}
	const repeated = "2.5 kWh, 2026-10-24 22:00 to 2026-10-25 03:00"
	return []calendarCase{
		{"days in Spanish", "Fecha;kWh\n14 de marzo de 2026;5\n15 de marzo de 2026;4\n16 de marzo de 2026;6\n", "15 kWh, 2026-03-13 23:00 to 2026-03-16 23:00"},
		{"a first day with letters", "Date;kWh\n1er mars 2026;5\n2 mars 2026;4\n3 mars 2026;6\n", "15 kWh, 2026-02-28 23:00 to 2026-03-03 23:00"},
		{"quarter hours in two columns", "Date;Hour;Minute;kWh\n2026-09-14;0;0;1\n2026-09-14;0;15;1\n2026-09-14;0;30;1\n2026-09-14;0;45;1\n2026-09-14;1;0;1\n", "5 kWh, 2026-09-13 22:00 to 2026-09-13 23:15"},
		{"the quarter of the hour", "Datum;Stunde;Viertelstunde;kWh\n14.09.2026;0;1;1\n14.09.2026;0;2;1\n14.09.2026;0;3;1\n14.09.2026;0;4;1\n14.09.2026;1;1;1\n", "5 kWh, 2026-09-13 22:00 to 2026-09-13 23:15"},
		{"the lowest and the highest power beside the hour", "Date;Hour;Min;Max;kWh\n2026-09-14;0;1;5;1\n2026-09-14;1;2;6;1\n2026-09-14;2;0;7;1\n", "3 kWh, 2026-09-13 22:00 to 2026-09-14 01:00"},
		{"a year and a month in columns", "Jahr;Monat;kWh\n2026;1;310\n2026;2;280\n2026;3;300\n", "890 kWh, 2025-12-31 23:00 to 2026-03-31 22:00"},
		{"a column for each day", "Stunde;14.09.2026;15.09.2026\n" + rows(24, "2026-09-14 00:00", time.Hour, func(_ int, at time.Time) string { return at.Format("15:04") + ";0,5;0,25" }), "18 kWh, 2026-09-13 22:00 to 2026-09-15 22:00"},
		{"a column for each day, and hours by their ends", "Stunde;14.09.2026;15.09.2026\n" + rows(23, "2026-09-14 01:00", time.Hour, func(_ int, at time.Time) string { return at.Format("15:04") + ";0,5;0,25" }) + "00:00;0,5;-\n", "17.75 kWh, 2026-09-13 22:00 to 2026-09-15 21:00"},
		{"a repeated hour with a letter", "Datum;Stunde;kWh\n" + autumn("00", "01", "02", "2B", "03"), repeated},
		{"a repeated hour with a star", "Datum;Uhrzeit;kWh\n" + autumn("00:00", "01:00", "02:00", "02:00*", "03:00"), repeated},
		{"the start and the end of hours in spring", spring, "11.5 kWh, 2026-03-28 23:00 to 2026-03-29 22:00"},
		{"words for no value", "Zeit;kWh\n14.09.2026 00:00;0,5\n14.09.2026 01:00;0,5\n14.09.2026 02:00;k.A.\n14.09.2026 03:00;#N/A\n", "1 kWh, 2026-09-13 22:00 to 2026-09-14 00:00"},
	}
}

// shortDates returns files with years of two digits.
func shortDates() []calendarCase {
	hours := func(layout, start string, n int) string {
		return "Date,kWh\n" + rows(n, start, time.Hour, func(_ int, at time.Time) string { return at.Format(layout) + ",0.5" })
	}
	const one, three = "12 kWh, 2026-09-13 22:00 to 2026-09-14 22:00", "36 kWh, 2026-09-20 22:00 to 2026-09-23 22:00"
	return []calendarCase{
		{"one day with the year first", hours("06/01/02 15:04", "2026-09-14 00:00", 24), one},
		{"one day with the year last", hours("02/01/06 15:04", "2026-09-14 00:00", 24), one},
		{"one day with the month first", hours("01/02/06 15:04", "2026-09-14 00:00", 24), one},
		{"the year first and days above 20", hours("06-01-02 15:04", "2026-09-21 00:00", 72), three},
		{"the year last and days above 20", hours("02-01-06 15:04", "2026-09-21 00:00", 72), three},
		{"the year first with points", hours("06.01.02 15:04", "2026-09-14 00:00", 48), "24 kWh, 2026-09-13 22:00 to 2026-09-15 22:00"},
		{"old days above 20", hours("02/01/06 15:04", "2019-09-25 00:00", 48), "24 kWh, 2019-09-24 22:00 to 2019-09-26 22:00"},
		{"one day with points", hours("02.01.06 15:04", "2025-09-26 00:00", 24), "12 kWh, 2025-09-25 22:00 to 2025-09-26 22:00"},
		{"a header with the form", strings.Replace(hours("06/01/02 15:04", "2026-09-21 00:00", 24), "Date", "Date (yy/mm/dd)", 1), "12 kWh, 2026-09-20 22:00 to 2026-09-21 22:00"},
	}
}

// TestOpenYears reads files whose years can be first or last. Each answer gives other dates.
func TestOpenYears(t *testing.T) {
	for _, text := range []string{
		"Date,kWh\n26/09/25 00:00,0.5\n26/09/25 01:00,0.5\n",
		"Date,kWh\n25/09/19 00:00,0.5\n25/09/19 01:00,0.5\n",
		"Date,kWh\n25/12/23,3000\n25/12/24,3100\n25/12/25,3200\n",
	} {
		if _, err := readFile(text, intervals.Options{TZ: time.UTC}); err == nil || !strings.Contains(err.Error(), "--dates year-first or --dates day-first") {
			t.Errorf("no question about %q: %v", text, err)
		}
		for order, digits := range map[intervals.DateOrder]string{intervals.YearFirst: text[9:11], intervals.DayFirst: text[15:17]} {
			file, err := readFile(text, intervals.Options{TZ: time.UTC, Dates: order, Values: intervals.IntervalEnergy})
			if got := time.UnixMilli(file.Summary.From).UTC().Format("06"); err != nil || got != digits {
				t.Errorf("%s: begins in %s, want %s; %v", order, got, digits, err)
			}
		}
	}
}

// TestWinterTime reads a file with an abbreviation that may be meant for summer too.
func TestWinterTime(t *testing.T) {
	for name, noted := range map[string]bool{"Zeit (MEZ)": true, "Zeit (MEZ/MESZ)": false} {
		file, err := readFile(name+";kWh\n14.09.2026 00:00;5\n14.09.2026 01:00;4\n", intervals.Options{TZ: mustZone(t, "Europe/Berlin")})
		if err != nil || strings.Contains(fmt.Sprint(file.Summary.Notes), "--tz +01:00") != noted {
			t.Errorf("%s: %v, notes %q", name, err, file.Summary.Notes)
		}
	}
}

// TestFirstRow reads a file whose first time cannot be read. The row is no header.
func TestFirstRow(t *testing.T) {
	file, err := readFile("Date;kWh\nthe first;5\n2026-09-02;6\n2026-09-03;4\n", intervals.Options{TZ: time.UTC})
	if err != nil || file.Summary.Meters[0].KWh != "10" || file.Summary.Skipped != 1 {
		t.Errorf("%v, %+v", err, file.Summary)
	}
}

// TestCoveredRows reads a file with a row for a month that is not the sum of its days. The days
// count, and the row is a problem.
func TestCoveredRows(t *testing.T) {
	file, err := readFile("Datum;kWh\n28.09.2026;5\n29.09.2026;4\n30.09.2026;6\nSeptember 2026;150\n", intervals.Options{TZ: time.UTC})
	if err != nil || file.Summary.Meters[0].KWh != "15" || file.Summary.Skipped != 1 {
		t.Errorf("%v, %+v", err, file.Summary)
	}
}
