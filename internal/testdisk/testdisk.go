// Package testdisk reads the free disk space that a test gives the program in place of the measured one.
// Conditions, readiness and the doctor then do not depend on how full the disk of the test's machine is.
package testdisk

import (
	"os"
	"strconv"
)

// Variable has the free space in percent, a whole number from 0 to 100. Other values have no effect.
const Variable = "TALLYVAULT_TEST_FREE_SPACE"

// Total is the size of the given disk in bytes.
const Total = 100 << 30

// Free returns the free bytes of the given disk, if there is one.
func Free() (bytes uint64, given bool) {
	percent, err := strconv.ParseUint(os.Getenv(Variable), 10, 64)
	if err != nil || percent > 100 {
		return 0, false
	}
	return Total / 100 * percent, true
}

// PassOn adds the given disk, if there is one, to the environment of a child process.
func PassOn(environment []string) []string {
	if _, given := Free(); !given {
		return environment
	}
	return append(environment, Variable+"="+os.Getenv(Variable))
}
