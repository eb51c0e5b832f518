package portals

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// ParseFormat parses a format's file: lines with a name and a value, empty lines, and comments
// after #. The names are portal, column, separator, ignore-rows, and those of [intervals.Settings]. A mapping also has form and id.
func ParseFormat(name, text string) (Format, error) {
	f := Format{Name: name}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		key, value, _ := strings.Cut(line, " ")
		value = strings.TrimSpace(value)
		if value == "" {
			return f, fmt.Errorf("format %s, line %d: %.60q is not a setting with a value", name, i+1, line)
		}
		if err := f.set(key, value); err != nil {
			return f, fmt.Errorf("format %s, line %d: %w", name, i+1, err)
		}
	}
	if _, err := intervals.NewBuilder(f.answers); err != nil {
		return f, fmt.Errorf("format %s: %w", name, err)
	}
	return f, nil
}

func (f *Format) set(name, value string) error {
	switch name {
	case "portal":
		f.Portal = value
	case "column":
		f.columns = append(f.columns, value)
	case "separator":
		f.answers.DecimalSeparator = value
	case "ignore-rows":
		f.answers.IgnoredRows = value
	case "id":
		f.answers.IDs = append(f.answers.IDs, value)
	case "form":
		form, err := intervals.ParseForm(value)
		f.answers.Forms = append(f.answers.Forms, form)
		return err
	case "tz":
		f.Zone = value
		_, err := intervals.ParseZone(value)
		return err
	case "start":
		return errors.New("start is not a setting of a format: each file has its own")
	default:
		return f.answers.Set(name, value)
	}
	return nil
}

// String writes the format in the form that ParseFormat reads.
func (f Format) String() string {
	var text strings.Builder
	for _, line := range f.lines() {
		fmt.Fprintln(&text, line.Name, line.Value)
	}
	return text.String()
}

func (f Format) lines() (lines []doubt.Flag) {
	write := func(name string, values ...string) {
		for _, value := range values {
			if value != "" {
				lines = append(lines, doubt.Flag{Name: name, Value: value})
			}
		}
	}
	write("portal", f.Portal)
	write("column", f.columns...)
	write("tz", f.Zone)
	for _, s := range intervals.Settings() {
		write(s.Name, s.Values(f.answers)...)
	}
	write("separator", f.answers.DecimalSeparator)
	write("ignore-rows", f.answers.IgnoredRows)
	return lines
}

// NewFormat returns the answers that read a file: those of the user, and the decisions by the
// file's content, which the next file may leave open.
func NewFormat(name string, o intervals.Options, read intervals.Summary) Format {
	u := read.Understood
	f := Format{Name: name, answers: withTitles(o, read.Titles)}
	f.answers.Decimal = o.DecimalBeside(u.Separator)
	if o.TZ != nil {
		f.Zone = o.TZ.String()
	}
	f.answers.TZ = nil
	f.answers.Start = time.Time{}
	f.answers.Answer(intervals.Options{Dates: u.Dates, Decimal: u.Decimal, Labels: u.Labels})
	if f.answers.Decimal != "" {
		f.answers.DecimalSeparator = u.Separator
	}
	return f
}

// withTitles replaces the numbers of columns by their titles, since the next file may have another order.
func withTitles(o intervals.Options, titles []string) intervals.Options {
	for _, column := range []*string{
		&o.MeterColumn, &o.TimeColumn, &o.ClockColumn, &o.EndColumn, &o.ValueColumn,
		&o.OpeningColumn, &o.ExportColumn, &o.UnitColumn, &o.TypeColumn, &o.QualityColumn, &o.Claim.FactorColumn,
	} {
		*column = titleOf(*column, titles)
	}
	for _, list := range []*[]string{&o.IgnoredColumns, &o.EnergyColumns, &o.Claim.AddedColumns} {
		*list = slices.Clone(*list)
		for i, column := range *list {
			(*list)[i] = titleOf(column, titles)
		}
	}
	o.MeterColumns = slices.Clone(o.MeterColumns)
	for i, column := range o.MeterColumns {
		if title := titleOf(column, titles); !strings.ContainsAny(title, `,*?\`) { // These mean something in a list of patterns.
			o.MeterColumns[i] = title
		}
	}
	return o
}

// titleOf returns the title of the column with a number, if only that column has it. It returns any other text as it is.
func titleOf(column string, titles []string) string {
	number, err := strconv.Atoi(column)
	if err != nil || number < 1 || number > len(titles) || slices.Contains(titles, column) {
		return column
	}
	title := titles[number-1]
	isSame := func(other string) bool { return strings.EqualFold(other, title) }
	isShared := slices.ContainsFunc(titles[:number-1], isSame) || slices.ContainsFunc(titles[number:], isSame)
	if isShared || title == "" || title != strings.TrimSpace(title) || strings.ContainsAny(title, "\r\n") {
		return column
	}
	return title
}
