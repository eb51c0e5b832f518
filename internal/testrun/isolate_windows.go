package testrun

import "os"

// isolateFiles sets the directory of settings.
func isolateFiles(settings string) error { return os.Setenv("AppData", settings) }
