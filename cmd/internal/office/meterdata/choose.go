package meterdata

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// chooseParts returns the files that hold readings, all in one format, and reports the others.
// wanted is the format that the user gave, or Auto.
func chooseParts(b *intervals.Builder, parts []part, wanted Format) ([]part, error) {
	if len(parts) == 0 {
		return nil, errors.New("the archive contains no file")
	}
	if only := parts[0]; len(parts) == 1 {
		return parts, only.check(wanted)
	}
	var chosen, rest []part
	for _, p := range parts {
		if p.format == "" || wanted != Auto && p.format != wanted || p.format == CSV && !p.isTable() {
			rest = append(rest, p)
		} else {
			chosen = append(chosen, p)
		}
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("the archive contains no readings%s, only %s", inFormat(wanted), list(rest))
	}
	for _, p := range chosen {
		if first := chosen[0]; p.format != first.format {
			return nil, fmt.Errorf("%s is %s, but %s is %s: they may hold the same energy twice; choose one with --format %s or --format %s",
				first.name, first.format, p.name, p.format, first.format, p.format)
		}
	}
	for _, p := range rest {
		if err := p.leaveOut(b, chosen[0].format); err != nil {
			return nil, err
		}
	}
	return chosen, nil
}

func inFormat(f Format) string {
	if f == Auto {
		return ""
	}
	return " in the format " + string(f)
}

// check returns an error if the file has no readings in the wanted format.
func (p part) check(wanted Format) error {
	file := "the file"
	if p.name != "" {
		file = p.name + " in the archive"
	}
	switch {
	case p.content.name == table.Empty:
		return fmt.Errorf("%s is empty", file)
	case p.format == "":
		return fmt.Errorf("%s is %s%s", file, p.content.name, nextStep(p.content.name))
	case wanted != Auto && wanted != p.format:
		return fmt.Errorf("%s is %s, not %s: omit --format", file, p.format, wanted)
	}
	return nil
}

// nextStep returns an advice for a file that cannot be read.
func nextStep(what string) string {
	switch {
	case table.IsSpreadsheet(what):
		return ": save the sheet with the readings as xlsx or CSV"
	case strings.Contains(what, "packed") || strings.HasSuffix(what, " archive"):
		return ": unpack it first"
	}
	return ": download the readings as CSV, xlsx or Green Button XML"
}

// isTable reports whether a text has readings. The name must do if dates only stand in a header.
func (p part) isTable() bool {
	return p.table == isTable || p.table == datesAside && p.isNamedCSV()
}

func (p part) isNamedCSV() bool {
	return slices.Contains([]string{".csv", ".tsv"}, strings.ToLower(path.Ext(p.name)))
}

// leaveOut reports a file that is not read. If it may hold readings, it counts as a problem.
func (p part) leaveOut(b *intervals.Builder, chosen Format) error {
	switch {
	case table.IsSpreadsheet(p.content.name):
		b.BeginPart(p.name)
		return b.Skip(1, "", errors.New("this kind of spreadsheet is not read: save it as xlsx or CSV if it holds readings"))
	case p.format == CSV && chosen == CSV && p.table != noTable && p.isNamedCSV():
		b.BeginPart(p.name)
		return b.Skip(1, "", errors.New("no row has a date and a number: import the file alone if it holds readings"))
	}
	b.Note("%s was left out: it is %s", p.name, p.describe())
	return nil
}

func (p part) describe() string {
	switch {
	case p.format == CSV && !p.isTable():
		return "text without readings"
	case p.format != "":
		return "in the format " + string(p.format)
	}
	return p.content.name
}

// list returns the names and contents of the first files.
func list(parts []part) string {
	const most = 5
	var names []string
	for _, p := range parts[:min(len(parts), most)] {
		names = append(names, fmt.Sprintf("%s (%s)", p.name, p.describe()))
	}
	if more := len(parts) - most; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}
