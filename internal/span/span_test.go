package span

import (
	"math"
	"testing"
	"time"
)

func TestExact(t *testing.T) {
	for ms, want := range map[int64]string{
		0: "0 seconds", 604_800_000: "7 days", 604_800_001: "7 days 1 millisecond", 5_400_000: "1 hour 30 minutes", -1000: "minus 1 second",
		math.MinInt64: "minus 106,751,991,167 days 7 hours 12 minutes 55 seconds 808 milliseconds",
	} {
		if got := Exact(ms); got != want {
			t.Errorf("%d ms: %q, want %q", ms, got, want)
		}
	}
}

func TestDeadline(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for left, want := range map[string]string{
		"59m40s": "in 1 hour", "18m10s": "in 18 minutes", "90m": "in 90 minutes", "36h": "in 36 hours", "167h": "in 7 days",
		"23h59m": "in 1 day", "40s": "in 40 seconds", "-3h2m": "3 hours ago", "0s": "in 0 seconds", "5h20m": "in 5 hours",
	} {
		d, _ := time.ParseDuration(left)
		if got := Deadline(now.Add(d), now); got != want {
			t.Errorf("%s: %q, want %q", left, got, want)
		}
	}
	if got := Deadline(now.AddDate(400, 0, 0), now); got != "in 146,097 days" {
		t.Error(got)
	}
}
