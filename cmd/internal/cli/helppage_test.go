package cli

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

const narrowTerminal terminal.Width = 80

// withoutResult matches the commands that run until they are stopped, or print text for a shell or a reader.
var withoutResult = regexp.MustCompile(`^tallyvault (serve|dev|open|\w+ gateway|help|completion|complete|man)$`)

func runPiped(line string) string {
	var said strings.Builder
	Run(strings.Fields("tallyvault "+line), strings.NewReader(""), &said, &said)
	return said.String()
}

func checkWidth(t *testing.T, name, help string) {
	t.Helper()
	for line := range strings.SplitSeq(help, "\n") {
		if !narrowTerminal.Fits(line) {
			t.Errorf("%s: this line of the help is too wide:\n%s", name, line)
		}
	}
}

// The help of every command fits a terminal and has an example. Every command with a result takes --json.
func TestEveryCommandTeaches(t *testing.T) {
	app := testApp("water", "submit-reading")
	app.Setup()
	var walk func(commands []*cli.Command, group string)
	walk = func(commands []*cli.Command, group string) {
		for _, c := range commands {
			name := group + " " + c.Name
			checkWidth(t, name, helpOf(c, narrowTerminal))
			walk(c.Subcommands, name)
			if len(c.Subcommands) == 0 {
				checkLeaf(t, name, c)
			}
		}
	}
	walk(app.Commands, app.Name)
	checkWidth(t, "help flags", sharedFlagsHelp(narrowTerminal))
}

func checkLeaf(t *testing.T, name string, c *cli.Command) {
	t.Helper()
	// Of two names for a command, the examples use the shorter one.
	example := regexp.MustCompile(`(?m)^ +.*` + strings.Replace(name, "gov treasury", "treasury", 1))
	if c.Usage == "" || !example.MatchString(c.Description) {
		t.Errorf("%s: its help has no example of itself", name)
	}
	if shell.HasFlag(c, "json") == withoutResult.MatchString(name) {
		t.Errorf("%s must either take --json, or match withoutResult", name)
	}
	if strings.Contains(c.Description, "--verbose") && !shell.HasFlag(c, "verbose") {
		t.Errorf("%s: its help offers --verbose, which it does not take", name)
	}
	for _, f := range c.Flags {
		if usageOf(f) == "" {
			t.Errorf("%s --%s: no usage", name, f.Names()[0])
		}
		if vars := f.(cli.DocGenerationFlag).GetEnvVars(); len(vars) == 0 && c.Name != useName && !shell.IsCommandLineOnly(f) {
			t.Errorf("%s --%s: no variable", name, f.Names()[0])
		}
	}
	// Wrapping must not change a word, or the examples would fail when pasted.
	// Comments of examples move, so they are left out.
	noise := regexp.MustCompile(`\\\n| # .*`)
	wrapped := strings.Fields(noise.ReplaceAllString(strings.Join(reflow(c.Description, narrowTerminal), "\n"), ""))
	written := strings.Fields(noise.ReplaceAllString(c.Description, ""))
	if !slices.Equal(wrapped, written) {
		t.Errorf("%s: wrapping changes the words of its description:\n%s", name, helpOf(c, narrowTerminal))
	}
}

func TestOverviewFitsOneScreen(t *testing.T) {
	shown := helpOf(testApp(), narrowTerminal)
	checkWidth(t, "tallyvault", shown)
	if rows := strings.Count(shown, "\n"); rows > 50 {
		t.Errorf("the top-level help has %d rows", rows)
	}
	for _, line := range []string{"--help", "", "help"} {
		if piped := runPiped(line); piped != shown {
			t.Errorf("tallyvault %s:\n%s", line, piped)
		}
	}
}

func TestEveryCommandIsListedOnce(t *testing.T) {
	app := testApp()
	subcommands := app.Command("treasury").Subcommands
	row := regexp.MustCompile(`(?m)^   ([a-z][a-z, -]*?)  `)
	for line, commands := range map[string][]*cli.Command{"--help": app.Commands, "treasury": subcommands, "gov treasury --help": subcommands} {
		_, list, _ := strings.Cut(runPiped(line), "\nCOMMANDS:\n")
		var listed []string
		for _, found := range row.FindAllStringSubmatch(list, -1) {
			listed = append(listed, strings.Split(found[1], ", ")...)
		}
		slices.Sort(listed)
		if want := slices.Sorted(slices.Values(namesOf(commands))); !slices.Equal(listed, want) {
			t.Errorf("tallyvault %s lists %q, want %q: see groups.go", line, listed, want)
		}
	}
}

func TestATerminalOnlyNamesSharedFlags(t *testing.T) {
	shown := helpOf(testApp().Command("treasury").Command("vote"), narrowTerminal)
	own, shared, _ := strings.Cut(shown, "SHARED OPTIONS")
	if !strings.Contains(own, "\n   --verdict ") || strings.Contains(own, "--timeout") || !strings.Contains(shared, "--timeout") || strings.Contains(shown, "TALLYVAULT_") {
		t.Errorf("on a terminal:\n%s", shown)
	}
	if piped := runPiped("treasury vote --help"); !regexp.MustCompile(`\n   --timeout .*\[\$TALLYVAULT_TIMEOUT\]\n`).MatchString(piped) {
		t.Errorf("in a pipe:\n%s", piped)
	}
	if topic := runPiped("help flags"); strings.Count(topic, "\n   --key ") != 1 || !strings.Contains(topic, "TALLYVAULT_OPS_ADDR") {
		t.Errorf("help flags:\n%s", topic)
	}
}

func TestExamplesWrapForAShell(t *testing.T) {
	got := reflow("Pays\nan invoice.\n\n   tallyvault pay --to sunny \\\n      --title \"New inverter\" --open   # at once", 36)
	want := []string{"Pays an invoice.", "", "   # at once", `   tallyvault pay --to sunny \`, `      --title "New inverter" --open`}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

func TestHelpInventsNoCommand(t *testing.T) {
	for _, line := range []string{"upgrade --help", "help upgrade", "water --help"} {
		before, _, _ := strings.Cut(runPiped(line), "submit-reading")
		if !strings.Contains(before, "no such command") || !strings.Contains(before, "ID of a market") {
			t.Errorf("%s:\n%s", line, before)
		}
	}
}

func TestEverySwitchExplainsAWrongValue(t *testing.T) {
	for _, line := range []string{"version --json=maybe", "key new --json=maybe"} {
		if said := runPiped(line); !strings.Contains(said, "want true or false") {
			t.Errorf("%s: %s", line, said)
		}
	}
}

// Scripts that set TALLYVAULT_JSON or the key json rely on the text of commands that had no --json.
func TestSettingsDoNotReachALaterJSONFlag(t *testing.T) {
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte("json: true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TALLYVAULT_JSON", "true")
	for line, want := range map[string]bool{"version": true, "key new": false, "node init": false, "token": false, "key new --json": true, "--json key new": true} {
		args := append(strings.Fields("tallyvault "+line), "--config", config)
		app, got := NewApp(args, nil, io.Discard, io.Discard), !want
		leaves(app.Commands, app.Name, func(_ string, c *cli.Command) {
			c.Before, c.Action = shell.Configure, func(c *cli.Context) error {
				got = c.Bool("json")
				return nil
			}
		})
		if err := app.Run(FlagsFirst(app, args)); err != nil || got != want {
			t.Errorf("%s: JSON is %t, want %t: %v", line, got, want, err)
		}
	}
}
