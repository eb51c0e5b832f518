package bankstatement

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// formatFiles has the mappings of known banks. A line "column TITLE" names a title by which a table is recognized; a
// format without such lines applies only by its name. The other lines are flags, which may name columns that a table lacks,
// and "signs always" if every debit has a minus.
//
//go:embed formats/*.format
var formatFiles embed.FS

// ShippedFormats returns the names of the formats that the program has.
func ShippedFormats() (names []string) {
	files, _ := formatFiles.ReadDir("formats") // it is a part of the program
	for _, file := range files {
		names = append(names, strings.TrimSuffix(file.Name(), ".format"))
	}
	return names
}

// shippedFormat returns the flags of the format that the options name, or else of the one with the titles of a table.
// A named format that lacks its titles may be another bank's, so it confirms neither the layout nor the signs.
func (t *sheet) shippedFormat() (flags []doubt.Flag, confirms bool) {
	for _, name := range ShippedFormats() {
		text, _ := formatFiles.ReadFile("formats/" + name + ".format") // it was just listed
		titles, missing := 0, 0
		flags = slices.DeleteFunc(linesOf(string(text)), func(f doubt.Flag) bool {
			lacks := !slices.Contains(t.titles.Cells, f.Value)
			if f.Name != "column" {
				return f.NamesColumn() && lacks
			}
			titles++
			if lacks {
				missing++
			}
			return true
		})
		if name == t.Shipped && missing > 0 {
			return append(flags, doubt.Flag{Name: signsKey, Value: signsShown}), false
		}
		if name == t.Shipped || t.Shipped == "" && !t.saved && titles > 0 && missing == 0 {
			return flags, true
		}
	}
	return nil, false
}

// The keys that stand among saved answers beside the flags.
const (
	shapeKey     = "table"
	seenKey      = "seen"
	signsKey     = "signs"
	separatorKey = "separator" // of the file that has shown the decimal mark
)

// The values of signsKey.
const (
	signsShown  = "shown"  // the confirmed amounts had a minus
	signsAbsent = "absent" // they had none
	signsMixed  = "mixed"  // some were marked as credits, and the others came in too
	signsAlways = "always" // the bank gives a minus to every debit
)

// FormatAnswers returns the text under which [Statement.Answers] is saved: a line for each flag.
func FormatAnswers(answers []doubt.Flag) string {
	var text strings.Builder
	for _, f := range answers {
		fmt.Fprintln(&text, f.Name, f.Value)
	}
	return text.String()
}

// ParseAnswers returns the options in a text of [FormatAnswers].
func ParseAnswers(text string) (Options, error) { return savedOptions(linesOf(text)) }

func linesOf(text string) (lines []doubt.Flag) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			name, value, _ := strings.Cut(line, " ")
			lines = append(lines, doubt.Flag{Name: name, Value: strings.TrimSpace(value)})
		}
	}
	return lines
}

func savedOptions(lines []doubt.Flag) (Options, error) {
	o := Options{saved: true}
	for _, line := range lines {
		switch line.Name {
		case shapeKey:
			o.shape = line.Value
		case seenKey:
			o.seen = append(o.seen, line.Value)
		case separatorKey:
		case signsKey:
			o.savedSigns = line.Value
		default:
			if err := o.Set(line.Name, line.Value); err != nil {
				return Options{}, err
			}
		}
	}
	o.savedIgnores = len(o.Ignore)
	return o, nil
}
