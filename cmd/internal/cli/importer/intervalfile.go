package importer

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
)

// FormatFlags describe the format of a file of interval values.
func FormatFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "format", Usage: "format of the file: " + meterdata.FormatNames + ", or one of energy formats (default: detected)"},
		&cli.StringSliceFlag{Name: "worksheet", Usage: "xlsx: `NAME` of a sheet to read, repeatable; * and ? are wildcards. The flags for csv apply too (default: the one with readings)"},
		&cli.StringFlag{Name: "layout", Usage: "csv: long (one value per row) or wide (one meter per column) (default: detected)"},
		&cli.StringFlag{Name: "meter-column", Usage: "csv: column with the name of the meter, in a long file"},
		&cli.StringFlag{Name: "time-column", Usage: "csv: column with the time of the interval"},
		&cli.StringFlag{Name: "value-column", Usage: "csv: column with the energy, if there are others"},
		&cli.StringFlag{Name: "export-column", Usage: "csv: column with the energy fed into the grid, in a long file; becomes a second meter"},
		&cli.StringFlag{Name: "quality-column", Usage: "csv: column with the quality of each value, in a long file"},
		&cli.StringFlag{Name: "meter-columns", Usage: "csv: columns with meters, in a wide file, separated by commas; * and ? are wildcards"},
		&cli.StringFlag{Name: "tz", Usage: "csv, dsmr: time zone of times without an offset, such as Europe/Berlin or +10:00"},
		&cli.StringFlag{Name: "start", Usage: "csv: start of the first interval, such as 2022-01-01T00:00:00Z, if the file has no usable times"},
		&cli.DurationFlag{Name: "interval", Usage: "csv: length of an interval, such as 30m or 1h (default: detected)"},
		&cli.StringFlag{Name: "unit", Usage: "csv: unit of the values if the file names none: kwh, wh, mwh, or w and kw for average power"},
		&cli.StringFlag{Name: "dates", Usage: "csv: day-first, month-first or year-first, for dates such as 03/04/26 (default: detected)"},
		&cli.StringFlag{Name: "decimal", Usage: "csv: point or comma, for numbers such as 1.234 (default: detected)"},
		&cli.StringFlag{Name: "labels", Usage: "csv: whether a time is the start or the end of its interval (default: detected)"},
		&cli.StringFlag{Name: "values", Usage: "csv: interval for the energy of each interval, register for readings of a running total (default: detected)"},
		&cli.StringFlag{Name: "negative", Usage: "csv: meaning of values below zero: export for energy in the other direction, zero for noise (default: detected)"},
	}
}

// csvFlags are for CSV files only. Files of the other formats contain these facts.
var csvFlags = []string{
	"layout", "meter-column", "time-column", "value-column", "export-column", "quality-column", "meter-columns", "start", "interval", "unit",
	"dates", "decimal", "labels", "values", "negative",
}

// ReadIntervals reads the file that the flags describe.
func ReadIntervals(c *cli.Context, path string, limit intervals.Limit) (intervals.File, error) {
	format, answers, err := chooseFormat(c.String("format"))
	if err != nil {
		return intervals.File{}, shell.Usage("--format: %v", err)
	}
	options := intervals.Options{Limit: limit, Strict: c.Bool("strict")}
	if err := csvOptions(c, &options); err != nil {
		return intervals.File{}, err
	}
	options.Answer(answers)
	if err := checkCSVFlags(c, format); err != nil {
		return intervals.File{}, err
	}
	// The values have no pointers, so frequent collections cost little, and halve the memory for a large file.
	usual := debug.SetGCPercent(10)
	file, err := meterdata.ReadFile(path, format, options)
	debug.SetGCPercent(usual)
	if err == nil && format == meterdata.Auto {
		err = checkCSVFlags(c, meterdata.Format(file.Summary.Format))
	}
	if err != nil {
		if s := file.Summary; s.Skipped > 1 || s.Skipped == 1 && !errors.Is(err, s.Errors[0]) { // the error may be the only problem
			PrintProblems(c, file.Summary)
		}
		return file, fmt.Errorf("%s: %w", path, err)
	}
	PrintProblems(c, file.Summary)
	file.Meters = options.Meters
	return file, saveFormat(c, options, file.Summary)
}

