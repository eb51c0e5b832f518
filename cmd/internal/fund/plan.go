package fund

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
)

// Plan has the commands that a verb must still send. Nobody may sign them if it has a problem.
type Plan[Payload any] struct {
	Payloads []Payload // without their headers, in the order of sending
	Findings
}

// Findings are the texts of a plan for its signer.
type Findings struct {
	Notes    []string // lines that describe the payloads, and warnings
	Problems []Problem
	// Left has the cause and the next step for each row that the payloads leave out. They are sent, and the verb then fails.
	Left []string

	rounded entered.Rounding // of the cells in a sheet from [SheetOf]
}

// Problem is a reason to sign nothing. Its text names the cause and the next step.
type Problem struct {
	Line int // of the sheet, or 0 if it concerns no single line
	Text string
}

func (p Problem) String() string {
	if p.Line == 0 {
		return p.Text
	}
	return fmt.Sprintf("line %d: %s", p.Line, p.Text)
}

// Note adds a note.
func (f *Findings) Note(format string, args ...any) {
	f.Notes = append(f.Notes, fmt.Sprintf(format, args...))
}

// Problem adds a problem.
func (f *Findings) Problem(line int, format string, args ...any) {
	f.Problems = append(f.Problems, Problem{line, fmt.Sprintf(format, args...)})
}
