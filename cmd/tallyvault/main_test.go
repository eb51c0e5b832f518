package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/cli"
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
	// The scripts mostly wait for elections and settlements.
	if err := flag.Set("test.parallel", "4"); err != nil {
		panic(err)
	}
	return i.tests.Run()
}

func TestScripts(t *testing.T) { runScripts(t, "testdata") }

var full = flag.Bool("full", false, "also run the scripts in testdata/full, which start many nodes or take long")

func TestFullScripts(t *testing.T) {
	if !*full {
		t.Skip("these scripts run only with -full")
	}
	runScripts(t, "testdata/full")
}

func runScripts(t *testing.T, dir string) {
	testscript.Run(t, testscript.Params{
		Dir:                 dir,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds:                scriptCommands,
		Condition: func(name string) (bool, error) {
			if name != "root" {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return os.Geteuid() == 0, nil
		},
		Setup: func(e *testscript.Env) error {
			e.Values[processKey{}] = map[string]*process{}
			e.Setenv("XDG_CONFIG_HOME", e.WorkDir+"/.config")
			e.Setenv("HOME", e.WorkDir) // macOS has the configuration directory there
			examples, err := filepath.Abs(repository + "/deploy/examples")
			e.Setenv("EXAMPLES", examples)
			return err
		},
	})
}
