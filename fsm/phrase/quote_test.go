package phrase

import "testing"

// quoted has texts and their form in a command line.
var quoted = map[string]string{
	"bank-18": "bank-18", "bank 18": "'bank 18'", "$(id>PWNED)": "'$(id>PWNED)'", "it's": `'it'\''s'`, "`id`": "'`id`'", "": "''", "a\nid": "'a id'", "~": "'~'",
	"inv 7 $(touch x)": "'inv 7 $(touch x)'", `"; id; "`: `'"; id; "'`, `\`: `'\'`, "a!b": "'a!b'", "*": "'*'", "#": "'#'", "a&b|c": "'a&b|c'",
}

func TestQuote(t *testing.T) {
	for text, want := range quoted {
		if got := Quote(text); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}
