//go:build system

package compat

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

var (
	apidiff  = flag.String("apidiff", "", "absolute path of apidiff")
	prebuilt = flag.String("prebuilt", "", "directory with programs of releases, tallyvault-COMMIT and gateway-COMMIT; missing ones are built")
)

const (
	root   = "../../.."
	module = "github.com/tallyvault/tallyvault"
)

func TestMain(m *testing.M) { rig.Main(m) }

// sources returns a directory with the files of a commit. It skips the test if the clone lacks the commit.
func sources(t *testing.T, commit string) string {
	t.Helper()
	git := []string{"git", "-c", "safe.directory=" + absolute(t, root)}
	if _, err := output(command(root, append(git, "cat-file", "-e", commit+"^{commit}")...)); err != nil {
		t.Skipf("SKIPPED: this clone lacks the commit %s; git fetch --unshallow gets it", commit)
	}
	dir := t.TempDir()
	must(t, untar(strings.NewReader(run(t, root, append(git, "archive", commit)...)), dir))
	return dir
}

// A toolset is the programs and libraries of one commit.
type toolset struct{ source, program, gateway string }

// toolsOf builds the programs of a release, unless -prebuilt has them.
func toolsOf(t *testing.T, commit string) toolset {
	t.Helper()
	source := sources(t, commit)
	get := func(name, pkg string) string {
		if path := filepath.Join(*prebuilt, name+"-"+commit); *prebuilt != "" && exists(path) {
			return absolute(t, path)
		}
		return build(t, source, pkg, "-trimpath") // the build cache then serves any directory
	}
	return toolset{source, get("tallyvault", "./cmd/tallyvault"), get("gateway", "./deploy/examples/go")}
}

// library returns the command that runs the library for "python" or "node" as a program.
func (s toolset) library(language string, args ...string) []string {
	if language == "python" {
		return append([]string{"python3", "-B", filepath.Join(s.source, "deploy/examples/python/tallyvault.py")}, args...)
	}
	return append([]string{"node", filepath.Join(s.source, "deploy/examples/nodejs/tallyvault.mjs")}, args...)
}

var languages = []string{"python", "node"}

// script runs a script that writes stored data. Its nodes listen on the 19 ports after ports.
func (s toolset) script(t *testing.T, ports int, name string, args ...string) {
	t.Helper()
	cmd := command(".", append([]string{filepath.Join("scripts", name)}, args...)...)
	cmd.Env = append(cmd.Env, "BIN="+s.program, "SOURCE="+s.source, "GO_GATEWAY="+s.gateway, fmt.Sprint("PORTS=", ports))
	_, err := output(cmd)
	must(t, err)
}

func build(t *testing.T, source, pkg string, flags ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	run(t, source, slices.Concat([]string{"go", "build", "-o", path}, flags, []string{pkg})...)
	return path
}

// callersProxies are read before the rig removes them. The go command needs them for the modules of releases.
var callersProxies = slices.DeleteFunc(os.Environ(), func(entry string) bool {
	return !strings.Contains(strings.ToUpper(entry), "_PROXY=")
})

// command prepares a process in a directory.
func command(dir string, line ...string) *exec.Cmd {
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir = dir
	cmd.Env = cmd.Environ()
	if line[0] == "go" {
		cmd.Env = append(cmd.Env, callersProxies...)
	}
	return cmd
}

// output runs a process and returns its standard output. An error includes all that it printed.
func output(cmd *exec.Cmd) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("%.300s: %w\n%s%s", strings.Join(cmd.Args, " "), err, &stdout, &stderr)
	}
	return stdout.String(), nil
}

func run(t *testing.T, dir string, line ...string) string {
	t.Helper()
	text, err := output(command(dir, line...))
	must(t, err)
	return text
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path ...string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return data
}

func write(t *testing.T, path string, data []byte) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, data, 0o644))
}

func writeLines(t *testing.T, path string, all []string) {
	t.Helper()
	var text []byte
	for _, line := range all {
		text = append(text, line+"\n"...)
	}
	write(t, path, text)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	must(t, err)
	return path
}

// lines returns the lines of a text that are not empty.
func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}
