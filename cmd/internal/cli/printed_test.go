package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// In each text, a bar marks the place of the added flags.
func TestPrintedCommandsGetOwnFlags(t *testing.T) {
	const own = " --key a.key --genesis g.json"
	for _, test := range []struct{ line, text, added string }{
		{"status" + own, "Activate them: tallyvault rules raise --post|. Then wait.", own},
		{"status" + own, "tallyvault market list| shows them (tallyvault explain sunny|)", own},
		{"status" + own, "tallyvault governor history| shows since when", own},
		{"status" + own, `next: tallyvault deposit reverse 'it'\''s tallyvault status. x' --post|`, own},
		{"status" + own, "tallyvault sign a.json --key FILE --submit|", " --genesis g.json"},
		{"status" + own, `the title "run tallyvault status now", --note 'a'\''s tallyvault status'`, ""},
		{"status" + own, "tallyvault use --clear, tallyvault serve --dir a, tallyvault status --help, tallyvault meter set", ""},
		{"status --key $a --api https://a --api https://b", "tallyvault status|", " --key '$a' --api https://a --api https://b"},
		{"status --genesis g.json", "tallyvault rules raise --post|", " --key FILE --genesis g.json"},
		{"status" + own, "tallyvault command approve 12ab|", own},
		{"sign a.json --post" + own, "tallyvault command approve 12ab|", " --key FILE --genesis g.json"},
	} {
		var got strings.Builder
		args := strings.Fields("tallyvault " + test.line)
		app := NewApp(args, nil, io.Discard, &got)
		app.Command(args[1]).Action = func(c *cli.Context) error {
			shell.PrintMessage(c, "%s", strings.ReplaceAll(test.text, "|", ""))
			return nil
		}
		if err := app.Run(FlagsFirst(app, args)); err != nil {
			t.Fatal(err)
		}
		if want := strings.ReplaceAll(test.text, "|", test.added); got.String() != want {
			t.Errorf("%s:\n got %s\nwant %s", test.line, &got, want)
		}
	}
}

func TestOtherNamesSuggestCommands(t *testing.T) {
	for line, want := range map[string]string{
		"start":                       "mean tallyvault dev, or tallyvault serve?",
		"start --help":                "mean tallyvault dev, or tallyvault serve?",
		"disbursement":                "mean tallyvault treasury?",
		"disbursement list":           "mean tallyvault treasury list?",
		"disbursement propose":        "mean tallyvault treasury submit?",
		"treasury propose --to sunny": "mean tallyvault treasury submit?",
		"treasury approve":            "mean tallyvault treasury vote,",
		"meter add":                   "mean tallyvault meter register?",
		"ui":                          "mean tallyvault open?",
		"reading submit":              "mean tallyvault energy submit-reading,",
		"node rotate":                 "mean tallyvault node replace, or tallyvault key rotate?",
		"start submit-reading --help": "tallyvault start submit-reading --meter",
		"disbursement import --help":  "tallyvault disbursement import",
	} {
		var out strings.Builder
		Run(strings.Fields("tallyvault "+line), nil, &out, &out)
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: no %q in\n%s", line, want, &out)
		}
	}
}

func FuzzPrintedCommandIsAPrefix(f *testing.F) {
	f.Add(` deposit reverse 'it'\''s' --reason TEXT --post. Then wait.`)
	commands := testApp().Commands
	f.Fuzz(func(t *testing.T, text string) {
		if found := shell.ParsePrinted(commands, text).Text; !strings.HasPrefix(text, found) {
			t.Errorf("%q does not begin with %q", text, found)
		}
	})
}
