package portalcsv

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// partOf returns a text as a file.
func partOf(text string) []Part {
	return []Part{{Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }}}
}

// readFile reads a text as a file with interval values.
func readFile(text string, o intervals.Options) (intervals.File, error) {
	b, err := intervals.NewBuilder(o)
	if err != nil {
		return intervals.File{}, err
	}
	if err := Read(b, partOf(text)); err != nil {
		return intervals.File{Summary: *b.Summary()}, err
	}
	return b.Build()
}

// readFlat reads a file like readFile, and answers that values which never change are intervals. Tests of dates and
// layouts have such values, so that their sums are easy to check.
func readFlat(text string, o intervals.Options) (intervals.File, error) {
	file, err := readFile(text, o)
	if err != nil && strings.Contains(err.Error(), "never change") {
		o.Values = intervals.IntervalEnergy
		return readFile(text, o)
	}
	return file, err
}

// readAll reads a file and returns its points.
func readAll(input io.Reader, o intervals.Options) ([]intervals.Point, intervals.Summary, error) {
	text, err := io.ReadAll(input)
	if err != nil {
		return nil, intervals.Summary{}, err
	}
	f, err := readFlat(string(text), o)
	if err != nil {
		return nil, f.Summary, err
	}
	decimals := map[int]int{0: intervals.DefaultDecimals, intervals.WholeKWh: 0}
	if _, special := decimals[o.Decimals]; !special {
		decimals[o.Decimals] = o.Decimals
	}
	points, err := f.Points(decimals[o.Decimals])
	return points, f.Summary, err
}

func mustZone(t *testing.T, name string) *time.Location {
	t.Helper()
	zone, err := intervals.ParseZone(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// format writes each point as a line "meter time register", in UTC.
func format(points []intervals.Point) string {
	var text strings.Builder
	for _, p := range points {
		fmt.Fprintf(&text, "%s %s %d\n", p.Meter, time.UnixMilli(p.MeasuredAt).UTC().Format("01-02T15:04:05"), p.Register)
	}
	return text.String()
}

// unindent removes indentation and empty lines from a literal.
func unindent(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			out.WriteString(line + "\n")
		}
	}
	return out.String()
}

