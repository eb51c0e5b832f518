// Package script has the commands of testscript that the scripts with nodes (cmd/systemtest/scripts) and
// those without (cmd/tallyvault) share. Only tests import it.
package script

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
)

// Commands are commands of scripts, by their names.
type Commands = map[string]func(ts *testscript.TestScript, neg bool, args []string)

// With returns the shared commands and some more.
func With(more Commands) Commands {
	all := Commands{"exits": exits, "mode": mode, "flip": flip, "ports": ports, "setenv": setenv}
	maps.Copy(all, more)
	return all
}

// exits STATUS COMMAND...: checks the exit status of a command.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits STATUS COMMAND...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	err = ts.Exec(args[1], args[2:]...)
	got := 0
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		got = ended.ExitCode()
	} else {
		ts.Check(err)
	}
	if got != want {
		ts.Fatalf("exit status %d, want %d", got, want)
	}
}

// mode OCTAL FILE...: checks the permissions of files.
func mode(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: mode OCTAL FILE...")
	}
	want, err := strconv.ParseUint(args[0], 8, 32)
	ts.Check(err)
	for _, path := range args[1:] {
		info, err := os.Stat(ts.MkAbs(path))
		ts.Check(err)
		if got := info.Mode().Perm(); got != os.FileMode(want) {
			ts.Fatalf("%s has mode %04o, want %04o", path, got, want)
		}
	}
}

// flip FILE TEXT: changes the byte after the first TEXT in FILE. A second call restores it.
// \n in TEXT is a line end.
func flip(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: flip FILE TEXT")
	}
	path := ts.MkAbs(args[0])
	data, err := os.ReadFile(path)
	ts.Check(err)
	text := []byte(strings.ReplaceAll(args[1], `\n`, "\n"))
	at := bytes.Index(data, text)
	if at < 0 || at+len(text) == len(data) {
		ts.Fatalf("%s has no byte behind %q", args[0], text)
	}
	data[at+len(text)] = another(data[at+len(text)])
	info, err := os.Stat(path)
	ts.Check(err)
	ts.Check(os.WriteFile(path, data, info.Mode()))
}

// another returns a different byte of the same class, a digit for a digit and a letter for a
// letter, so that hex and base64 remain valid. Applied twice, it returns b.
func another(b byte) byte {
	switch {
	case b >= 'a' && b <= 'z':
		return 'a' + ((b - 'a') ^ 1)
	case b >= 'A' && b <= 'Z':
		return 'A' + ((b - 'A') ^ 1)
	case b == '+':
		return '/'
	case b == '/':
		return '+'
	}
	return b ^ 1
}

// ports NAME...: sets each variable to a free loopback address.
func ports(ts *testscript.TestScript, neg bool, args []string) {
	free, err := trial.FreeAddresses(len(args))
	ts.Check(err)
	for i, name := range args {
		ts.Setenv(name, free[i])
	}
}

// setenv NAME REGEXP FILE: sets a variable to the text that the group in REGEXP matches in
// FILE.
func setenv(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: setenv NAME REGEXP FILE")
	}
	found := regexp.MustCompile(args[1]).FindStringSubmatch(ts.ReadFile(args[2]))
	if len(found) != 2 {
		ts.Fatalf("%s does not match %s with one group", args[2], args[1])
	}
	ts.Setenv(args[0], found[1])
}
