//go:build system

package compat

// The guard copies this file and testdata/recorder.go into the tests of a release, so they use nothing else of this checkout.

// recordedScriptVariable has the path of the script to run. The program lies beside it, and gets the first place in PATH.
const recordedScriptVariable = "TALLYVAULT_TEST_RECORDED_SCRIPT"

// A recordedCall is one call of a script, with its result.
type recordedCall struct {
	Line           int
	Args           []string
	Released       string // the exit status that the script expects, or "!" for any failure
	Status         int
	Stdout, Stderr string
}