// maxProblems is the number of problems printed as text. import --json has all of them.
const maxProblems = 20

// PrintProblems lists the rows and channels of the file that could not be used.
func PrintProblems(c *cli.Context, s intervals.Summary) {
	for _, e := range s.Errors[:min(len(s.Errors), maxProblems)] {
		if e.Energy != "" {
			e.Reason = fmt.Errorf("%w (value: %s)", e.Reason, e.Energy)
		}
		shell.PrintMessage(c, "not used: %s\n", e)
	}
	if more := s.Skipped - maxProblems; more > 0 {
		shell.PrintMessage(c, "not used: %d more\n", more)
	}
	explained := map[string]bool{}
	for _, i := range s.Ignored[:min(len(s.Ignored), maxProblems)] {
		shell.PrintMessage(c, "not energy: %s: %s (%d values)\n", i.Name, i.Reason, i.Values)
		explained[i.Name] = true
	}
	var unread []string
	for _, column := range s.Columns {
		if column.Role == intervals.IgnoredRole && !explained[column.Name] {
			unread = append(unread, column.Name)
		}
	}
	if len(unread) > maxProblems {
		shell.PrintMessage(c, "not read: the columns %.40q and %d more\n", unread[:maxProblems], len(unread)-maxProblems)
	} else if len(unread) > 0 {
		shell.PrintMessage(c, "not read: the columns %.40q\n", unread)
	}
	for _, note := range s.Notes[:min(len(s.Notes), maxProblems)] {
		shell.PrintMessage(c, "note: %s\n", note)
	}
}

// csvOptions converts the flags to options.
func csvOptions(c *cli.Context, o *intervals.Options) error {
	o.Layout = intervals.Layout(c.String("layout"))
	o.MeterColumn, o.TimeColumn, o.ValueColumn = c.String("meter-column"), c.String("time-column"), c.String("value-column")
	o.ExportColumn, o.QualityColumn = c.String("export-column"), c.String("quality-column")
	o.Interval, o.Unit = c.Duration("interval"), intervals.Unit(strings.ToLower(c.String("unit")))
	o.Dates, o.Decimal = intervals.DateOrder(c.String("dates")), intervals.DecimalMark(c.String("decimal"))
	o.Labels, o.Values, o.Negative = intervals.Labels(c.String("labels")), intervals.Kind(c.String("values")), intervals.Negative(c.String("negative"))
	o.Meters, o.Sheets = c.StringSlice("meter"), c.StringSlice("worksheet")
	if list := c.String("meter-columns"); list != "" {
		o.MeterColumns = strings.Split(list, ",")
	}
	var err error
	if tz := c.String("tz"); tz != "" {
		if o.TZ, err = intervals.ParseZone(tz); err != nil {
			return shell.Usage("--tz: %v", err)
		}
	}
	if start := c.String("start"); start != "" {
		if o.Start, err = intervals.ParseTime(start, o.TZ); err != nil {
			return shell.Usage("--start: %v", err)
		}
	}
	return nil
}

// checkCSVFlags rejects flags that could contradict a file of another format.
func checkCSVFlags(c *cli.Context, f meterdata.Format) error {
	if f == meterdata.CSV || f == meterdata.Auto {
		return nil
	}
	for _, name := range csvFlags {
		if c.IsSet(name) {
			return shell.Usage("--%s is for csv files; %s files contain this themselves", name, f)
		}
	}
	if c.IsSet("tz") && f == meterdata.NEM12 {
		shell.PrintMessage(c, "--tz is not needed: %s files define their time zone.\n", f)
	}
	return nil
}
