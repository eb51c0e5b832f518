// This file stands for the tests of a release, in the test of the guard of scripts.
package small

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:   "testdata",
		Setup: func(*testscript.Env) error { return nil },
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"follow": func(ts *testscript.TestScript, _ bool, args []string) { ts.Check(ts.Exec("tallyvault", args...)) },
		},
	})
}
