package doubt

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Screen shows a layout to the person who confirms it.
type Screen struct {
	File string
	Layout
	Sum     string // the money or energy of the file
	Problem string // why her last change was not made, or ""
}

// Line is a column or an assumption on a screen.
type Line struct {
	Subject string
	Value   string
	Samples []string
	Choices []string // the other values that a person can choose
}

// Reply is the answer to a screen. The zero value stops the command.
type Reply struct {
	Accepts bool
	Changes map[int]int // the index of a choice, by that of its line
}

// shownColumns is more than a table with a column for each quarter of an hour has.
const shownColumns = 120

func (s Screen) columns() []Column { return s.Columns[:min(len(s.Columns), shownColumns)] }

// Lines returns the lines of the columns and those of the assumptions. A [Reply] counts them in this order.
func (s Screen) Lines() (columns, assumed []Line) {
	for _, c := range s.columns() {
		line := Line{Subject: c.Title, Value: c.Role, Samples: c.Samples}
		for _, role := range s.otherRoles(c) {
			line.Choices = append(line.Choices, role.Words)
		}
		columns = append(columns, line)
	}
	for _, a := range s.Assumed {
		assumed = append(assumed, Line{Subject: a.Subject, Value: a.Value, Choices: a.others()})
	}
	return columns, assumed
}

func (s Screen) otherRoles(c Column) []Role {
	return slices.DeleteFunc(slices.Clone(s.Roles), func(r Role) bool { return r.Words == c.Role })
}

func (a Assumption) others() []string {
	return slices.DeleteFunc(slices.Clone(a.Choices), func(choice string) bool { return choice == a.Value })
}

// FurtherColumns counts the columns without a line by their roles, or returns "".
func (s Screen) FurtherColumns() string {
	counts := map[string]uint64{}
	for _, c := range s.Columns[len(s.columns()):] {
		counts[c.Role]++
	}
	var parts []string
	for _, role := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s: %s", phrase.Count(counts[role], "further column"), role))
	}
	return strings.Join(parts, "; ")
}

// Changed returns the mapping and the flags with which the file is read after a reply. A new role goes into the mapping,
// and ends the flags that contradict it. A new value is a flag, so that the file cannot question it.
func (s Screen) Changed(reply Reply, given []Flag) (mapping, flags []Flag) {
	mapping, flags = slices.Clone(s.Mapping), slices.Clone(given)
	columns := s.columns()
	for _, line := range slices.Sorted(maps.Keys(reply.Changes)) {
		choice := reply.Changes[line]
		if line >= len(columns) {
			a := s.Assumed[line-len(columns)]
			flags = append(flags, Flag{a.Flag, a.others()[choice]})
			continue
		}
		column := columns[line]
		role := s.otherRoles(column)[choice]
		contradicts := func(f Flag) bool { return column.isNamedBy(f) || slices.Contains(role.Replaces, f.Name) }
		mapping = append(slices.DeleteFunc(mapping, contradicts), column.Resets...)
		flags = slices.DeleteFunc(flags, func(f Flag) bool { return contradicts(f) || slices.Contains(role.Extends, f.Name) })
		for _, f := range role.Sets {
			if f.Value == "" {
				mapping = append(mapping, Flag{f.Name, column.Names[0]})
			} else {
				flags = append(flags, f)
			}
		}
	}
	return mapping, flags
}
