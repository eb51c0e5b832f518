package portalcsv

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// mostNames of columns are listed in a message.
const mostNames = 12

// quoteNames formats the names of columns for a message and shortens a long list.
func quoteNames(names []string) string {
	if len(names) > mostNames {
		return fmt.Sprintf("%.40q and %d more", names[:mostNames], len(names)-mostNames)
	}
	return fmt.Sprintf("%.40q", names)
}

// oneOf returns an answer for each value of a flag.
func oneOf(flag string, values ...string) []doubt.Answer {
	answers := make([]doubt.Answer, len(values))
	for i, value := range values {
		answers[i] = doubt.With(flag, value)
	}
	return answers
}

// ref returns the text by which a flag names a column: its title, or its number if a flag cannot carry the title.
func (c *column) ref() string {
	if c.name == "" || strings.ContainsAny(c.name, ",\n") {
		return strconv.Itoa(c.number)
	}
	return c.name
}

// eachColumn returns an answer for each of the first columns.
func eachColumn(flag string, columns []*column) []doubt.Answer {
	var answers []doubt.Answer
	for _, c := range columns[:min(len(columns), mostNames)] {
		answers = append(answers, doubt.With(flag, c.ref()))
	}
	if len(answers) == 0 || len(columns) > mostNames {
		answers = append(answers, doubt.Like("--"+flag+" NAME"))
	}
	return answers
}

// askValueColumn asks which of the columns of numbers has the energy.
func (l *layout) askValueColumn(problem string) error {
	var candidates []*column
	for i, c := range l.columns {
		if !l.isUsed(i) && c.hasNumbers() {
			candidates = append(candidates, c)
		}
	}
	return doubt.Ask(problem, eachColumn("value-column", candidates)...)
}
