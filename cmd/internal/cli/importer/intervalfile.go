package importer

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/mapping"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// FormatFlags describe the format of a file of interval values.
func FormatFlags() []cli.Flag {
	return append([]cli.Flag{
		&cli.StringFlag{Name: "format", Usage: "format of the file: " + meterdata.FormatNames + ", or one of energy formats (default: detected)"},
		&cli.StringSliceFlag{Name: "worksheet", Usage: "xlsx: `NAME` of a sheet to read, repeatable; * and ? are wildcards. The flags for csv apply too (default: the one with readings)"},
		&cli.StringFlag{Name: "layout", Usage: "csv: long (one value per row) or wide (one meter per column) (default: detected)"},
		&cli.StringFlag{Name: "meter-column", Usage: "csv: column with the name of the meter, in a long file"},
		&cli.StringFlag{Name: "time-column", Usage: "csv: column with the time of the interval"},
		&cli.StringFlag{Name: "clock-column", Usage: "csv: column with the time of day, or the number of the interval, beside a date"},
		&cli.StringFlag{Name: "end-column", Usage: "csv: column with the end of the interval"},
		&cli.StringFlag{Name: "value-column", Usage: "csv: column with the energy, if there are others"},
		&cli.StringSliceFlag{Name: "energy-column", Usage: "csv: one of several columns with energy, or a further one beside those of a mapping; repeatable"},
		&cli.StringFlag{Name: "opening-column", Usage: "csv: column with the reading at the start, which is subtracted from --value-column"},
		&cli.StringFlag{Name: "unit-column", Usage: "csv: column with the unit of each value"},
		&cli.StringFlag{Name: "type-column", Usage: "csv: column that names the register or direction of each row"},
		&cli.StringSliceFlag{Name: "ignore-column", Usage: "csv: `COLUMN` that is not read, repeatable. Each flag for columns takes a title, or a number from 1"},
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
	}, mapping.Flags()...)
}

// SaveFormatFlag saves how a file was read.
func SaveFormatFlag() cli.Flag {
	return &cli.StringFlag{Name: "save-format", Usage: "csv: confirm how the table was read, for files with its headers and for --format `NAME`"}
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
