package portals

import (
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

func TestPatterns(t *testing.T) {
	for _, f := range formats {
		for _, pattern := range f.columns {
			if _, err := path.Match(pattern, ""); err != nil || pattern != strings.ToLower(pattern) || strings.ContainsFunc(pattern, func(r rune) bool { return r > '~' }) {
				t.Errorf("%s: column %q: %v", f.Name, pattern, err)
			}
		}
	}
}

func FuzzFormat(f *testing.F) {
	for _, shipped := range Formats() {
		f.Add(shipped.String())
	}
	f.Fuzz(func(t *testing.T, text string) {
		format, err := ParseFormat("x", text)
		if err != nil {
			return
		}
		again, err := ParseFormat("x", format.String())
		if err != nil || again.String() != format.String() {
			t.Errorf("%q is written %q, which is read as %q (%v)", text, format.String(), again.String(), err)
		}
	})
}

// TestSavedAnswersFitOtherLayouts saves answers that would misread a file with another order or separator.
func TestSavedAnswersFitOtherLayouts(t *testing.T) {
	given := intervals.Options{ValueColumn: "3", IgnoredColumns: []string{"4", "5"}, Decimal: intervals.DecimalComma}
	read := intervals.Summary{
		Titles:     []string{"Meter", "Purchased", "Used", "Note", ""},
		Understood: intervals.Understood{Separator: "semicolon"},
	}
	saved, err := ParseFormat("n", NewFormat("n", given, read).String())
	if err != nil {
		t.Fatal(err)
	}
	var next intervals.Options
	next.Answer(saved.Answers())
	if next.ValueColumn != "Used" || !slices.Equal(next.IgnoredColumns, []string{"Note", "5"}) {
		t.Errorf("got the columns %q and %q, want their titles", next.ValueColumn, next.IgnoredColumns)
	}
	if next.DecimalBeside("semicolon") != intervals.DecimalComma || next.DecimalBeside("comma") != "" {
		t.Errorf("the mark %q holds beside %q, want only semicolons", next.Decimal, next.DecimalSeparator)
	}
	old, err := ParseFormat("old", "decimal comma\n")
	if err != nil || old.Answers().DecimalBeside("tab") != intervals.DecimalComma {
		t.Errorf("a format without a separator lost its mark: %v", err)
	}
}
