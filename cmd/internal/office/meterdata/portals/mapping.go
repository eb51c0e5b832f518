package portals

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// ParseMapping returns the options in the lines of a confirmed mapping.
func ParseMapping(lines []doubt.Flag) (intervals.Options, error) {
	var f Format
	for _, line := range lines {
		if err := f.set(line.Name, line.Value); err != nil {
			return f.answers, fmt.Errorf("its mapping is corrupt: %w", err)
		}
	}
	f.answers.Sheets = nil // The sheet with its headers is chosen already.
	_, err := intervals.NewBuilder(f.answers)
	return f.Answers(), err
}

// WithoutOverruled removes the lines of a mapping that the flags for this file contradict.
func WithoutOverruled(lines []doubt.Flag, o intervals.Options, headers []string) []doubt.Flag {
	title := func(column string) string { return strings.ToLower(titleOf(column, headers)) }
	flagged := map[string][]string{} // the flags that name a column, by its title
	for _, f := range (Format{answers: o}).lines() {
		if f.NamesColumn() && o.HasFlag(f.Name) {
			flagged[title(f.Value)] = append(flagged[title(f.Value)], f.Name)
		}
	}
	return slices.DeleteFunc(slices.Clone(lines), func(line doubt.Flag) bool {
		switch {
		case !line.NamesColumn(), line.Name == "energy-column": // The reader lets these yield to any other role.
			return false
		case line.Name == "add-column" && o.HasFlag("value-column"):
			return true
		}
		roles := flagged[title(line.Value)]
		return len(roles) > 0 && !slices.Contains(roles, line.Name)
	})
}

// forOneFile are the settings that leave out energy, or that concern the times or counters of one file.
var forOneFile = []string{"start", "interval", "meter", "other-months", "unusable-rows", "count-from"}

// NewMapping returns the lines that read the next table with the same headers as the options have read this one, and the
// flags that are not among them. The ID of a meter is kept only if the file names that meter: another meter's file may
// have the same headers.
func NewMapping(o intervals.Options, read intervals.Summary, namesMeters bool) (lines, unsaved []doubt.Flag) {
	seen := map[doubt.Flag]bool{} // A flag may repeat a line of the mapping.
	for _, line := range NewFormat("", o, read).lines() {
		isRepeated := seen[line]
		seen[line] = true
		switch {
		case isRepeated:
		case !slices.Contains(forOneFile, line.Name):
			lines = append(lines, line)
		case line.Name == "meter" && namesMeters && strings.Contains(line.Value, "="):
			name, _, _ := strings.Cut(line.Value, "=")
			o.IDs = slices.DeleteFunc(slices.Clone(o.IDs), func(id string) bool { return strings.HasPrefix(id, name+"=") })
			o.IDs = append(o.IDs, line.Value)
		case line.Value != "*":
			unsaved = append(unsaved, line)
		}
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(o.IDs))) {
		lines = append(lines, doubt.Flag{Name: "id", Value: id})
	}
	return lines, unsaved
}
