//go:build system

package scripts

import (
	"strings"
	"testing"
)

// The test has the program built already, so it leaves out "go run".
func TestDemoPrintsWhatTheREADMEShows(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	shown := consoleCommands(t, "README.md")[0].Console
	arguments, found := strings.CutPrefix(shown.Typed, "go run ./cmd/tallyvault ")
	if !found {
		t.Fatalf("README.md begins with %q", shown.Typed)
	}
	out := r.must("TALLYVAULT_DIR='my demo' TALLYVAULT_FOR=3s tallyvault " + arguments)
	if err := r.checkOutput(shown, out); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	for line := range strings.Lines(out) {
		switch {
		case strings.HasPrefix(line, "    tallyvault ") && strings.Contains(line, "my demo"):
			r.must(line)
		case widest(line) > 80:
			t.Errorf("this line does not fit the terminal: %s", line)
		}
	}
}

func TestDemoJudgesAVisitorsMeter(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	awaitScreen(t, r.newTerminal("tallyvault demo --stay --households 1 --pv 1 --dir demo"), `settled [1-9]`)
	r.must("cd demo/keys && export TALLYVAULT_GENESIS=../genesis.json")
	r.must("tallyvault meter register --meter mine --provider sun-coop --payer city-utility --capacity 5 --key admin-ann.key --key admin-ben.key --submit")
	const submit = "tallyvault energy submit-reading --meter mine --key sun-coop.key --wait-closed "
	r.expect(0, submit+"--register 70 --measured-at '2h ago'", "baseline")
	r.expect(0, submit+"--register 72 --measured-at '1h ago'", "settled")
	r.expect(1, submit+"--register 7000", "rejected")
}
