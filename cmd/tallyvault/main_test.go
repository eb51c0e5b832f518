package main

import (
	"errors"
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/cli"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/script"
)

// TestMain lets the scripts run this test binary as the program tallyvault.
func TestMain(m *testing.M) {
	testscript.Main(isolated{m}, map[string]func(){
		"tallyvault": func() { os.Exit(cli.Run(os.Args, os.Stdin, os.Stdout, os.Stderr)) },
		"crasher":    func() { crashWithSignal(); panic("as intended") },
	})
}

// isolated runs the tests with an empty configuration directory, so that none of them
// uses or changes the values that the developer saved with "tallyvault use".
type isolated struct{ tests *testing.M }

func (i isolated) Run() int {
	dir, err := os.MkdirTemp("", "tallyvault-config-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	if err := errors.Join(os.Setenv("XDG_CONFIG_HOME", dir), os.Setenv("HOME", dir)); err != nil {
		panic(err)
	}
	return i.tests.Run()
}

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
			return nil
		},
	})
}
