package main

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/cli"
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
