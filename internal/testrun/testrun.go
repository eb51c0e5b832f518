// Package testrun gives tests their seeds, sizes and bounds on real time. Only tests and their rigs import it.
//
// There are two kinds of run. The default run gives the same answer every time: its seed is fixed,
// its sizes are small, and a slow machine does not fail it. The full run searches for new faults.
//
//	TALLYVAULT_TEST_FULL=1   a new seed, the full sizes, and upper bounds on real time
//	TALLYVAULT_TEST_SEED=N   this seed, in either kind of run
package testrun

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/loopback"
)

const (
	fullVariable = "TALLYVAULT_TEST_FULL"
	seedVariable = "TALLYVAULT_TEST_SEED"
)

// fixedSeed is the seed of the default run.
const fixedSeed = 1

// stall is the time for which a busy machine may hold up a test of the default run.
const stall = time.Minute

// Full reports whether this is the full run.
func Full() bool { return os.Getenv(fullVariable) == "1" }

// FullOnly skips a test outside the full run. Prefer a smaller [Size].
func FullOnly(t testing.TB) {
	t.Helper()
	if !Full() {
		t.Skipf("runs only with %s=1", fullVariable)
	}
}

// NeedsManyHosts skips a test on a machine that has no loopback address but 127.0.0.1.
func NeedsManyHosts(t testing.TB) {
	t.Helper()
	if !loopback.HasManyHosts() {
		t.Skip("SKIPPED: this machine has no loopback address but 127.0.0.1")
	}
}

// Size returns full in the full run, and small otherwise.
func Size[T any](small, full T) T {
	if Full() {
		return full
	}
	return small
}

// Seed returns the seed of a test, which is never 0, and logs it if the test fails.
// In the full run each call draws a new one, so a test calls it once.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(fixedSeed)
	if text := os.Getenv(seedVariable); text != "" {
		given, err := strconv.ParseUint(text, 10, 64)
		if err != nil || given == 0 {
			t.Fatalf("%s=%s: want a number above 0", seedVariable, text)
		}
		seed = given
	} else if Full() {
		seed = 1 + rand.Uint64N(1<<62) // leaves room for tests that count up from it
	}
	kind := Size("", fullVariable+"=1 ")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s%s=%d repeats the random draws of this test", kind, seedVariable, seed)
		}
	})
	return seed
}

// Histories returns the seeds 0 to n-1, for a test that requires certain situations of its histories. The full run, and
// a run with a given seed, get a quarter more, which count up from [Seed].
func Histories(t testing.TB, n int) (seeds []uint64) {
	t.Helper()
	for seed := range uint64(n) {
		seeds = append(seeds, seed)
	}
	if !Full() && os.Getenv(seedVariable) == "" {
		return seeds
	}
	first := Seed(t)
	for i := range uint64(max(1, (n+3)/4)) {
		seeds = append(seeds, first+i)
	}
	return seeds
}

// TooSlow reports whether a real time is above its bound. It is always false outside the full run.
func TooSlow(took, bound time.Duration) bool { return Full() && took > bound }

// Deadline returns how long a test waits on a real clock for something that must happen within bound.
// Outside the full run it adds a minute, so that only a hang fails the test.
func Deadline(bound time.Duration) time.Duration { return Size(bound+stall, bound) }
