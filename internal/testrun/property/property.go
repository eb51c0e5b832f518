// Package property runs the checks of rapid with the seed and the sizes of package testrun.
// The flags -rapid.seed and -rapid.checks take precedence.
package property

import (
	"flag"
	"strconv"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// allCases is rapid's own number of cases.
const allCases = 100

// settings guards rapid's flags, which are its only way to take a seed and a number of cases.
// A check has read both when its first case begins.
var settings sync.Mutex

// Check tries a property on 100 cases.
func Check(t *testing.T, holds func(*rapid.T)) {
	t.Helper()
	CheckCostly(t, allCases, holds)
}

// CheckCostly tries a property on so many cases, and on 100 in the full run.
// With -short, rapid tries a fifth of them, so there must be at least five.
func CheckCostly(t *testing.T, cases uint64, holds func(*rapid.T)) {
	t.Helper()
	if cases < 5 {
		t.Fatalf("%d cases would be none with -short", cases)
	}
	settings.Lock()
	unlock := sync.OnceFunc(settings.Unlock)
	defer unlock()
	setDefault(t, "rapid.seed", testrun.Seed(t))
	setDefault(t, "rapid.checks", testrun.Size(cases, allCases))
	rapid.Check(t, func(rt *rapid.T) {
		unlock()
		holds(rt)
	})
}

// setDefault sets a flag, unless the command line has it.
func setDefault(t *testing.T, name string, value uint64) {
	t.Helper()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == name })
	if given {
		return
	}
	// Unlike flag.Set, this does not mark the flag as given.
	if err := flag.Lookup(name).Value.Set(strconv.FormatUint(value, 10)); err != nil {
		t.Fatal(err)
	}
}