func TestRead(t *testing.T) {
	sydney, utc := mustZone(t, "Australia/Sydney"), time.UTC
	for _, c := range []struct {
		name    string
		options intervals.Options
		input   string
		want    string
		errors  []string // parts of the line errors, in order
	}{
		{
			name:    "the example of the package doc, long",
			options: intervals.Options{TZ: utc},
			input: `customer,from,kwh
				17,2013-10-05 00:00:00,0.056
				17,2013-10-05 00:30:00,0.052`,
			want: `m-17 10-05T00:00:00 0
				m-17 10-05T00:30:00 56
				m-17 10-05T01:00:00 108`,
		},
		{
			name:    "the example of the package doc, wide",
			options: intervals.Options{TZ: utc},
			input: `from,B01,B02
				2022-01-01 00:00,2.2758,1e-07
				2022-01-01 01:00,0.85116667,0.5`,
			want: `b01 01-01T00:00:00 0
				b02 01-01T00:00:00 0
				b01 01-01T01:00:00 2275
				b02 01-01T01:00:00 0
				b01 01-01T02:00:00 3126
				b02 01-01T02:00:00 500`,
		},
		{
			name:    "energy below a watt-hour is carried into the next interval",
			options: intervals.Options{TZ: utc, Values: intervals.IntervalEnergy},
			input: `meter,time,kwh
				a,2022-01-01 00:00,0.0004
				a,2022-01-01 00:30,0.0004
				a,2022-01-01 01:00,0.0004
				a,2022-01-01 01:30,8e-04`,
			want: `a 01-01T00:00:00 0
				a 01-01T00:30:00 0
				a 01-01T01:00:00 0
				a 01-01T01:30:00 1
				a 01-01T02:00:00 2`,
		},
		{
			name:    "watts over a quarter of an hour",
			options: intervals.Options{Unit: intervals.W},
			input: `timestamp,inverter
				2022-01-01T00:00:00Z,1000
				2022-01-01T00:15:00Z,1
				2022-01-01T00:30:00Z,3`,
			want: `inverter 01-01T00:00:00 0
				inverter 01-01T00:15:00 250
				inverter 01-01T00:30:00 250
				inverter 01-01T00:45:00 251`,
		},
		{
			name:    "watt-hours in a register of whole kilowatt-hours",
			options: intervals.Options{TZ: utc, Unit: intervals.Wh, Decimals: intervals.WholeKWh},
			input: `meter,time,wh
				a,2022-01-01 00:00,900
				a,2022-01-01 00:30,200`,
			want: `a 01-01T00:00:00 0
				a 01-01T00:30:00 0
				a 01-01T01:00:00 1`,
		},
		{
			name:    "a start and an interval instead of times",
			options: intervals.Options{Start: time.Date(2022, 6, 1, 0, 0, 0, 0, utc), Interval: time.Hour, MeterColumns: []string{"B*"}},
			input: `row,month,hour,B01,B02,note
				0,6,1,1,0.5,x
				1,6,2,,0.5,x
				2,6,3,1,0.5,x`,
			want: `b01 06-01T00:00:00 0
				b02 06-01T00:00:00 0
				b01 06-01T01:00:00 1000
				b02 06-01T01:00:00 500
				b02 06-01T02:00:00 1000
				b01 06-01T03:00:00 2000
				b02 06-01T03:00:00 1500`,
		},
		{
			name:    "columns of the calendar or of words are not meters",
			options: intervals.Options{Start: time.Date(2022, 6, 1, 0, 0, 0, 0, utc), Interval: time.Hour},
			input: `row,month,hour,B01,outlier
				0,6,1,1,FALSE`,
			want: `b01 06-01T00:00:00 0
				b01 06-01T01:00:00 1000`,
		},
		{
			name:    "gaps and an unordered file",
			options: intervals.Options{TZ: utc, Values: intervals.IntervalEnergy, Interval: 30 * time.Minute},
			input: `meter,time,kwh
				a,2022-01-01 03:00,3
				a,2022-01-01 00:00,1
				a,2022-01-01 00:30,
				a,2022-01-01 01:00,1`,
			want: `a 01-01T00:00:00 0
				a 01-01T00:30:00 1000
				a 01-01T01:30:00 2000
				a 01-01T03:30:00 5000`,
		},
		{
			name:    "clocks go forward, skipped times occur twice, no energy is lost",
			options: intervals.Options{TZ: sydney, ValueColumn: "general_supply_kwh"},
			input: `customer_id,reading_datetime,general_supply_kwh,controlled_load_kwh
				1,2013-10-06 01:00:00,0.1,9
				1,2013-10-06 01:30:00,0.1,9
				1,2013-10-06 02:00:00,1.372,9
				1,2013-10-06 02:00:00,0.552,9
				1,2013-10-06 02:30:00,1.454,9
				1,2013-10-06 02:30:00,0.296,9
				1,2013-10-06 04:00:00,0.132,9`,
			want: `m-1 10-05T15:00:00 0
				m-1 10-05T15:30:00 100
				m-1 10-05T16:00:00 200
				m-1 10-05T16:15:00 1572
				m-1 10-05T16:30:00 2124
				m-1 10-05T16:45:00 3578
				m-1 10-05T17:00:00 3874
				m-1 10-05T17:30:00 4006`,
		},
		{
			name:    "clocks go back, the second row is the later hour",
			options: intervals.Options{TZ: sydney, Values: intervals.IntervalEnergy},
			input: `customer_id,reading_datetime,kwh
				1,2013-04-07 01:30:00,1
				1,2013-04-07 02:00:00,2
				1,2013-04-07 02:00:00,4
				1,2013-04-07 02:30:00,3
				1,2013-04-07 02:30:00,5
				1,2013-04-07 03:00:00,6`,
			want: `m-1 04-06T14:30:00 0
				m-1 04-06T15:00:00 1000
				m-1 04-06T15:30:00 3000
				m-1 04-06T16:00:00 6000
				m-1 04-06T16:30:00 10000
				m-1 04-06T17:00:00 15000
				m-1 04-06T17:30:00 21000`,
		},
		{
			name:    "bad rows are skipped and named",
			options: intervals.Options{TZ: utc, Interval: 30 * time.Minute},
			input: `meter,time,kwh
				a,2022-01-01 00:00,1
				a,2022-01-01 00:30,0.5 m3
				a,2022-01-01 01:00,much
				a,2022-01-01 00:00,7
				a,yesterday,1
				a,2022-01-01 01:30
				,2022-01-01 01:30,1
				` + strings.Repeat("x", 65) + `,2022-01-01 01:30,1
				a,2022-01-01 01:30,99999999999999999999
				a,2022-01-01 01:30,9999999999999999999e3
				a,2022-01-01 02:00,2`,
			want: `a 01-01T00:00:00 0
				a 01-01T00:30:00 1000
				a 01-01T02:30:00 3000`,
			errors: []string{
				`line 3, meter "a": value "0.5 m3": its unit is not one of energy`, `line 4, meter "a": value "much": not a number`,
				`line 5, meter "a": time "2022-01-01 00:00": duplicate row`, `line 6, meter "a": time "yesterday": invalid time`,
				`line 7, meter "a": 2 fields`, `line 8: the row names no meter`, `line 9, meter "` + strings.Repeat("x", 65) + `": invalid meter name`,
				`line 10, meter "a": value "99999999999999999999": too many digits`,
				`line 11, meter "a": value 9999999999999999999000: it would be an average power of`,
			},
		},
		{
			name:    "a value too large for the register",
			options: intervals.Options{TZ: utc, Interval: time.Hour},
			input: `meter,time,kwh
				a,2022-01-01 00:00,1
				a,2022-01-01 01:00,9e18
				a,2022-01-01 02:00,1`,
			want: `a 01-01T00:00:00 0
				a 01-01T01:00:00 1000
				a 01-01T03:00:00 2000`,
			errors: []string{`line 3, meter "a": value 9000000000000000000: it would be an average power of 9223372036854 kW, unlike the others`},
		},
		{
			name:    "a column with values below zero only counts the energy of the other direction",
			options: intervals.Options{TZ: utc, Interval: time.Hour},
			input: `time,A,B
				2022-01-01 00:00,1,
				2022-01-01 01:00,1,-1`,
			want: `a 01-01T00:00:00 0
				a 01-01T01:00:00 1000
				b 01-01T01:00:00 0
				a 01-01T02:00:00 2000
				b 01-01T02:00:00 1000`,
		},
		{
			name:    "the limits select the first meters and rows",
			options: intervals.Options{TZ: utc, Interval: time.Hour, Limit: intervals.Limit{Meters: 2, RowsPerMeter: 1}},
			input: `meter,time,kwh
				a,2022-01-01 00:00,1
				b,2022-01-01 00:00,2
				c,2022-01-01 00:00,3
				a,2022-01-01 01:00,4`,
			want: `a 01-01T00:00:00 0
				b 01-01T00:00:00 0
				a 01-01T01:00:00 1000
				b 01-01T01:00:00 2000`,
		},
		{
			name:    "byte order mark, CRLF and quotes",
			options: intervals.Options{TZ: utc, Interval: time.Hour, MeterColumn: "Meter, No.", TimeColumn: "When", ValueColumn: "Sum"},
			input:   "\xef\xbb\xbf\"Meter, No.\",When,Sum\r\n\"A 1\",2022-01-01 00:00:00,\"0.5\"\r\n",
			want: `a-1 01-01T00:00:00 0
				a-1 01-01T01:00:00 500`,
		},
		{
			name:    "rows closer together than the interval is long",
			options: intervals.Options{TZ: sydney, Interval: time.Hour},
			input: `meter,time,kwh
				a,2013-10-06 01:30:00,1
				a,2013-10-06 02:00:00,1
				a,2013-10-06 02:00:00,1`,
			want: `a 10-05T15:30:00 0
				a 10-05T16:30:00 1000
				a 10-05T16:45:00 2000
				a 10-05T17:00:00 3000`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			input := c.input
			if !strings.Contains(input, "\r") {
				input = unindent(input)
			}
			points, summary, err := readAll(strings.NewReader(input), c.options)
			if err != nil {
				t.Fatal(err)
			}
			if got := format(points); got != unindent(c.want) {
				t.Errorf("got\n%swant\n%s", got, unindent(c.want))
			}
			if summary.Skipped != len(c.errors) || len(summary.Errors) != len(c.errors) {
				t.Errorf("%d skipped, want %d: %v", summary.Skipped, len(c.errors), summary.Errors)
			}
			for i := range min(len(c.errors), len(summary.Errors)) {
				if got := summary.Errors[i].Error(); !strings.HasPrefix(got, c.errors[i]) {
					t.Errorf("error %d is %q, want it to begin with %q", i, got, c.errors[i])
				}
			}
			// With Strict, the first of these errors ends the reading.
			c.options.Strict = true
			_, _, err = readAll(strings.NewReader(input), c.options)
			var line intervals.LineError
			if errors.As(err, &line) != (len(c.errors) > 0) || err == nil != (len(c.errors) == 0) {
				t.Errorf("with Strict, the error is %v", err)
			}
		})
	}
}

