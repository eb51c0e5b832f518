//go:build system

package scripts

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/script"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// repository is the path from this package to the root of the clone.
const repository = "../../.."

// rareCollections is the GOGC of all processes here. With the default, the garbage collector takes a third of the
// processor time of a short command. The other system tests keep the program's own pace.
const rareCollections = "400"

func TestMain(m *testing.M) {
	// The scripts mostly wait for elections and settlements.
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	if err := os.Setenv("GOGC", rareCollections); err != nil {
		panic(err)
	}
	rig.Main(m)
}

func TestScripts(t *testing.T) {
	t.Parallel() // beside the tests that type pages
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds:                script.With(commands),
		Condition: func(name string) (bool, error) {
			if name == "full" {
				return testrun.Full(), nil
			}
			if name != "root" {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return os.Geteuid() == 0, nil
		},
		Setup: func(e *testscript.Env) error {
			e.Values[runKey{}] = &scriptRun{TB: e.T().(testing.TB), nodes: map[string]*rig.Process{}}
			e.Vars = append(e.Vars, rig.AmpleSpace, "GOGC="+rareCollections)
			e.Defer(func() { checkSchemas(t, e.WorkDir) })
			e.Setenv("XDG_CONFIG_HOME", e.WorkDir+"/.config")
			e.Setenv("HOME", e.WorkDir) // macOS has the configuration directory there
			examples, err := filepath.Abs(repository + "/deploy/examples")
			e.Setenv("EXAMPLES", examples)
			return err
		},
	})
}
