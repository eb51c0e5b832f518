package serve

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestConfirmedTime(t *testing.T) {
	clock := time.Date(2027, 1, 4, 22, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		text           string
		want           time.Time
		warns, refused bool
	}{
		{text: ""},
		{text: "2027-01-04T23:00:00+01:00", want: clock},
		{text: "2027-01-04T22:01:00Z", want: clock.Add(time.Minute)},
		{text: "2026-01-04T22:00:00Z", want: clock.AddDate(-1, 0, 0)},
		{text: "2072-01-04T22:00:00Z", want: clock.AddDate(45, 0, 0), warns: true},
		{text: "2027-01-04T22:00:00", refused: true},
		{text: "now", refused: true},
	} {
		var log strings.Builder
		got, err := confirmedTime(c.text, clock, slog.New(slog.NewTextHandler(&log, nil)))
		if !got.Equal(c.want) || (err != nil) != c.refused || (log.Len() > 0) != c.warns {
			t.Errorf("%q: %v, error %v, log %q", c.text, got, err, log.String())
		}
	}
}
