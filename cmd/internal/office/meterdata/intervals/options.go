package intervals

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// Layout is the arrangement of values in a CSV file.
type Layout string

// The layouts. Auto chooses one by the options and the header.
const (
	Auto Layout = ""
	Long Layout = "long" // one value per row
	Wide Layout = "wide" // one column per meter
)

// Unit is the unit of the values in a CSV file.
type Unit string

// The units. W and KW are the average power over the interval. The zero
// value leaves the unit to the file.
const (
	KWh Unit = "kwh"
	Wh  Unit = "wh"
	MWh Unit = "mwh"
	W   Unit = "w"
	KW  Unit = "kw"
)

// DateOrder is the order of day, month and year in dates such as 03/04/2026 and 03/04/26.
type DateOrder string

// The orders of dates.
const (
	DayFirst   DateOrder = "day-first"
	MonthFirst DateOrder = "month-first"
	YearFirst  DateOrder = "year-first" // 26/09/14
)

// DecimalMark separates the fraction of a number.
type DecimalMark string

// The decimal marks. The other one may separate thousands.
const (
	DecimalPoint DecimalMark = "point"
	DecimalComma DecimalMark = "comma"
)

// Labels is the end of an interval at which its time stands.
type Labels string

// The labels.
const (
	LabelStart Labels = "start"
	LabelEnd   Labels = "end"
)

// Kind is the meaning of a value.
type Kind string

// The kinds of values.
const (
	IntervalEnergy Kind = "interval" // energy of one interval
	AveragePower   Kind = "power"    // average power over an interval
	RegisterValue  Kind = "register" // running total of the meter at a time
)

// Negative is the meaning of values below zero.
type Negative string

// The meanings of negative values.
const (
	NegativeExport Negative = "export" // energy in the other direction
	NegativeZero   Negative = "zero"   // noise, or an inverter's own use at night
)

// Limits of one file. They bound memory; ordinary files stay far below them.
const (
	MaxBytes      = 1 << 30 // of a file, or of all files in an archive
	MaxLineBytes  = 1 << 20 // of one line, record or element
	MaxMeters     = 100_000
	MaxRows       = 8 << 20 // of interval values, and of records
	MaxLineErrors = 1_000   // of skipped rows that are named; more are only counted
	MaxNotes      = 100     // remarks on a file
	MaxGaps       = 100     // of gaps of one meter that are named; more are only counted
	MinInterval   = time.Second
	MaxInterval   = 31 * 24 * time.Hour
)

const (
	// DefaultDecimals makes a register count watt-hours.
	DefaultDecimals = 3
	// WholeKWh makes a register count kilowatt-hours.
	WholeKWh = -1
	// MaxDecimals keeps the register of a household below 64 bits for centuries.
	MaxDecimals = 9
)

// Options describe a CSV file and the registers to compute from it. The zero value reads a
// long or wide file in kWh whose columns have usual names and whose times have a UTC offset.
type Options struct {
	Layout Layout

	// MeterColumn and ValueColumn name columns of a long file, TimeColumn that of a long
	// or wide file. An empty name selects the first column with a usual name.
	MeterColumn, TimeColumn, ValueColumn string

	// ClockColumn has the time of day or the number of the interval beside a date, and EndColumn the end of the
	// interval. Each option for a column takes its title or its number, from 1.
	ClockColumn, EndColumn string

	// OpeningColumn has the reading of a register at the start of the interval. ValueColumn then has that at its end.
	OpeningColumn string

	// UnitColumn has the unit of each value, and TypeColumn the register or the direction of each row.
	UnitColumn, TypeColumn string

	// EnergyColumns have the energy. Unlike MeterColumns, they leave it to the rows to name the meters.
	EnergyColumns []string
	// IgnoredColumns get no role.
	IgnoredColumns []string

	// ExportColumn of a long file holds the energy that the meter fed into the grid. It
	// becomes a second meter, with the suffix -export.
	ExportColumn string

	// QualityColumn of a long file holds a quality mark for each value.
	QualityColumn string

	// MeterColumns name the meters of a wide file, with the wildcards * and ?. An empty
	// list selects every column of numbers except those of a calendar (calendarColumns).
	MeterColumns []string

	// Sheets name the sheets of a workbook, with the same wildcards.
	Sheets []string

	// Meters select meters of the file, as NAME or NAME=ID with the id in the cluster. A
	// [File] keeps them for its user; readers return all meters.
	Meters []string

	// TZ is the zone of times without a UTC offset. It has no default: a wrong guess would
	// move energy by hours without anybody noticing.
	TZ *time.Location

	// Start is the start of the first interval of a wide file without usable times.
	// Interval is the length of all intervals. Zero selects the most frequent distance
	// between two times of the file.
	Start    time.Time
	Interval time.Duration

	Unit Unit

	// Answers to questions that a CSV file may leave open. Empty ones are decided by the
	// whole file; package portalcsv stops if the file does not decide them.
	Dates    DateOrder
	Decimal  DecimalMark
	Labels   Labels
	Values   Kind
	Negative Negative

	// DecimalSeparator names the separator of the columns in the file that a saved Decimal comes from. See
	// [Options.DecimalBeside].
	DecimalSeparator string

	// Decimals sets the unit of the registers to 10^-Decimals kWh. Zero means
	// DefaultDecimals; WholeKWh means no decimals.
	Decimals int

	// IgnoredRows is COLUMN=PATTERN. The rows whose cell matches have no electricity.
	IgnoredRows string

	// Find finds the confirmed mapping of a table, and may be nil. The mapping adds the Forms of the columns, and IDs as
	// NAME=ID for meters that the file may have.
	Find  doubt.Finder
	Forms []Form
	IDs   []string
	// Flags are the names of the settings that a person has given for this file. No value questions them.
	Flags []string
	// IsConfirmed says that the user has named a format which holds for any headers.
	IsConfirmed bool

	Limit Limit

	Claim ClaimOptions

	// Strict turns the first unusable row into an error. Otherwise rows are counted.
	Strict bool
}

