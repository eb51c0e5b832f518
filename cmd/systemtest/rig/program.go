//go:build system

package rig

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testdisk"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// programVariable has the absolute path of the program, if it is built already.
const programVariable = "TALLYVAULT_TEST_PROGRAM"

// These are settings for the environment of a process.
const (
	// AmpleSpace gives a node a disk with enough room. All processes of a test inherit it.
	AmpleSpace = testdisk.Variable + "=" + testrun.FreePercent
	// RealSpace lets a node measure its disk, for tests that fill it.
	RealSpace = testdisk.Variable + "="
	// CalmRaft is the Raft timeout of nodes, unless a test is about elections. With less, a busy machine
	// changes the leader between two commands.
	CalmRaft = "TALLYVAULT_RAFT_TIMEOUT=3s"
)

// Main runs the tests of a package after [Prepare]. Their status becomes that of the process.
func Main(m *testing.M) {
	cleanUp, err := Prepare()
	if err != nil {
		panic(err)
	}
	defer cleanUp()
	m.Run()
}

// Prepare builds the program unless TALLYVAULT_TEST_PROGRAM names one, and sets the environment that all
// processes of the tests inherit.
func Prepare() (cleanUp func(), err error) {
	dir, err := os.MkdirTemp(testrun.TempRoot(), "tallyvault-rig-")
	if err != nil {
		return nil, err
	}
	cleanUp = func() { _ = os.RemoveAll(dir) } // otherwise the system removes it
	if err := install(dir); err != nil {
		cleanUp()
		return nil, err
	}
	if err := isolate(dir); err != nil {
		cleanUp()
		return nil, err
	}
	return cleanUp, nil
}

// Program returns the path of the program under test. Its directory is the first in PATH.
func Program() string { return os.Getenv(programVariable) }

// install puts the program into a directory, under the name by which scripts find it.
func install(dir string) error {
	built := Program()
	if built == "" {
		_, err := Build(dir)
		return err
	}
	if _, err := exec.LookPath(built); err != nil || !filepath.IsAbs(built) {
		return fmt.Errorf("%s=%s is not the absolute path of a program: correct it, or unset it for a new build", programVariable, built)
	}
	return os.Symlink(built, filepath.Join(dir, "tallyvault"))
}

// Build builds the program of this checkout in a directory, with these flags of go build, and returns its path.
func Build(dir string, flags ...string) (string, error) {
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/tallyvault/tallyvault").Output()
	if err != nil {
		return "", fmt.Errorf("finding the sources of the program: %w", err)
	}
	program := filepath.Join(dir, "tallyvault")
	build := exec.Command("go", slices.Concat([]string{"build", "-o", program}, flags, []string{"./cmd/tallyvault"})...)
	build.Dir = strings.TrimSpace(string(root))
	build.Env = append(build.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building the program: %w\n%s", err, out)
	}
	return program, nil
}

// isolate keeps the tests from the developer's variables, and from the values that she saved with "tallyvault use".
func isolate(dir string) error {
	settings, err := placesOfGo()
	if err != nil {
		return err
	}
	settings = append(settings,
		programVariable+"="+filepath.Join(dir, "tallyvault"),
		"PATH="+dir+string(filepath.ListSeparator)+os.Getenv("PATH"),
	)
	if runtime.GOOS == "darwin" { // it has the configuration directory there
		settings = append(settings, "HOME="+dir)
	}
	problems := []error{testrun.Isolate(dir)}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		problems = append(problems, os.Setenv(name, value))
	}
	return errors.Join(problems...)
}

// placesOfGo returns the variables with which the go command finds its settings and caches in any home directory.
func placesOfGo() ([]string, error) {
	var settings []string
	for _, name := range []string{"GOENV", "GOPATH", "GOCACHE"} {
		value, err := exec.Command("go", "env", name).Output()
		if errors.Is(err, exec.ErrNotFound) { // the Debian package is tested on a machine without Go
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("go env %s: %w", name, err)
		}
		settings = append(settings, name+"="+strings.TrimSpace(string(value)))
	}
	return settings, nil
}
