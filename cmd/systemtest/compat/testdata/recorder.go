//go:build system

package compat

// The guard copies this file into the tests of a release, together with recorder_test.go.

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// runRecorded takes the place of testscript.Run. It adds the command "call", which appends its results to SCRIPT.calls.
func runRecorded(t *testing.T, p testscript.Params) {
	script := os.Getenv(recordedScriptVariable)
	results, err := os.Create(script + ".calls")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { results.Close() })
	if err := os.Setenv("PATH", filepath.Dir(script)+string(filepath.ListSeparator)+os.Getenv("PATH")); err != nil {
		t.Fatal(err)
	}

	own := p
	p.Dir, p.Files = "", []string{script}
	p.Cmds = maps.Clone(own.Cmds)
	p.Cmds["call"] = func(ts *testscript.TestScript, _ bool, args []string) {
		ts.Check(json.NewEncoder(results).Encode(recordCall(ts, own, args)))
	}
	p.Setup = func(e *testscript.Env) error {
		const freeSpace = "TALLYVAULT_TEST_FREE_SPACE"
		e.Setenv(freeSpace, os.Getenv(freeSpace))
		return own.Setup(e)
	}
	testscript.Run(t, p)
}

// call LINE STATUS COMMAND...: runs a program or a command of the release's scripts, and goes on after any result.
func recordCall(ts *testscript.TestScript, own testscript.Params, args []string) recordedCall {
	line, err := strconv.Atoi(args[0])
	ts.Check(err)
	c := recordedCall{Line: line, Released: args[1], Args: args[2:]}
	if command := own.Cmds[c.Args[0]]; command != nil {
		if err := catchScriptFailure(func() { command(ts, false, c.Args[1:]) }); err != nil {
			c.Status, c.Stderr = 1, ts.ReadFile("stdout")
		}
		return c
	}
	err = ts.Exec(c.Args[0], c.Args[1:]...)
	if ended, is := errors.AsType[*exec.ExitError](err); is {
		c.Status = ended.ExitCode()
	} else {
		ts.Check(err)
	}
	c.Stdout, c.Stderr = ts.ReadFile("stdout"), ts.ReadFile("stderr")
	return c
}

// catchScriptFailure runs a command of a script, which reports its failure with a panic.
func catchScriptFailure(command func()) (err error) {
	defer func() {
		if failure := recover(); failure != nil {
			err = fmt.Errorf("%v", failure)
		}
	}()
	command()
	return nil
}
