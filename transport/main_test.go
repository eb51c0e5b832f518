package transport_test

import (
	"flag"
	"runtime/debug"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// TestMain runs more tests at once than there are processors: those with clusters mostly wait,
// and takePlace limits their number.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "64"); err != nil {
		panic(err)
	}
	debug.SetGCPercent(400) // committees allocate much and keep little
	testrun.Isolated(m)
}
