package testrun

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestKindsOfRun(t *testing.T) {
	for _, c := range []struct {
		value    string
		full     bool
		size     int
		deadline time.Duration
	}{
		{"", false, 3, 61 * time.Second},
		{"0", false, 3, 61 * time.Second},
		{"1", true, 100, time.Second},
	} {
		t.Run("full="+c.value, func(t *testing.T) {
			t.Setenv(fullVariable, c.value)
			t.Setenv(seedVariable, "")
			if Size(3, 100) != c.size || Deadline(time.Second) != c.deadline {
				t.Errorf("size %d, deadline %s", Size(3, 100), Deadline(time.Second))
			}
			if TooSlow(time.Hour, time.Second) != c.full || TooSlow(time.Second, time.Second) {
				t.Error("only a time above its bound is too slow, and only in the full run")
			}
			if first, second := Seed(t), Seed(t); (first != second) != c.full {
				t.Errorf("the seeds are %d and %d", first, second)
			}
			if seeds := Histories(t, 8); len(seeds) != Size(8, 10) || seeds[7] != 7 {
				t.Errorf("the histories have the seeds %d", seeds)
			}
			t.Setenv(seedVariable, "77")
			if seeds := Histories(t, 2); !slices.Equal(seeds, []uint64{0, 1, 77}) {
				t.Errorf("with a given seed, the histories have %d", seeds)
			}
			if seed := Seed(t); seed != 77 {
				t.Errorf("seed %d, want the given one", seed)
			}
		})
	}
}

// failedTest is a test that has failed, and records its log.
type failedTest struct {
	testing.TB
	log strings.Builder
}

func (f *failedTest) Failed() bool                      { return true }
func (f *failedTest) Cleanup(run func())                { run() }
func (f *failedTest) Logf(format string, args ...any)   { fmt.Fprintf(&f.log, format, args...) }
func (f *failedTest) Fatalf(format string, args ...any) { f.Logf(format, args...) }

func TestLogOfAFailure(t *testing.T) {
	t.Setenv(fullVariable, "1")
	for seed, want := range map[string]string{
		"77":  "TALLYVAULT_TEST_FULL=1 TALLYVAULT_TEST_SEED=77 repeats",
		"0":   "want a number above 0",
		"new": "want a number above 0",
	} {
		t.Setenv(seedVariable, seed)
		failed := &failedTest{TB: t}
		Seed(failed)
		if !strings.Contains(failed.log.String(), want) {
			t.Errorf("seed %s: the log is %q, want %q", seed, failed.log.String(), want)
		}
	}
}

func TestIsolate(t *testing.T) {
	home := t.TempDir()
	want := map[string]string{
		"HOME": "mine", "XDG_CONFIG_HOME": home + "/.config", "TALLYVAULT_TEST_FREE_SPACE": "50",
		"TALLYVAULT_GENESIS": "", "TALLYVAULT_TESTDATA": "mine", "EDITOR": "mine",
		"HTTPS_PROXY": "", "http_proxy": "", "SSH_AUTH_SOCK": "", "TZ": "UTC",
	}
	for name := range want {
		t.Setenv(name, "mine")
	}
	if err := Isolate(home); err != nil {
		t.Fatal(err)
	}
	for name, value := range want {
		if got := os.Getenv(name); got != value {
			t.Errorf("%s is %q, want %q", name, got, value)
		}
	}
}
