package cli

import (
	"io"
	"strings"
	"testing"
)

func TestCandidates(t *testing.T) {
	app := NewApp([]string{"tallyvault"}, strings.NewReader(""), io.Discard, io.Discard)
	for words, want := range map[string]string{
		"me":                                "meter",
		"explain --tim":                     "--timeout",
		"node ":                             "",
		"meter reg":                         "register",
		"meter register --ca":               "--capacity",
		"status --w":                        "--watch",
		"status --key ":                     "",
		"status --json --di":                "--digests",
		"energy submit-":                    "submit-reading",
		"energy submit-reading --register-": "--register-units",
		"nonsense words ":                   "",
		"complet":                           "completion",
		"nonsense words here":               "",
		"serve --log-level w":               "warn",
		"treasury list --status v":          "voting",
		"--api https : //a : 7200 tre":      "treasury",
		"--gen":                             "--genesis",
		"--key k treasury --json vot":       "vote",
		"treasury vote --verdict ":          "approve reject",
		"treasury vote --verdict=r":         "--verdict=reject",
		"treasury vote --verdict = r":       "reject",
		"treasury vote --verdict =":         "approve reject",
		"NOT AN ID":                         "",
	} {
		got := strings.Join(candidates(app, strings.Split(words, " ")), " ")
		if words == "node " {
			if !strings.Contains(got, "init") || !strings.Contains(got, "show") {
				t.Errorf("%q: %q", words, got)
			}
			continue
		}
		if got != want {
			t.Errorf("%q: %q, want %q", words, got, want)
		}
	}
	if got := candidates(app, nil); got != nil {
		t.Errorf("of no words: %q", got)
	}
}

func TestCompleteWritesOnlyCandidates(t *testing.T) {
	_, closed := io.Pipe()
	_ = closed.Close()
	for word, want := range map[string]int{"zzz": 0, "me": 1} {
		if got := Run([]string{"tallyvault", "complete", "--", word}, strings.NewReader(""), closed, io.Discard); got != want {
			t.Errorf("%q with an output that cannot be written: exit status %d, want %d", word, got, want)
		}
	}
}
