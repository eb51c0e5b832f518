package market

import (
	"flag"
	"testing"
	"time"

	"github.com/urfave/cli/v2"
)

func TestMeasuredAt(t *testing.T) {
	now := time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"1h ago":                    now.Add(-time.Hour),
		"now":                       now,
		"90s ago":                   now.Add(-90 * time.Second),
		"2025-10-09T12:15:00Z":      time.Date(2025, 10, 9, 12, 15, 0, 0, time.UTC),
		"2025-10-09T12:15:00+02:00": time.Date(2025, 10, 9, 10, 15, 0, 0, time.UTC),
		"2025-10-09T12:15:00":       {},
		"-1h ago":                   {},
		"1h":                        {},
		"an hour ago":               {},
	} {
		if got, err := pastTime("measured-at", text, now); !got.Equal(want) || (err == nil) == want.IsZero() {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
}

func TestATimeWithoutAZoneIsInUTC(t *testing.T) {
	flags := flag.NewFlagSet("exchange", flag.ContinueOnError)
	flags.String("measured-at", "", "")
	if err := flags.Set("measured-at", "2027-01-06 18:00"); err != nil {
		t.Fatal(err)
	}
	at, err := timeInUTC(cli.NewContext(nil, flags, nil), "measured-at", time.Now())
	if want := time.Date(2027, 1, 6, 18, 0, 0, 0, time.UTC); err != nil || at != want.UnixMilli() {
		t.Errorf("%d, %v; want %v", at, err, want)
	}
}
