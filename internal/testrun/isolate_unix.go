//go:build unix

package testrun

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
)

// isolateFiles sets the directories of settings and of temporary files, and the usual permissions of new files.
func isolateFiles(settings string) error {
	syscall.Umask(0o022)
	return errors.Join(
		os.Setenv("XDG_CONFIG_HOME", settings),
		os.Setenv("TMPDIR", TempRoot()),
		os.Unsetenv("GOTMPDIR"), // t.TempDir would prefer it
	)
}

// plainPath matches a path that needs no quotes in a command line, and leaves room for the name of a Unix socket.
var plainPath = regexp.MustCompile(`^/[\w/.-]{1,50}$`)

// TempRoot returns the directory for the temporary files of tests, with a short, plain path and no symbolic link.
// It prefers the caller's directory to the system's.
func TempRoot() string {
	const writeAndEnter = 0o3
	for _, candidate := range []string{os.Getenv("GOTMPDIR"), os.TempDir(), "/tmp"} {
		dir, err := filepath.EvalSymlinks(candidate)
		if err != nil || !plainPath.MatchString(dir) || syscall.Access(dir, writeAndEnter) != nil {
			continue
		}
		if os.Geteuid() != 0 || suitsRoot(dir) {
			return dir
		}
	}
	return os.TempDir()
}

// suitsRoot reports whether a directory and its parents belong to root, and all users can enter them.
// Root saves no settings below another user's directory, and some of its tests act as another user.
func suitsRoot(dir string) bool {
	var stat syscall.Stat_t
	if err := syscall.Stat(dir, &stat); err != nil || stat.Uid != 0 || stat.Mode&0o001 == 0 {
		return false
	}
	return dir == "/" || suitsRoot(filepath.Dir(dir))
}
