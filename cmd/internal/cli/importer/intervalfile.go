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
		shell.ChoiceFlag(cli.StringFlag{Name: "format", Usage: "a name that \"energy formats\" lists, or the `FORMAT` of the file", DefaultText: "detected"},
			meterdata.FormatNames...),
		&cli.StringSliceFlag{Name: "worksheet", Usage: "xlsx: `NAME` of a sheet to read, repeatable; * and ? are wildcards. The flags for csv apply too (default: the one with readings)"},
		detectedFlag("layout", "csv: `LAYOUT` of the table (a long one has one value per row, a wide one has one meter per column)"),
		&cli.StringFlag{Name: "meter-column", Usage: "csv: `COLUMN` with the name of the meter, in a long file"},
		&cli.StringFlag{Name: "time-column", Usage: "csv: `COLUMN` with the time of the interval"},
		&cli.StringFlag{Name: "clock-column", Usage: "csv: `COLUMN` with the time of day, or the number of the interval, beside a date"},
		&cli.StringFlag{Name: "end-column", Usage: "csv: `COLUMN` with the end of the interval"},
		&cli.StringFlag{Name: "value-column", Usage: "csv: `COLUMN` with the energy, if there are others"},
		&cli.StringSliceFlag{Name: "energy-column", Usage: "csv: one `COLUMN` of several with energy, or another one beside those of a mapping; repeatable"},
		&cli.StringFlag{Name: "opening-column", Usage: "csv: `COLUMN` with the reading at the start, which is subtracted from --value-column"},
		&cli.StringFlag{Name: "unit-column", Usage: "csv: `COLUMN` with the unit of each value"},
		&cli.StringFlag{Name: "type-column", Usage: "csv: `COLUMN` that names the register or direction of each row"},
		&cli.StringSliceFlag{Name: "ignore-column", Usage: "csv: `COLUMN` that is not read, repeatable. Each column flag takes a header, or a number from 1"},
		&cli.StringFlag{Name: "export-column", Usage: "csv: `COLUMN` with the energy fed into the grid, in a long file; becomes a second meter"},
		&cli.StringFlag{Name: "quality-column", Usage: "csv: `COLUMN` with the quality of each value, in a long file"},
		&cli.StringFlag{Name: "meter-columns", Usage: "csv: `COLUMNS` with meters, in a wide file, separated by commas; * and ? are wildcards"},
		&cli.StringFlag{Name: "tz", Usage: "csv, dsmr: time `ZONE` of times without an offset, such as Europe/Berlin or +10:00"},
		&cli.StringFlag{Name: "start", Usage: "csv: start `TIME` of the first interval, such as 2022-01-01T00:00:00Z, if the file has no usable times"},
		&cli.DurationFlag{Name: "interval", Usage: "csv: `LENGTH` of an interval, such as 30m or 1h (default: detected)"},
		SettingFlag("unit", "csv: `UNIT` of the values if the file states none (w and kw are average power)"),
		detectedFlag("dates", "csv: `ORDER` of dates such as 03/04/26"),
		detectedFlag("decimal", "csv: decimal `MARK` of numbers such as 1.234"),
		detectedFlag("labels", "csv: `EDGE` of its interval that a timestamp marks"),
		detectedFlag("values", "csv: `KIND` of values (the energy of each interval, or a running total)"),
		detectedFlag("negative", "csv: `MEANING` of negative values (energy in the other direction, or noise)"),
	}, mapping.Flags()...)
}

// SettingFlag returns the flag of a file setting that has a fixed set of values.
func SettingFlag(name, usage string) cli.Flag {
	return shell.ChoiceFlag(cli.StringFlag{Name: name, Usage: usage}, intervals.Choices(name)...)
}

// detectedFlag is [SettingFlag] for a setting that the importer detects by default.
func detectedFlag(name, usage string) cli.Flag {
	return shell.ChoiceFlag(cli.StringFlag{Name: name, Usage: usage, DefaultText: "detected"}, intervals.Choices(name)...)
}

// SaveFormatFlag saves how a file was read.
func SaveFormatFlag() cli.Flag {
	return &cli.StringFlag{Name: "save-format", Usage: "csv: confirm how the table was read, for --require-mapping and for --format `NAME`"}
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