func TestReadRefuses(t *testing.T) {
	start := time.Date(2022, 1, 1, 0, 0, 0, 0, time.UTC)
	long := "meter,time,kwh\na,2022-01-01 00:00,1\na,2022-01-01 01:00,1\n"
	for _, c := range []struct {
		name    string
		options intervals.Options
		input   string
		want    string
	}{
		{"an empty file", intervals.Options{}, "", "the file is empty"},
		{"only a header", intervals.Options{}, "meter,time,kwh\n", "no value"},
		{"no usable value", intervals.Options{TZ: time.UTC}, "meter,time,kwh\na,2022-01-01 00:00,much\n", "no column of numbers"},
		{"only a value that overflows", intervals.Options{TZ: time.UTC, Interval: time.Hour}, "meter,time,kwh\na,2022-01-01 00:00,9e18\n", "the only reading of a register"},
		{"times without a zone", intervals.Options{}, long, "--tz"},
		{"an unknown interval", intervals.Options{TZ: time.UTC}, "meter,time,kwh\na,2022-01-01 00:00,1\n", "--interval"},
		{"a broken quote", intervals.Options{TZ: time.UTC}, "meter,time,kwh\na,2022-01-01 00:00,\"1\nb", "reading the file"},
		{"two meters with one id", intervals.Options{TZ: time.UTC}, "meter,time,kwh\nA b,2022-01-01 00:00,1\na-b,2022-01-01 00:00,1\n", `"A b" and "a-b" have the same id "a-b"`},
		{"two columns with one id", intervals.Options{Start: start, Interval: time.Hour}, "B 1,b-1\n1,2\n", `"B 1" and "b-1" have the same id`},
		{"a missing meter column", intervals.Options{MeterColumn: "nmi"}, long, `no meter column "nmi"`},
		{"a missing value column", intervals.Options{ValueColumn: "mwh"}, long, `no value column "mwh"`},
		{"no recognizable value column", intervals.Options{Unit: intervals.W}, long, "--value-column"},
		{"no recognizable time column", intervals.Options{}, "meter,at,kwh\na,b,1\n", "--time-column"},
		{"no time column in a wide file", intervals.Options{}, "row,B01\n0,1\n", "set --start and --interval"},
		{"a pattern without a match", intervals.Options{Start: start, Interval: time.Hour, MeterColumns: []string{"C*"}}, "row,B01\n0,1\n", `no meter column "C*"`},
		{"an invalid pattern", intervals.Options{Start: start, Interval: time.Hour, MeterColumns: []string{"[B"}}, "row,B01\n0,1\n", "pattern"},
		{"no column of numbers", intervals.Options{Start: start, Interval: time.Hour}, "row,B01\n0,yes\n", "--meter-columns"},
		{"a start for a long file", intervals.Options{Layout: intervals.Long, Start: start, Interval: time.Hour}, long, "cannot replace its time column"},
		{"meter columns for a long file", intervals.Options{Layout: intervals.Long, MeterColumns: []string{"a"}}, long, "use --meter-column instead"},
		{"value and meter columns", intervals.Options{ValueColumn: "kwh", MeterColumns: []string{"kwh"}}, long, "exclude each other"},
		{"a start without an interval", intervals.Options{Start: start}, long, "without --interval"},
		{"a start and a time column", intervals.Options{Start: start, Interval: time.Hour, TimeColumn: "time"}, long, "one of them"},
		{"an unknown unit", intervals.Options{Unit: "gwh"}, long, "unknown unit"},
		{"an unknown layout", intervals.Options{Layout: "tall"}, long, "unknown layout"},
		{"too many decimals", intervals.Options{Decimals: 10}, long, "decimals"},
		{"an interval too short", intervals.Options{Interval: time.Millisecond}, long, "interval 1ms"},
		{"an interval too long", intervals.Options{Interval: intervals.MaxInterval + time.Second}, long, "interval 744h0m1s"},
		{"an interval with a fraction of a millisecond", intervals.Options{Interval: time.Second + time.Nanosecond}, long, "whole milliseconds"},
		{"a negative limit", intervals.Options{Limit: intervals.Limit{Meters: -1}}, long, "negative"},
		{"a start before 1970", intervals.Options{Start: start.AddDate(-100, 0, 0), Interval: time.Hour}, long, "1970"},
		{"a line above the limit", intervals.Options{TZ: time.UTC}, long + strings.Repeat("x", intervals.MaxLineBytes+1), "longer than"},
	} {
		t.Run(c.name, func(t *testing.T) {
			points, _, err := readAll(strings.NewReader(c.input), c.options)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v and %d points, want an error with %q", err, len(points), c.want)
			}
		})
	}
}

