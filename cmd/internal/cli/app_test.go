package cli

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// leaves calls f for every command without subcommands.
func leaves(commands []*cli.Command, name string, f func(name string, c *cli.Command)) {
	for _, c := range commands {
		full := name + " " + c.Name
		if len(c.Subcommands) > 0 {
			leaves(c.Subcommands, full, f)
			continue
		}
		f(full, c)
	}
}

func testApp(args ...string) *cli.App {
	return NewApp(append([]string{"tallyvault"}, args...), strings.NewReader(""), io.Discard, io.Discard)
}

// A configuration file or a variable can set a flag of several commands, so the flag must
// have the same type in all of them.
func TestOneNameIsOneKindOfSetting(t *testing.T) {
	kinds, vars := map[string]reflect.Type{}, map[string]string{}
	// The exceptions: --key is a list in commands that several people sign, --meter is a list
	// for files with many meters, --house is a list of members in a genesis, and --interval and
	// --decimals are also columns of a CSV file. --from and --to are readings of a vote or days of the
	// books, and --readings and --meters are numbers in a benchmark. --node and --journal are lists where a committee
	// is founded or recovered. --every is also the period of a recurring payment, such as month.
	// The --after of a proposal counts only on the command line. The --dispute of oracle check has a variable of its own.
	apart := []string{"key", "meter", "house", "interval", "decimals", "from", "to", "readings", "node", "journal", "meters", "every", "after", "dispute"}
	leaves(testApp("energy", "submit-reading").Commands, "tallyvault", func(name string, c *cli.Command) {
		for _, f := range c.Flags {
			flag := f.Names()[0]
			kind := reflect.TypeOf(f)
			if wrapped := kind.Elem().Field(0); wrapped.Anonymous { // a flag of the library with choices, or without a variable
				kind = reflect.PointerTo(wrapped.Type)
			}
			if known, ok := kinds[flag]; ok && known != kind && !slices.Contains(apart, flag) {
				t.Errorf("%s --%s is a %v, elsewhere a %v", name, flag, kind, known)
			}
			kinds[flag] = kind
			for _, v := range f.(cli.DocGenerationFlag).GetEnvVars() {
				if other, ok := vars[v]; ok && other != flag {
					t.Errorf("%s sets both --%s and --%s", v, flag, other)
				}
				vars[v] = flag
			}
		}
	})
}

// People type all amounts in the same way. Only files have minor units.
func TestNoFlagTakesMinorUnits(t *testing.T) {
	leaves(testApp("energy", "submit-reading").Commands, "tallyvault", func(name string, c *cli.Command) {
		for _, f := range c.Flags {
			if usage := f.(cli.DocGenerationFlag).GetUsage(); strings.Contains(usage, "minor unit") {
				t.Errorf("%s --%s: %s", name, f.Names()[0], usage)
			}
		}
	})
}

func TestFlagsMayStandAnywhere(t *testing.T) {
	tests := []struct{ in, want string }{
		{"genesis verify FILE --json", "genesis verify --json -- FILE"},
		{"genesis sign FILE --dir D --yes", "genesis sign --dir D --yes -- FILE"},
		{"sign - --key K --key=L", "sign --key K --key=L -- -"},
		{"--config C submit A --json B --api U", "submit --config C --json --api U -- A B"},
		{"--key K treasury --json budget --api=U list", "treasury budget list --key K --json --api=U"},
		{"--key status --yes sign FILE", "sign --key status --yes -- FILE"},
		{"--key K treasury --help", "treasury --help"},
		{"--key K help treasury", "help -- treasury"},
		{"--json --help", "--help"},
		{"--key K -h", "-h"},
		{"treasury status ID -h --json", "treasury status -h --json"},
		{"treasury veto ID --reason --help", "treasury veto --reason --help -- ID"},
		{"--config C --version", "--config C --version"},
		{"--amount 5 deposit", "--amount 5 deposit"},
		{"submit -- --json A", "submit -- --json A"},
		{"submit A -- --json", "submit -- A --json"},
		{"genesis frobnicate --json", "genesis frobnicate --json"},
		{"key show FILE --frob", "key show --frob -- FILE"},
		{"key show FILE --passphrase-file", "key show --passphrase-file -- FILE"},
		{"genesis create --principal P --node N", "genesis create --principal P --node N"},
		{"market set --fee-bps 010 --market 007", "market set --fee-bps 10 --market 007"},
		{"receipt get --reading=00 --settlement 0x10", "receipt get --reading=0 --settlement 0x10"},
		{"", ""},
	}
	for _, test := range tests {
		in := append([]string{"tallyvault"}, strings.Fields(test.in)...)
		got := strings.Join(FlagsFirst(testApp(), in)[1:], " ")
		if got != test.want {
			t.Errorf("%q became %q, want %q", test.in, got, test.want)
		}
	}
	if got := FlagsFirst(testApp(), nil); len(got) != 0 {
		t.Errorf("no arguments became %q", got)
	}
}

