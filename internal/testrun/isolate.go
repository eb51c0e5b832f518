package testrun

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testdisk"
)

// FreePercent is the free space of the disk that isolated tests give the program.
const FreePercent = "50"

// Isolated runs the tests of a package apart from the developer's settings and from the free space of her disk.
// The tests see no proxy, no SSH agent and no TALLYVAULT_ variables but those for tests. They get an empty home directory,
// [TempRoot], UTC, the umask 022, and a disk that is half free. Call it in TestMain; it returns the exit status.
func Isolated(m *testing.M) int {
	home, err := os.MkdirTemp(TempRoot(), "tallyvault-home-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(home) //nolint:errcheck // the tests are over
	if err := errors.Join(Isolate(home), os.Setenv("HOME", home)); err != nil {
		panic(err)
	}
	return m.Run()
}

// Isolate is the part of [Isolated] that keeps HOME, for tests whose other programs need it. The settings
// of the program are then below dir.
func Isolate(dir string) error {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if !isSetting(name) {
			continue
		}
		if err := os.Unsetenv(name); err != nil {
			return err
		}
	}
	return errors.Join(
		isolateFiles(filepath.Join(dir, ".config")),
		os.Setenv(testdisk.Variable, FreePercent),
		os.Setenv("TZ", "UTC"),
	)
}

// foreignSettings are the variables without our prefix that change what the program does. Those of proxies also exist in lower case.
var foreignSettings = []string{"HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY", "SSH_AUTH_SOCK", "STATE_DIRECTORY", "WSL_DISTRO_NAME"}

// isSetting reports whether a variable is for the program, and not for its tests.
func isSetting(name string) bool {
	rest, ours := strings.CutPrefix(name, "TALLYVAULT_")
	for _, ofTests := range []string{"TEST", "MEASURE", "PACE_"} {
		if strings.HasPrefix(rest, ofTests) {
			return false
		}
	}
	return ours || slices.Contains(foreignSettings, strings.ToUpper(name))
}
