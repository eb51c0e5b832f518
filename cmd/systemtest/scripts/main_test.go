//go:build system

package scripts

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/script"
)

// repository is the path from this package to the root of the clone.
const repository = "../../.."

// TestMain puts the program first in PATH. The tests get an empty configuration directory, so that none of them
// uses or changes the values that the developer saved with "tallyvault use".
func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "tallyvault-scripts-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	err = errors.Join(install(filepath.Join(dir, "tallyvault")),
		os.Setenv("PATH", dir+string(filepath.ListSeparator)+os.Getenv("PATH")),
		os.Setenv("XDG_CONFIG_HOME", filepath.Join(dir, "config")), os.Setenv("HOME", dir),
		flag.Set("test.parallel", "6")) // the scripts mostly wait for elections and settlements
	if err != nil {
		panic(err)
	}
	m.Run() // its status is the process's
}

// install links the program that "make system" has built to a path, or builds one there.
func install(path string) error {
	if built := os.Getenv("TALLYVAULT_TEST_PROGRAM"); built != "" {
		return os.Symlink(built, path)
	}
	if out, err := exec.Command("go", "build", "-o", path, repository+"/cmd/tallyvault").CombinedOutput(); err != nil {
		return fmt.Errorf("building the program: %w\n%s", err, out)
	}
	return nil
}

func TestScripts(t *testing.T) {
	t.Parallel() // beside docs/tutorial.md
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds:                script.With(commands),
		Condition: func(name string) (bool, error) {
			if name != "root" {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return os.Geteuid() == 0, nil
		},
		Setup: func(e *testscript.Env) error {
			e.Values[processKey{}] = map[string]*process{}
			e.Defer(func() { checkSchemas(t, e.WorkDir) })
			e.Setenv("XDG_CONFIG_HOME", e.WorkDir+"/.config")
			e.Setenv("HOME", e.WorkDir) // macOS has the configuration directory there
			examples, err := filepath.Abs(repository + "/deploy/examples")
			e.Setenv("EXAMPLES", examples)
			return err
		},
	})
}
