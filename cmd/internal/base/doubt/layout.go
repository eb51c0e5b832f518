package doubt

import (
	"slices"
	"strconv"
	"strings"
)

// A Finder returns the mapping that a person has confirmed for a table with some headers, or nil. A table without
// headers has those of [Nameless].
type Finder func(headers []string) ([]Flag, error)

// Nameless returns headers that count the columns of a table.
func Nameless(columns int) []string {
	headers := make([]string, columns)
	for i := range headers {
		headers[i] = "column " + strconv.Itoa(i+1)
	}
	return headers
}

// Layout is how a reader has understood one table.
type Layout struct {
	Headers    []string
	IsKnown    bool // they are those of the manual or of a shipped format, so nobody needs to confirm them
	IsNameless bool // the table has no headers, and these only count its columns

	Columns []Column
	Roles   []Role // that a person can give to a column
	Assumed []Assumption

	// Mapping reads the next file with these headers in the same way. Most of its lines are flags.
	Mapping []Flag
	// Unsaved are the given flags that the mapping lacks, because they hold only for this file.
	Unsaved []Flag
}

// Column is a column of a table with its role.
type Column struct {
	Title   string
	Names   []string // by which flags can name it, the best one first
	Samples []string
	Role    string // in words
	Resets  []Flag // lines that a mapping needs if the column loses this role
}

// Role is a meaning that a column can have.
type Role struct {
	Words    string
	Sets     []Flag   // a flag without a value gets the name of the column
	Replaces []string // the flags that no other column can keep then
	Extends  []string // the flags that would overrule it, and that only the mapping keeps then
}

// Only returns a role that one column has, and one flag gives.
func Only(words, flag string, replaces ...string) Role {
	return Role{Words: words, Sets: []Flag{{Name: flag}}, Replaces: append(replaces, flag)}
}

// Several returns a role that several columns can have.
func Several(words, flag string) Role { return Role{Words: words, Sets: []Flag{{Name: flag}}} }

// Assumption is a decision that concerns no single column. A person can give its flag one of some other values.
type Assumption struct {
	Subject, Value string
	Flag           string
	Choices        []string
}

// SampleRows is the number of rows in which [Samples] looks for different cells.
const SampleRows = 200

// Samples returns three cells of a column in their order, different ones if it has them.
func Samples(rows int, cellIn func(row int) string) (samples []string) {
	const shown = 3
	for row := range min(rows, SampleRows) {
		text := strings.TrimSpace(cellIn(row))
		if text == "" {
			continue
		}
		if len(samples) == shown {
			repeat := firstRepeat(samples)
			if repeat < 0 {
				break
			}
			if slices.Contains(samples, text) {
				continue
			}
			samples = slices.Delete(samples, repeat, repeat+1)
		}
		samples = append(samples, text)
	}
	return samples
}

// firstRepeat returns the index of the first text that equals an earlier one, or -1.
func firstRepeat(texts []string) int {
	for i, text := range texts {
		if slices.Contains(texts[:i], text) {
			return i
		}
	}
	return -1
}

// NamesColumn reports whether the value of a flag is one column.
func (f Flag) NamesColumn() bool { return strings.HasSuffix(f.Name, "-column") }

// isNamedBy reports whether a flag gives a role to the column.
func (c Column) isNamedBy(f Flag) bool {
	return f.NamesColumn() && slices.ContainsFunc(c.Names, func(name string) bool { return strings.EqualFold(name, f.Value) })
}

// ValueOf returns the last value that some flags have for a name, or "".
func ValueOf(flags []Flag, name string) (value string) {
	for _, f := range flags {
		if f.Name == name {
			value = f.Value
		}
	}
	return value
}
