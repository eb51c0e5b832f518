package intervals

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Setting is an option that people give by name: as a flag, as a line of a saved format, or as the answer to a
// question.
type Setting struct {
	Name       string
	Repeatable bool

	get func(*Options) []string
	set func(*Options, string) error
}

// Values returns the texts that give the setting its value in the options. A setting without a value has none.
func (s Setting) Values(o Options) []string {
	return slices.DeleteFunc(slices.Clone(s.get(&o)), func(value string) bool { return value == "" })
}

// Settings returns all settings. The time zone comes before the start, which needs it.
func Settings() []Setting { return slices.Clone(settings) }

// Set gives a value to the setting with a name. It leaves copies of the options unchanged.
func (o *Options) Set(name, value string) error {
	at := slices.IndexFunc(settings, func(s Setting) bool { return s.Name == name })
	if at < 0 {
		return fmt.Errorf("%.40q is not a setting", name)
	}
	return settings[at].set(o, value)
}

var settings = []Setting{
	{Name: "tz", get: (*Options).zoneText, set: (*Options).setZone},
	{Name: "start", get: (*Options).startText, set: (*Options).setStart},
	word("layout", func(o *Options) *Layout { return &o.Layout }),
	word("meter-column", func(o *Options) *string { return &o.MeterColumn }),
	word("time-column", func(o *Options) *string { return &o.TimeColumn }),
	word("clock-column", func(o *Options) *string { return &o.ClockColumn }),
	word("end-column", func(o *Options) *string { return &o.EndColumn }),
	word("value-column", func(o *Options) *string { return &o.ValueColumn }),
	word("opening-column", func(o *Options) *string { return &o.OpeningColumn }),
	word("export-column", func(o *Options) *string { return &o.ExportColumn }),
	word("unit-column", func(o *Options) *string { return &o.UnitColumn }),
	word("type-column", func(o *Options) *string { return &o.TypeColumn }),
	word("quality-column", func(o *Options) *string { return &o.QualityColumn }),
	{Name: "meter-columns", get: (*Options).meterColumnsText, set: (*Options).setMeterColumns},
	list("energy-column", func(o *Options) *[]string { return &o.EnergyColumns }),
	list("ignore-column", func(o *Options) *[]string { return &o.IgnoredColumns }),
	list("meter", func(o *Options) *[]string { return &o.Meters }),
	list("worksheet", func(o *Options) *[]string { return &o.Sheets }),
	{Name: "interval", get: (*Options).intervalText, set: (*Options).setInterval},
	{Name: "unit", get: func(o *Options) []string { return []string{string(o.Unit)} }, set: (*Options).setUnit},
	word("dates", func(o *Options) *DateOrder { return &o.Dates }),
	word("decimal", func(o *Options) *DecimalMark { return &o.Decimal }),
	word("labels", func(o *Options) *Labels { return &o.Labels }),
	word("values", func(o *Options) *Kind { return &o.Values }),
	word("negative", func(o *Options) *Negative { return &o.Negative }),
	list("count-status", func(o *Options) *[]string { return &o.Claim.CountedStatus }),
	list("skip-status", func(o *Options) *[]string { return &o.Claim.SkippedStatus }),
	list("channel", func(o *Options) *[]string { return &o.Claim.Channels }),
	list("add-column", func(o *Options) *[]string { return &o.Claim.AddedColumns }),
	word("factor-column", func(o *Options) *string { return &o.Claim.FactorColumn }),
	word("other-months", func(o *Options) *string { return &o.Claim.OtherMonths }),
	word("unusable-rows", func(o *Options) *string { return &o.Claim.UnusableRows }),
	word("count-from", func(o *Options) *string { return &o.Claim.CountFrom }),
}

// word returns the setting for an answer of one word, or for a column.
func word[T ~string](name string, field func(*Options) *T) Setting {
	return Setting{
		Name: name,
		get:  func(o *Options) []string { return []string{string(*field(o))} },
		set: func(o *Options, value string) error {
			*field(o) = T(value)
			return nil
		},
	}
}

// list returns a setting that may be repeated.
func list(name string, field func(*Options) *[]string) Setting {
	return Setting{
		Name:       name,
		Repeatable: true,
		get:        func(o *Options) []string { return *field(o) },
		set: func(o *Options, value string) error {
			*field(o) = append(slices.Clip(*field(o)), value)
			return nil
		},
	}
}

func (o *Options) zoneText() []string {
	if o.TZ == nil {
		return nil
	}
	return []string{o.TZ.String()}
}

func (o *Options) setZone(value string) (err error) {
	o.TZ, err = ParseZone(value)
	return err
}

func (o *Options) startText() []string {
	if o.Start.IsZero() {
		return nil
	}
	return []string{o.Start.Format(time.RFC3339)}
}

func (o *Options) setStart(value string) (err error) {
	o.Start, err = ParseTime(value, o.TZ)
	return err
}

func (o *Options) meterColumnsText() []string { return []string{strings.Join(o.MeterColumns, ",")} }

func (o *Options) setMeterColumns(value string) error {
	o.MeterColumns = strings.Split(value, ",")
	return nil
}

func (o *Options) intervalText() []string {
	if o.Interval == 0 {
		return nil
	}
	return []string{o.Interval.String()}
}

func (o *Options) setInterval(value string) (err error) {
	o.Interval, err = time.ParseDuration(value)
	return err
}

func (o *Options) setUnit(value string) error {
	o.Unit = Unit(strings.ToLower(value))
	return nil
}
