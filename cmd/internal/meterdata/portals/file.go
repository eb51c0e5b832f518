package portals

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
)

// setting is one line of a format's file: a name, most of them that of an option, and a value.
type setting struct {
	name string
	get  func(*Format) string
	set  func(*Format, string) error
}

// word returns a setting for an answer of one word, or for the name of a column.
func word[T ~string](name string, of func(*Format) *T) setting {
	return setting{name, func(f *Format) string { return string(*of(f)) }, func(f *Format, value string) error {
		*of(f) = T(value)
		return nil
	}}
}

// list returns a setting that may be repeated.
func list(name string, of func(*Format) *[]string) setting {
	return setting{name, func(f *Format) string { return strings.Join(*of(f), "\n") }, func(f *Format, value string) error {
		*of(f) = append(*of(f), value)
		return nil
	}}
}

// settings are in the order in which a file has them.
var settings = []setting{
	word("portal", func(f *Format) *string { return &f.Portal }),
	list("column", func(f *Format) *[]string { return &f.columns }),
	{"tz", func(f *Format) string { return f.Zone }, func(f *Format, value string) error {
		f.Zone = value
		_, err := intervals.ParseZone(value)
		return err
	}},
	word("layout", func(f *Format) *intervals.Layout { return &f.answers.Layout }),
	word("meter-column", func(f *Format) *string { return &f.answers.MeterColumn }),
	word("time-column", func(f *Format) *string { return &f.answers.TimeColumn }),
	word("value-column", func(f *Format) *string { return &f.answers.ValueColumn }),
	word("export-column", func(f *Format) *string { return &f.answers.ExportColumn }),
	word("quality-column", func(f *Format) *string { return &f.answers.QualityColumn }),
	{"meter-columns", func(f *Format) string { return strings.Join(f.answers.MeterColumns, ",") }, func(f *Format, value string) error {
		f.answers.MeterColumns = strings.Split(value, ",")
		return nil
	}},
	list("meter", func(f *Format) *[]string { return &f.answers.Meters }),
	list("worksheet", func(f *Format) *[]string { return &f.answers.Sheets }),
	{"interval", func(f *Format) string {
		if f.answers.Interval == 0 {
			return ""
		}
		return f.answers.Interval.String()
	}, func(f *Format, value string) (err error) {
		f.answers.Interval, err = time.ParseDuration(value)
		return err
	}},
	word("unit", func(f *Format) *intervals.Unit { return &f.answers.Unit }),
	word("dates", func(f *Format) *intervals.DateOrder { return &f.answers.Dates }),
	word("decimal", func(f *Format) *intervals.DecimalMark { return &f.answers.Decimal }),
	word("labels", func(f *Format) *intervals.Labels { return &f.answers.Labels }),
	word("values", func(f *Format) *intervals.Kind { return &f.answers.Values }),
	word("negative", func(f *Format) *intervals.Negative { return &f.answers.Negative }),
}

// ParseFormat parses a format's file: lines with a name and a value, empty lines, and comments
// after #.
func ParseFormat(name, text string) (Format, error) {
	f := Format{Name: name}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		key, value, _ := strings.Cut(line, " ")
		value = strings.TrimSpace(value)
		at := slices.IndexFunc(settings, func(s setting) bool { return s.name == key })
		if at >= 0 {
			if err := settings[at].set(&f, value); err != nil {
				return f, fmt.Errorf("format %s, line %d: %w", name, i+1, err)
			}
		}
		if at < 0 || value == "" {
			return f, fmt.Errorf("format %s, line %d: %.60q is not a setting with a value", name, i+1, line)
		}
	}
	if _, err := intervals.NewBuilder(f.answers); err != nil {
		return f, fmt.Errorf("format %s: %w", name, err)
	}
	return f, nil
}

// String writes the format in the form that ParseFormat reads.
func (f Format) String() string {
	var text strings.Builder
	for _, s := range settings {
		for _, value := range strings.Split(s.get(&f), "\n") {
			if value != "" {
				fmt.Fprintf(&text, "%s %s\n", s.name, value)
			}
		}
	}
	return text.String()
}

// NewFormat returns the answers that read a file: those of the user, and the decisions by the
// file's content, which the next file may leave open.
func NewFormat(name string, o intervals.Options, u intervals.Understood) Format {
	f := Format{Name: name, answers: o}
	if o.TZ != nil {
		f.Zone = o.TZ.String()
	}
	f.answers.TZ = nil
	f.answers.Answer(intervals.Options{Dates: u.Dates, Decimal: u.Decimal, Labels: u.Labels})
	return f
}
