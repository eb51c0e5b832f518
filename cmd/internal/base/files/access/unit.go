package access

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/limited"
)

// Directories of systemd's units, in the order in which they apply.
var unitDirs = []string{"/usr/lib/systemd/system", "/etc/systemd/system"}

// OfNode returns the user who runs the node in a directory: the one in the node's systemd unit,
// if the unit uses this directory, and otherwise the owner of the directory.
func OfNode(dir string) (User, error) { return ofNode(dir, "/var/lib", unitDirs) }

func ofNode(dir, state string, units []string) (User, error) {
	settings := nodeUnit(units)
	path, err := filepath.Abs(dir)
	if err != nil {
		return User{}, err
	}
	if name := settings["StateDirectory"]; name != "" && settings["User"] != "" && path == filepath.Join(state, name) {
		return Named(settings["User"])
	}
	return Owner(dir)
}

// UnitReads reports whether the node's systemd unit starts it with this configuration file.
func UnitReads(config string) bool { return unitReads(config, unitDirs) }

func unitReads(config string, units []string) bool {
	path, err := filepath.Abs(config)
	return err == nil && slices.Contains(strings.Fields(nodeUnit(units)["ExecStart"]), path)
}

// nodeUnit returns the settings of the node's systemd unit, which is empty if there is none.
func nodeUnit(units []string) map[string]string {
	settings := map[string]string{}
	for _, unit := range units {
		readUnit(settings, filepath.Join(unit, "tallyvault.service"))
	}
	for _, unit := range units {
		more, _ := filepath.Glob(filepath.Join(unit, "tallyvault.service.d", "*.conf")) // the pattern is valid
		for _, file := range more {
			readUnit(settings, file)
		}
	}
	return settings
}

// readUnit adds the settings of a unit file that matter here. A missing file has none.
func readUnit(into map[string]string, path string) {
	text, err := limited.ReadSmall(path)
	if err != nil {
		return
	}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, "=")
		name = strings.TrimSpace(name)
		if name == "User" || name == "StateDirectory" || name == "ExecStart" {
			into[name] = strings.TrimSpace(value)
		}
	}
}
