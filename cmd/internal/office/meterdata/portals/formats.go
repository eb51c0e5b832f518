// Package portals has the answers about the exports of known portals, and those that users save. A new portal is a
// file in the directory formats.
package portals

import (
	"embed"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// Format is the CSV export of a portal or device. The reader recognizes most exports without
// it; a format settles what a file cannot say.
type Format struct {
	Name   string `json:"name"`
	Portal string `json:"portal"`
	// Zone is the time zone of the portal's customers. It only counts if the user names the
	// format, because portals in other places have the same columns.
	Zone string `json:"time_zone,omitempty"`
	// columns are names in the header, folded, with the wildcards * and ?. A file that has all
	// of them gets the answers without naming the format.
	columns []string
	answers intervals.Options
}

// Formats returns the formats of the most used portals, sorted by name.
func Formats() []Format { return slices.Clone(formats) }

//go:embed formats/*.format
var formatFiles embed.FS

// formats has the shipped formats. Users save their own in the same form.
var formats = func() (list []Format) {
	names, err := fs.Glob(formatFiles, "formats/*.format")
	if err != nil {
		panic(err) // the pattern is valid
	}
	for _, name := range names {
		text, err := formatFiles.ReadFile(name)
		if err != nil {
			panic(err) // the file is part of the program
		}
		f, err := ParseFormat(strings.TrimSuffix(path.Base(name), ".format"), string(text))
		if err != nil {
			panic(err) // a test reads all of them
		}
		list = append(list, f)
	}
	slices.SortFunc(list, func(a, b Format) int { return strings.Compare(a.Name, b.Name) })
	return list
}()

// Recognized returns the options for a file that has the columns of this format. Its columns of energy yield to any
// choice of columns in the given options.
func (f Format) Recognized(given intervals.Options) intervals.Options {
	answers := f.answers
	if len(given.IgnoredColumns) > 0 && len(given.EnergyColumns) == 0 || given.ExportColumn != "" || len(given.Forms) > 0 {
		answers.EnergyColumns = nil
	}
	return answers
}

// Answers returns the options for a file that the user says is in this format.
func (f Format) Answers() intervals.Options {
	answers := f.answers
	if f.Zone != "" {
		answers.TZ, _ = intervals.ParseZone(f.Zone) // ParseFormat has accepted it
	}
	return answers
}

// IsGeneric reports whether no headers identify the format, so that it applies only by its name.
func (f Format) IsGeneric() bool { return len(f.columns) == 0 }

// Recognize returns the format whose columns a header has. Its names must be in lower case and without accents.
func Recognize(header []string) (Format, bool) {
	at := slices.IndexFunc(formats, func(f Format) bool {
		return !f.IsGeneric() && !slices.ContainsFunc(f.columns, func(pattern string) bool {
			return !slices.ContainsFunc(header, func(name string) bool {
				matches, _ := path.Match(pattern, name) // a test matches all patterns
				return matches
			})
		})
	})
	if at < 0 {
		return Format{}, false
	}
	return formats[at], true
}