func TestMarketsAreNouns(t *testing.T) {
	for line, want := range map[string]string{
		"water submit-reading":           "water",
		"--config C heat submit-reading": "heat",
		"--key K heat --json import":     "heat",
		"agreement import":               "agreement",
		"agreement --help":               "",
		"account set":                    "",
		"explain import":                 "",
		"water --help":                   "water",
		"energy submit-reading":          "", // a command like any other
		"water":                          "",
		"water frobnicate":               "",
		"Water submit-reading":           "",
		"status submit-reading":          "",
		"":                               "",
	} {
		args := append([]string{"tallyvault"}, strings.Fields(line)...)
		id, ok := marketNoun(testApp(), args)
		if got := map[bool]string{true: id}[ok]; got != want {
			t.Errorf("%q: market %q, want %q", line, got, want)
		}
	}
}

// A market can be older than a command of its name. This covers every command that is added from now on.
func TestNewCommandsLeaveMarketsTheirVerbs(t *testing.T) {
	run := func(line string) string {
		var said strings.Builder
		Run(strings.Fields("tallyvault "+line), strings.NewReader(""), &said, &said)
		return said.String()
	}
	app, ids := testApp(), []string{"biogas", "claim"}
	for _, noun := range app.Commands {
		if marketVerbs(noun.Name) != nil {
			ids = append(ids, noun.Name)
		}
	}
	if !slices.Contains(ids, "agreement") || !slices.Contains(ids, "account") || len(strings.Fields(firstNouns)) != 53 {
		t.Fatalf("firstNouns must never change; the later nouns are %s", ids)
	}
	for _, id := range ids {
		noun := cmp.Or(app.Command(id), &cli.Command{})
		for _, verb := range []string{"submit-reading", "import", "formats"} {
			if noun.Command(verb) != nil {
				t.Errorf("%s %s hides the verb of a market", id, verb)
			}
			for _, line := range []string{id + " " + verb + " --help", "help " + id + " " + verb} {
				if said := run(line); !strings.Contains(said, "NAME:\n   tallyvault "+id+" "+verb+" - ") {
					t.Errorf("%s: %s", line, said)
				}
			}
		}
		if said := run(id + " submit-reading --register 1"); !strings.Contains(said, "--meter and --key and --genesis must be given") {
			t.Errorf("%s submit-reading: %s", id, said)
		}
		if said := run(id + " submit-raeding"); !strings.Contains(said, "tallyvault "+id+" submit-reading") {
			t.Errorf("%s submit-raeding: %s", id, said)
		}
		for typed, want := range map[string]string{"imp": "import", "submit-reading --register-": "--register-units"} {
			if got := candidates(app, strings.Fields(id+" "+typed)); !slices.Equal(got, []string{want}) {
				t.Errorf("%s %s is completed to %s", id, typed, got)
			}
		}
	}
	for line, want := range map[string]string{"agreement --help": "ceiling", "agrement --help": "tallyvault agreement", "agreement sett": "tallyvault agreement set"} {
		if said := run(line); !strings.Contains(said, want) || strings.Contains(said, "submit-reading") {
			t.Errorf("%s: %s", line, said)
		}
	}
}

// A command with a Before of its own would lose the check of its arguments.
func TestSurplusArgumentsAreRefused(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Chdir(t.TempDir())
	unlimited := []string{"tallyvault explain", "tallyvault governor status", "tallyvault help"}
	ownWords := map[string]string{"tallyvault node add": "two", "tallyvault node remove": "two"}
	leaves(testApp().Commands, "tallyvault", func(name string, c *cli.Command) {
		if strings.Contains(c.ArgsUsage, "...") || slices.Contains(unlimited, name) {
			return
		}
		var said strings.Builder
		status := Run(strings.Fields(name+" a b c"), strings.NewReader(""), io.Discard, &said)
		want := regexp.MustCompile(cmp.Or(ownWords[name], "takes no arguments|one argument too many"))
		if status != 2 || !want.MatchString(said.String()) {
			t.Errorf("%s a b c: status %d, %s", name, status, &said)
		}
	})
}

func TestLeadingZerosInSettingsAreNotOctal(t *testing.T) {
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte("settlement: 011\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TALLYVAULT_READING", "010")
	app, got := testApp(), []uint64{}
	get := commandNamed(commandNamed(app.Commands, "receipt").Subcommands, "get")
	get.Before, get.Action = shell.Configure, func(c *cli.Context) error {
		got = append(got, c.Uint64("reading"), c.Uint64("settlement"))
		return nil
	}
	if err := app.Run([]string{"tallyvault", "receipt", "get", "--config", config}); err != nil || !slices.Equal(got, []uint64{10, 11}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestFoldedRowsCanBeShown(t *testing.T) {
	folding := []string{"claim submit", "claim sign", "claim contest", "command show", "command pending"}
	leaves(testApp("energy", "submit-reading").Commands, "tallyvault", func(name string, c *cli.Command) {
		if shell.HasFlag(c, "verbose") {
			folding = slices.DeleteFunc(folding, func(words string) bool { return name == "tallyvault "+words })
		}
	})
	if len(folding) > 0 {
		t.Errorf("%q have no --verbose", folding)
	}
}
