package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/client"
)

// GetStream retries until a node answers. A document that is cut off ends with an error.
func TestGetStream(t *testing.T) {
	var requests atomic.Int32
	c := clientOf(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/whole":
			if requests.Add(1) == 1 {
				w.WriteHeader(http.StatusServiceUnavailable)
				_, _ = io.WriteString(w, `{"code":"Unavailable"}`)
				return
			}
			_, _ = io.WriteString(w, "all of "+r.URL.RawQuery)
		case "/cut":
			_, _ = io.WriteString(w, "some of")
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		default:
			w.WriteHeader(http.StatusForbidden)
			_, _ = io.WriteString(w, `{"code":"Unauthorized"}`)
		}
	})
	for path, want := range map[string]string{"/whole": "all of it=1", "/cut": "some of"} {
		document, err := c.GetStream(t.Context(), path, map[string][]string{"it": {"1"}})
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(document)
		if string(text) != want || (err == nil) != (path == "/whole") {
			t.Errorf("%s: %q, %v", path, text, err)
		}
		if err := document.Close(); err != nil {
			t.Error(err)
		}
	}
	if _, err := c.GetStream(t.Context(), "/no", nil); !client.IsCode(err, "Unauthorized") {
		t.Errorf("a refusal became %v", err)
	}
	ended, stop := context.WithTimeout(t.Context(), testrun.Deadline(10*time.Second))
	defer stop()
	var attempts atomic.Int32
	alone := clientOf(t, func(http.ResponseWriter, *http.Request) {
		if attempts.Add(1) == 2 {
			stop()
		}
		panic(http.ErrAbortHandler)
	})
	if _, err := alone.GetStream(ended, "/", nil); !errors.Is(err, client.ErrUnavailable) || attempts.Load() < 2 {
		t.Errorf("a node that does not answer gave %v after %d attempts", err, attempts.Load())
	}
}
