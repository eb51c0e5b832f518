package fund

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
)

// Plan has the commands that a verb must still send. Nobody may sign them if it has a problem.
type Plan[Payload any] struct {
	Payloads []Payload // without their headers, in the order of sending
	Findings
}

// Findings are the texts of a plan for its signer.
type Findings struct {
	Notes []string // lines that describe the payloads, and warnings
	// Review takes the place of Notes for a person who is about to sign.
	Review   screen.Review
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

// Note adds a note, which the review shows too.
func (f *Findings) Note(format string, args ...any) {
	warnings, rest := screen.SplitWarnings(f.notePiped(format, args...))
	f.Review.Warn(warnings...)
	if rest == "" {
		return
	}
	if f.Review.Reported == nil {
		f.Review.Reported = make([]screen.Section, 1)
	}
	notes := &f.Review.Reported[len(f.Review.Reported)-1]
	notes.Facts = append(notes.Facts, screen.Fact{Value: strings.TrimSpace(rest)})
}

// notePiped adds and returns a note whose content the review has in another form.
func (f *Findings) notePiped(format string, args ...any) string {
	note := fmt.Sprintf(format, args...)
	f.Notes = append(f.Notes, note)
	return note
}

// caution adds a warning of a loss. It is serious in the review, and keeps its mark in the notes, which scripts read.
func (f *Findings) caution(format string, args ...any) {
	text := f.notePiped(format, args...)
	if warnings, _ := screen.SplitWarnings(text); len(warnings) > 0 {
		text = warnings[0].Text
	}
	f.Review.Warn(screen.Warning{Text: text, Serious: true})
}

// Problem adds a problem.
func (f *Findings) Problem(line int, format string, args ...any) {
	f.Problems = append(f.Problems, Problem{line, fmt.Sprintf(format, args...)})
}
