package agent

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A slowSource answers with pieces of a series, and pauses before each one.
type slowSource struct {
	pieces int
	pause  time.Duration
}

func (s slowSource) RoundTrip(r *http.Request) (*http.Response, error) {
	body, sent := io.Pipe()
	go func() {
		for range s.pieces {
			select {
			case <-time.After(s.pause):
				_, _ = io.WriteString(sent, strings.Repeat("\n", 20_000))
			case <-r.Context().Done():
				sent.CloseWithError(r.Context().Err())
				return
			}
		}
		_ = sent.Close()
	}()
	return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
}

// The timeout of a reference counts only time in which nothing arrives.
func TestSlowReferenceIsRead(t *testing.T) {
	for pause, complete := range map[time.Duration]bool{5 * time.Second: true, 11 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			cache := NewSeriesCache(Policy{References: map[string]Source{"grid": {URL: "https://grid.example/series"}}}, slog.New(slog.DiscardHandler))
			cache.client.Transport = slowSource{pieces: 6, pause: pause}
			data, _, err := cache.entries["grid"].fetch(t.Context(), cache.client)
			if (err == nil) != complete || complete && len(data) != 6*20_000 {
				t.Errorf("with pauses of %s: %d bytes, %v", pause, len(data), err)
			}
		})
	}
}
