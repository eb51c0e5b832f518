package shell

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/internal/advice"
)

// rowsError refuses a file. Its text has the first problems, and a page shows all of them in its place.
type rowsError struct {
	error
	rows words.Rows
}

func (e *rowsError) Unwrap() error { return e.error }

// WithRows adds the problems of a file to the error that lists them.
func WithRows(err error, file string, problems []words.Row) error {
	if err == nil {
		return nil
	}
	title := "Problems"
	if file != "" {
		title += " of " + file
	}
	return &rowsError{err, words.Rows{Title: title, Open: true, List: problems}}
}

// listProblems gives a page the rows of all refused files in an error. It reports whether they are the whole error.
func listProblems(d Dialog, err error) (whole bool) {
	switch err := err.(type) { //nolint:errorlint // it visits each wrapped error
	case *rowsError:
		d.List(err.rows)
		return true
	case interface{ Unwrap() error }:
		return listProblems(d, err.Unwrap())
	case interface{ Unwrap() []error }:
		listed := words.Each(err.Unwrap(), func(part error) bool { return listProblems(d, part) })
		return len(listed) > 0 && !slices.Contains(listed, false)
	}
	return false
}

// ListInPage shows rows on the page that has begun the command. It returns false on the command line.
func ListInPage(c *cli.Context, rows words.Rows) bool {
	d := dialogOf(c)
	if d != nil && len(rows.List) > 0 {
		d.List(rows)
	}
	return d != nil
}

// Advise prints the next step with its command. A page shows a button instead.
func Advise(c *cli.Context, text, command string) {
	if d := dialogOf(c); d != nil {
		d.Advise(words.Step{Text: text, Command: command})
		return
	}
	PrintMessage(c, "%s %s\n", text, command)
}

// StepsIn returns the lines of advice, each with the command at its end. Text of other people must be quoted in it.
func StepsIn(text string) (steps []words.Step) {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		at := advice.Start(line)
		steps = append(steps, words.Step{Text: strings.TrimSpace(line[:at]), Command: line[at:]})
	}
	return steps
}