// Limit selects part of a file: the first meters, and the first rows of each.
// Zero selects all.
type Limit struct {
	Meters       int
	RowsPerMeter int
}

// Answer fills in those answers about a CSV file that the options leave open.
func (o *Options) Answer(with Options) {
	if o.Decimal == "" {
		o.DecimalSeparator = with.DecimalSeparator
	}
	o.Unit, o.Dates, o.Decimal = cmp.Or(o.Unit, with.Unit), cmp.Or(o.Dates, with.Dates), cmp.Or(o.Decimal, with.Decimal)
	o.Labels, o.Values, o.Negative = cmp.Or(o.Labels, with.Labels), cmp.Or(o.Values, with.Values), cmp.Or(o.Negative, with.Negative)
	o.TZ, o.Interval = cmp.Or(o.TZ, with.TZ), cmp.Or(o.Interval, with.Interval)
	o.QualityColumn = cmp.Or(o.QualityColumn, with.QualityColumn)
	o.ClockColumn = cmp.Or(o.ClockColumn, with.ClockColumn)
	o.EndColumn = cmp.Or(o.EndColumn, with.EndColumn)
	o.UnitColumn = cmp.Or(o.UnitColumn, with.UnitColumn)
	o.TypeColumn = cmp.Or(o.TypeColumn, with.TypeColumn)
	o.IgnoredColumns = slices.Concat(with.IgnoredColumns, o.IgnoredColumns)
	o.Claim.answer(with.Claim)
	if len(o.Meters) == 0 {
		o.Meters = with.Meters
	}
	if len(o.Sheets) == 0 {
		o.Sheets = with.Sheets
	}
	if o.Start.IsZero() {
		o.TimeColumn = cmp.Or(o.TimeColumn, with.TimeColumn)
	}
	o.IgnoredRows = cmp.Or(o.IgnoredRows, with.IgnoredRows)
	o.IDs = slices.Concat(o.IDs, with.IDs)
	if len(o.Forms) == 0 {
		o.Forms = with.Forms
	}
	o.answerColumns(with)
}

// answerColumns takes the columns of energy from other options, unless these name different ones.
func (o *Options) answerColumns(with Options) {
	differs := func(own, other string) bool { return own != "" && !strings.EqualFold(own, other) }
	namesOthers := differs(o.ValueColumn, with.ValueColumn) || differs(strings.Join(o.MeterColumns, ","), strings.Join(with.MeterColumns, ","))
	if !namesOthers {
		o.EnergyColumns = slices.Concat(with.EnergyColumns, o.EnergyColumns)
	}
	if o.ValueColumn == "" && o.ExportColumn == "" && len(o.MeterColumns) == 0 && o.MeterColumn == "" && o.Layout == Auto {
		o.Layout = with.Layout
		o.OpeningColumn = cmp.Or(o.OpeningColumn, with.OpeningColumn)
		o.ValueColumn, o.ExportColumn, o.MeterColumns, o.MeterColumn = with.ValueColumn, with.ExportColumn, with.MeterColumns, with.MeterColumn
	} else if len(with.Forms) > 0 { // A mapping is complete, so a flag changes only its own role.
		if o.Layout != Wide {
			o.MeterColumn = cmp.Or(o.MeterColumn, with.MeterColumn)
		}
		if !namesOthers {
			o.ValueColumn, o.OpeningColumn = with.ValueColumn, cmp.Or(o.OpeningColumn, with.OpeningColumn)
			o.ExportColumn, o.MeterColumns = cmp.Or(o.ExportColumn, with.ExportColumn), with.MeterColumns
		}
	}
}

