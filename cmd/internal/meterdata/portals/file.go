package portals

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
)

// ParseFormat parses a format's file: lines with a name and a value, empty lines, and comments
// after #. The names are portal, column, and those of [intervals.Settings].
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
	write := func(name string, values ...string) {
		for _, value := range values {
			if value != "" {
				fmt.Fprintf(&text, "%s %s\n", name, value)
			}
		}
	}
	write("portal", f.Portal)
	write("column", f.columns...)
	write("tz", f.Zone)
	for _, s := range intervals.Settings() {
		write(s.Name, s.Values(f.answers)...)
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
	f.answers.Start = time.Time{}
	f.answers.Answer(intervals.Options{Dates: u.Dates, Decimal: u.Decimal, Labels: u.Labels})
	return f
}
