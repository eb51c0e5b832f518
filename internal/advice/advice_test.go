package advice

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func TestCommandsQuoteTheirValues(t *testing.T) {
	got := Command("treasury record-payout", "9f").With("reference", "Ann's $1").With("post").String()
	if want := `tallyvault treasury record-payout 9f --reference 'Ann'\''s $1' --post`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCommandsInQuotesAreSkipped(t *testing.T) {
	for text, want := range map[string]string{
		"Run (tallyvault status).":                                     "status",
		`The note "see tallyvault a" waits: tallyvault explain, first`: "explain",
		`Give 'it'\''s tallyvault a' to tallyvault settle.`:            "settle",
		"Give meter/'a tallyvault b' instead.":                         "",
		"tallyvaults status":                                           "",
	} {
		rest, found := strings.CutPrefix(text[Start(text):], Program)
		if got := NextWord(rest); got != want || found != (want != "") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, value := range []string{"", "a", "a  b", "'", "''", `'\''`, `\`, "a/'b'", `"Société"`, "$(id)", "--yes", "a\nb"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		line := Command("claim sheet", value).With("out", value)
		got := Parse(line.String())
		isChanged := strings.ContainsFunc(value, phrase.Steers) || strings.ContainsAny(value, "\n\t") // by phrase.Quote
		if len(got) != len(line) || !isChanged && !slices.Equal(got, line) {
			t.Errorf("%s became %q", line, []string(got))
		}
		if IsSafe(line.String()) != (value == "FILE") {
			t.Errorf("%s: only FILE is safe behind --out", line)
		}
	})
}
