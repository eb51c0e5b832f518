package review

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A Level says what follows from a finding.
type Level int

// The levels, from the mildest.
const (
	Note    Level = iota // a fact that helps to decide
	Warning              // the command may fail
	Caution              // the command may do harm
	Stop                 // the cluster would refuse the command, so nobody should sign it
	Hold                 // the cluster may accept the command, but nobody should sign or send it
)

// A Finding is one result of a review.
type Finding struct {
	Level   Level
	Command int    // its place among the commands, from 0
	Row     int    // in the command's list, from 1; 0 if the finding is about no row
	Text    string // may have several lines
	// Refusal is the answer that the cluster would give after a [Stop], if it is known.
	Refusal *api.Problem
}

// String returns the text with the mark of its level.
func (f Finding) String() string {
	if f.Level == Warning || f.Level == Caution {
		return screen.Warning{Text: f.Text, Serious: f.Level == Caution}.String()
	}
	return f.Text
}

// at returns the text after the name of its row, if it has one.
func (f Finding) at(place func(Finding) string) string {
	if f.Row > 0 {
		return place(f) + ": " + f.Text
	}
	return f.Text
}

func rowNumber(f Finding) string { return fmt.Sprint("row ", f.Row) }

// Doomed is the error for commands that nobody should sign or send.
type Doomed struct {
	Name    string // of the commands
	Reasons []Finding
}

func (d *Doomed) Error() string {
	reasons := d.List(rowNumber)
	if !slices.ContainsFunc(d.Reasons, func(f Finding) bool { return f.Level == Stop }) {
		return fmt.Sprintf("%s is held back: %s", d.Name, reasons)
	}
	return fmt.Sprintf("the cluster would refuse %s: %s", d.Name, reasons)
}

// Refusal returns the first refusal of the cluster among the reasons, or nil. After a hold the cluster is not asked at all.
func (d *Doomed) Refusal() *api.Problem {
	if slices.ContainsFunc(d.Reasons, func(f Finding) bool { return f.Level == Hold }) {
		return nil
	}
	for _, f := range d.Reasons {
		if f.Refusal != nil {
			return f.Refusal
		}
	}
	return nil
}

// List writes the first reasons, each on a line. place names a row.
func (d *Doomed) List(place func(Finding) string) string {
	lines := words.Each(d.Reasons, func(f Finding) string { return f.at(place) })
	return strings.Join(words.FirstOf(lines, words.ShownProblems), "\n")
}

// add records a finding about the commands as a whole.
func (r *reviewer) add(level Level, format string, args ...any) {
	r.findings = append(r.findings, Finding{Level: level, Text: fmt.Sprintf(format, args...)})
}

// noteOnce records a note, unless it is empty or recorded already.
func (r *reviewer) noteOnce(text string) {
	if text != "" && !slices.ContainsFunc(r.findings, func(f Finding) bool { return f.Text == text }) {
		r.add(Note, "%s", text)
	}
}

// remark records a line that belongs below the description, since it is about the objects that are named there.
func (r *reviewer) remark(format string, args ...any) {
	r.remarks += "  " + fmt.Sprintf(format, args...) + "\n"
}

// wording chooses the text of a remark. "command show" writes remarks to standard output, so those for a pipe must not change.
func (r *reviewer) wording(onScreen, piped string) string {
	if r.OnScreen {
		return onScreen
	}
	return piped
}

// stops reports whether a finding stops a command.
func (r *reviewer) stops(command int) bool {
	return slices.ContainsFunc(r.findings, func(f Finding) bool { return f.Level >= Stop && f.Command == command })
}
