package main

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/cli"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/script"
	"github.com/tallyvault/tallyvault/internal/testdisk"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// TestMain lets the scripts run this test binary as the program tallyvault.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // each command line allocates much and keeps little
	testscript.Main(isolated{m}, map[string]func(){
		"tallyvault": func() { os.Exit(cli.Run(os.Args, os.Stdin, os.Stdout, os.Stderr)) },
		"crasher":    func() { crashWithSignal(); panic("as intended") },
	})
}

// isolated isolates only the tests: the program in a script gets its variables from the script.
type isolated struct{ tests *testing.M }

func (i isolated) Run() int { return testrun.Isolated(i.tests) }

// The scripts that start nodes or need other programs are in cmd/systemtest/scripts.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds:                script.With(script.Commands{"swallower": swallower, "vectors": vectors, "older": older}),
		Setup: func(e *testscript.Env) error {
			e.Setenv("XDG_CONFIG_HOME", e.WorkDir+"/.config")
			e.Setenv("HOME", e.WorkDir) // macOS has the configuration directory there
			e.Vars = testdisk.PassOn(e.Vars)
			return nil
		},
	})
}
