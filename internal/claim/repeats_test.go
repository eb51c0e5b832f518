package claim

import (
	"strings"
	"testing"
)

func TestReplaced(t *testing.T) {
	id, typed := strings.Repeat("5a", 32), "Replaces the recalled disbursement 152155dc13c2."
	for summary, want := range map[string]string{
		"":                                 "",
		"Rent":                             "",
		typed:                              "",
		"Rent. " + ReplacesSentence(id):    id,
		typed + " " + ReplacesSentence(id): id,
	} {
		if got := Replaced(summary); got != want {
			t.Errorf("%q replaces %q, want %q", summary, got, want)
		}
	}
}
