package market

import (
	"testing"
	"time"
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
