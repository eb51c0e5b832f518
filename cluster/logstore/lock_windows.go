package logstore

import (
	"errors"
	"os"
)

// InUse reports false, because no process on Windows can open a log for writing.
func InUse(string) bool { return false }

// lock fails. The promises of the log rest on the way in which Unix syncs and replaces files.
func lock(*os.File) error { return errors.New("a node does not run on Windows") }