// TestRecordsAreCounted checks that rows without a value count too.
func TestRecordsAreCounted(t *testing.T) {
	b, err := intervals.NewBuilder(intervals.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for range intervals.MaxRows - 1 {
		if err := b.CountRecord(1); err != nil {
			t.Fatal(err)
		}
	}
	text := "meter,time,kwh\na,2022-01-01 00:00Z,\n"
	if err := Read(b, partOf(text)); err != nil {
		t.Errorf("the last record: %v", err)
	}
	if err := Read(b, partOf(text)); err == nil || !strings.Contains(err.Error(), "line 2: the file has more than 8388608 records") {
		t.Errorf("one record more: %v", err)
	}
}

func TestSummary(t *testing.T) {
	_, summary, err := readAll(strings.NewReader(unindent(`
		household,when,import_kwh
		Kyoto 7,2022-01-01 00:30,
		Kyoto 7,2022-01-01 00:00,1.5
		9,2022-01-01 01:00,0.25
		9,2022-01-01 01:30,0.0001
		9,2022-01-01 01:00,0.75
	`)), intervals.Options{TZ: time.UTC, TimeColumn: "when"})
	if err != nil {
		t.Fatal(err)
	}
	errs := summary.Errors
	summary.Errors = nil
	at := func(hour, minute int) int64 { return time.Date(2022, 1, 1, hour, minute, 0, 0, time.UTC).UnixMilli() }
	want := intervals.Summary{
		Layout: intervals.Long, MeterColumn: "household", TimeColumn: "when", ValueColumns: []string{"import_kwh"},
		Understood: intervals.Understood{Encoding: "UTF-8", Separator: "comma", Decimal: intervals.DecimalPoint, Labels: intervals.LabelStart},
		Columns:    []intervals.Column{{Name: "household", Role: "meter"}, {Name: "when", Role: "time"}, {Name: "import_kwh", Role: "energy"}},
		Titles:     []string{"household", "when", "import_kwh"},
		Zone:       time.UTC, Day: intervals.Day{Date: "2022-01-01", From: at(0, 0), To: at(24, 0)},
		Interval: 30 * time.Minute,
		From:     at(0, 0),
		To:       at(2, 0),
		Meters: []intervals.MeterSummary{
			{ID: "kyoto-7", Name: "Kyoto 7", Direction: intervals.Import, Unit: intervals.KWh, Kind: intervals.IntervalEnergy, DayKWh: "1.5", Rows: 1, From: at(0, 0), To: at(0, 30), KWh: "1.5", Total: 1500, PeakW: 3000},
			{ID: "m-9", Name: "9", Direction: intervals.Import, Unit: intervals.KWh, Kind: intervals.IntervalEnergy, DayKWh: "0.2501", Rows: 2, From: at(1, 0), To: at(2, 0), KWh: "0.2501", Total: 250, PeakW: 500},
		},
		Rows: 3, Empty: 1, Skipped: 1,
	}
	summary.Layouts = nil // package meterdata tests them
	if !reflect.DeepEqual(summary, want) {
		t.Errorf("got\n%+v\nwant\n%+v", summary, want)
	}
	if len(errs) != 1 || errs[0].Line != 6 || errs[0].Meter != "9" {
		t.Errorf("errors %v", errs)
	}
}

// TestSeries checks one meter with a gap in several resolutions, and after a shift in time.
func TestSeries(t *testing.T) {
	b, err := intervals.NewBuilder(intervals.Options{TZ: time.UTC, Unit: intervals.Wh, QualityColumn: "flag", ExportColumn: "out"})
	if err != nil {
		t.Fatal(err)
	}
	if err := Read(b, partOf(unindent(`
		meter,time,wh,out,flag
		a,2022-01-01 00:00,1500,,Good
		a,2022-01-01 00:30,0.5,,Good
		a,2022-01-01 01:30,1,0.25,S14 (late)
	`))); err != nil {
		t.Fatal(err)
	}
	file, err := b.Build()
	if err != nil || len(file.Series) != 2 {
		t.Fatal(err, len(file.Series))
	}
	minutes := func(points []intervals.Point) (texts []string) {
		base := time.Date(2022, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
		for _, p := range points {
			texts = append(texts, fmt.Sprintf("%d-%d %d %s", (p.IntervalStart-base)/60_000, (p.MeasuredAt-base)/60_000, p.Register, p.Quality))
		}
		return texts
	}
	for decimals, want := range map[int][]string{
		3:  {"0-0 0 good", "0-30 1500 good", "30-60 1500 good", "90-120 1501 s14--late-"},
		4:  {"0-0 0 good", "0-30 15000 good", "30-60 15005 good", "90-120 15015 s14--late-"},
		0:  {"0-0 0 good", "0-30 1 good", "30-60 1 good", "90-120 1 s14--late-"},
		-3: {"0-0 0 good", "0-30 0 good", "30-60 0 good", "90-120 0 s14--late-"},
	} {
		points, err := file.Series[0].Points(decimals)
		if got := minutes(points); err != nil || !slices.Equal(got, want) {
			t.Errorf("with %d decimals: %v %q, want %q", decimals, err, got, want)
		}
	}
	if _, err := file.Series[0].Points(18); err != nil {
		t.Error(err)
	}
	if _, err := file.Series[0].Points(19); err == nil {
		t.Error("19 decimals were accepted")
	}
	m, out := file.Summary.Meters[0], file.Summary.Meters[1]
	if m.KWh != "1.5015" || m.GapCount != 1 || m.Missing != 30*time.Minute || m.Gaps[0].To-m.Gaps[0].From != 1_800_000 || m.Qualities["good"] != 2 || m.Direction != intervals.Import {
		t.Errorf("the summary of the import is %+v", m)
	}
	if out.ID != "a-export" || out.KWh != "0.00025" || out.Direction != intervals.Export || out.Rows != 1 {
		t.Errorf("the summary of the export is %+v", out)
	}
	before := file.Summary.To
	file.ShiftTime(60_000)
	points, err := file.Points(3)
	if err != nil || points[0].MeasuredAt != file.Summary.From || file.Summary.To != before+60_000 || file.Summary.Meters[0].To != before+60_000 ||
		file.Summary.Meters[0].Gaps[0].To-file.Summary.Meters[0].From != 90*60_000 {
		t.Errorf("moved by a minute: %v, %+v", err, file.Summary)
	}
}

func TestMetersAreLimited(t *testing.T) {
	c := &collector{layout: &layout{}, byKey: map[streamKey]*stream{}, streams: make([]*stream, intervals.MaxMeters-1)}
	if _, err := c.streamOf(streamKey{id: "the last"}, unit{}); err != nil {
		t.Errorf("at the limit of meters: %v", err)
	}
	if _, err := c.streamOf(streamKey{id: "another"}, unit{}); err == nil || !strings.Contains(err.Error(), "more than 100000 meters") {
		t.Errorf("one meter above the limit: %v", err)
	}
}

func TestProblemsAreLimited(t *testing.T) {
	options := intervals.Options{TZ: time.UTC, Interval: time.Hour}
	bad := "meter,time,kwh\na,2022-01-01 00:00,1\n" + strings.Repeat("a,2022-01-01 00:00,2\n", intervals.MaxLineErrors+5)
	_, summary, err := readAll(strings.NewReader(bad), options)
	if err != nil || summary.Skipped != intervals.MaxLineErrors+5 || len(summary.Errors) != intervals.MaxLineErrors {
		t.Errorf("%d skipped, %d named: %v", summary.Skipped, len(summary.Errors), err)
	}
}
