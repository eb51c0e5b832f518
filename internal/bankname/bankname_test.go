package bankname

import "testing"

func TestAReferenceNamesItsFileOrMonth(t *testing.T) {
	for reference, want := range map[string]string{
		"tv-20261223-221530-3f9a-0001": "TV-20261223-221530-3F9A",
		"TV2612233F9A-0001":            "TV2612233F9A",
		"TVC26119F3A61C2-01":           "2026-11",
		"TV-20261323-221530-3F9A-0001": "",
		"TVC26139F3A61C2-01":           "",
		"wire 7":                       "",
		"":                             "",
	} {
		if month, _ := ClaimOf(reference); FileOf(reference)+month != want {
			t.Errorf("%q names %q, want %q", reference, FileOf(reference)+month, want)
		}
	}
}
