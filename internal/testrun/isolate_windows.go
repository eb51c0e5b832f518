package testrun

import "os"

// isolateFiles sets the directory of settings.
func isolateFiles(settings string) error { return os.Setenv("AppData", settings) }

// TempRoot returns the directory for the temporary files of tests.
func TempRoot() string { return os.TempDir() }
