//go:build wrongclock

package serve

import (
	"os"
	"strconv"
	"strings"
	"time"
)

// nodeClock returns a clock with an error, for fault tests, which build the program with the
// tag wrongclock. $TALLYVAULT_WRONG_CLOCK names a file with the error in milliseconds; without
// the file the clock is right. The released program always uses the clock of its machine.
func nodeClock() func() time.Time {
	path := os.Getenv("TALLYVAULT_WRONG_CLOCK")
	return func() time.Time {
		text, err := os.ReadFile(path)
		if err != nil {
			return time.Now()
		}
		off, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
		if err != nil {
			return time.Now()
		}
		// Round removes the monotonic reading, which has no error.
		return time.Now().Round(0).Add(time.Duration(off) * time.Millisecond)
	}
}