// HasFlag reports whether a person has given a setting for this file.
func (o Options) HasFlag(name string) bool { return slices.Contains(o.Flags, name) }

// NamesEnergy reports whether the options say which columns have the energy.
func (o Options) NamesEnergy() bool {
	return o.ValueColumn != "" || len(o.MeterColumns) > 0 || len(o.EnergyColumns) > 0
}

// DecimalBeside returns the decimal mark for a file with a separator of columns, or "". A saved mark does not hold for
// another separator, because another program has written that file.
func (o Options) DecimalBeside(separator string) DecimalMark {
	if o.DecimalSeparator != "" && o.DecimalSeparator != separator {
		return ""
	}
	return o.Decimal
}

// choices has the values of each setting with a fixed set, by the name of its flag.
var choices = map[string][]string{
	"layout":        {string(Long), string(Wide)},
	"dates":         {string(DayFirst), string(MonthFirst), string(YearFirst)},
	"decimal":       {string(DecimalPoint), string(DecimalComma)},
	"labels":        {string(LabelStart), string(LabelEnd)},
	"values":        {string(IntervalEnergy), string(RegisterValue)},
	"negative":      {string(NegativeExport), string(NegativeZero)},
	"other-months":  {Skip},
	"unusable-rows": {Skip},
	"count-from":    {FromFile, FromCluster},
	"unit":          {string(KWh), string(Wh), string(MWh), string(W), string(KW)},
}

// Choices returns the values that the setting with this flag name accepts, or nil if it has no fixed set.
func Choices(flag string) []string { return slices.Clone(choices[flag]) }

// checkAnswers validates the answers to questions about a CSV file.
func (o Options) checkAnswers() error {
	for _, answer := range []struct{ flag, name, given string }{
		{"layout", "layout", string(o.Layout)},
		{"dates", "order of dates", string(o.Dates)},
		{"decimal", "decimal mark", string(o.Decimal)},
		{"labels", "place of labels", string(o.Labels)},
		{"values", "kind of values", string(o.Values)},
		{"negative", "meaning of negative values", string(o.Negative)},
		{"other-months", "treatment of other months", o.Claim.OtherMonths},
		{"unusable-rows", "treatment of unusable rows", o.Claim.UnusableRows},
		{"count-from", "start of counters", o.Claim.CountFrom},
		{"unit", "unit", string(o.Unit)},
	} {
		if known := choices[answer.flag]; answer.given != "" && !slices.Contains(known, answer.given) {
			return fmt.Errorf("unknown %s %q: want %s", answer.name, answer.given, strings.Join(known, " or "))
		}
	}
	return nil
}

// withDefaults fills in the defaults and validates the options.
func (o Options) withDefaults() (Options, error) {
	switch o.Decimals {
	case 0:
		o.Decimals = DefaultDecimals
	case WholeKWh:
		o.Decimals = 0
	}
	if err := o.checkAnswers(); err != nil {
		return o, err
	}
	switch {
	case o.Decimals < 0 || o.Decimals > MaxDecimals:
		return o, fmt.Errorf("%d decimals of a kWh: want 0 to %d", o.Decimals, MaxDecimals)
	case o.Interval != 0 && (o.Interval < MinInterval || o.Interval > MaxInterval):
		return o, fmt.Errorf("interval %v: want %v to %v", o.Interval, MinInterval, MaxInterval)
	case o.Interval%time.Millisecond != 0:
		return o, fmt.Errorf("interval %v: want whole milliseconds", o.Interval)
	case o.Limit.Meters < 0 || o.Limit.RowsPerMeter < 0:
		return o, errors.New("the limit of meters or rows is negative")
	case !o.Start.IsZero() && o.Interval == 0:
		return o, errors.New("--start without --interval: a file without usable times needs both")
	case !o.Start.IsZero() && o.TimeColumn != "":
		return o, errors.New("--start and --time-column exclude each other: pass only one of them")
	case !o.Start.IsZero() && (o.Start.UnixMilli() < 0 || o.Start.Year() > maxYear):
		return o, fmt.Errorf("start in the year %d: want 1970 to %d", o.Start.Year(), maxYear)
	}
	return o, nil
}
