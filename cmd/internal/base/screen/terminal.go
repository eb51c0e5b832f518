package screen

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// labelColumns is the width up to which labels are aligned.
const labelColumns = 16

// Terminal renders the review in lines that the caller folds to the window. Only its own words begin a line.
func (r Review) Terminal(verbose bool) string {
	t := text{verbose: verbose, width: r.labelWidth()}
	if verbose {
		t.WriteString(r.Full)
	}
	t.WriteString(r.markedHeadline() + ".\n")
	if r.Lead != "" {
		t.WriteString(r.Lead + "\n")
	}
	for _, w := range r.Warnings {
		t.WriteString(strings.ReplaceAll(w.String(), "\n", "\n    ") + "\n")
	}
	t.sections(r.Signed)
	t.facts(r.Signers)
	if r.Compare != "" {
		t.facts([]Fact{{Label: "Compare", Value: r.Compare}})
	}
	if len(r.Reported) > 0 {
		t.WriteString("Reported by a node, not signed:\n")
		t.sections(r.Reported)
	}
	return t.String()
}

func (r Review) labelWidth() int {
	width := len("Compare")
	for _, s := range slices.Concat(r.Signed, r.Reported, []Section{{Facts: r.Signers}}) {
		for _, f := range s.Facts {
			if n := utf8.RuneCountInString(f.Label); n <= labelColumns {
				width = max(width, n)
			}
		}
	}
	return width
}

type text struct {
	strings.Builder
	verbose bool
	width   int // of labels
}

func (t *text) sections(list []Section) {
	for _, s := range list {
		if s.Title != "" {
			t.WriteString(" " + s.Title + ":\n")
		}
		t.facts(s.Facts)
		if t.verbose {
			t.facts(s.More)
		} else if len(s.More) > 0 {
			t.WriteString("  (--verbose lists " + phrase.Count(uint64(len(s.More)), "more row") + ")\n")
		}
	}
}

func (t *text) facts(list []Fact) {
	for _, f := range list {
		label := ""
		if f.Label != "" {
			label = fmt.Sprintf("%-*s  ", t.width, f.Label)
		}
		indent := strings.Repeat(" ", utf8.RuneCountInString(label))
		t.WriteString("  " + label + strings.ReplaceAll(f.change(), "\n", "\n  "+indent) + "\n")
	}
}
