//go:build unix

package testrun

import (
	"os"
	"syscall"
)

// isolateFiles sets the directory of settings, and the usual permissions of new files.
func isolateFiles(settings string) error {
	syscall.Umask(0o022)
	return os.Setenv("XDG_CONFIG_HOME", settings)
}
