package transport

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// The level of the log changes at run time, for programs on the same machine only.
func TestLogLevel(t *testing.T) {
	var out bytes.Buffer
	level := new(slog.LevelVar)
	ops := OpsServer{
		Gatherer: prometheus.NewRegistry(), Level: level,
		Logger: slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: level})),
	}
	for _, c := range []struct {
		method, body, from string
		status             int
		answer             string // begins like this
		after              slog.Level
	}{
		{"GET", "", "192.0.2.9:4000", 200, "info\n", slog.LevelInfo},
		{"PUT", "debug\n", "127.0.0.1:4000", 200, "debug\n", slog.LevelDebug},
		{"PUT", "ERROR", "[::ffff:127.0.0.1]:4000", 200, "error\n", slog.LevelError},
		{"PUT", "warn", "192.0.2.1:4000", 200, "warn\n", slog.LevelWarn}, // the listener's own address
		{"PUT", "debug", "192.0.2.9:4000", 403, "only a process on the same machine", slog.LevelWarn},
		{"PUT", "loud", "127.0.0.1:4000", 400, "the body must be debug, info, warn or error", slog.LevelWarn},
		{"PUT", "error+100000", "127.0.0.1:4000", 400, "the body must be debug, info, warn or error", slog.LevelWarn}, // would hide errors
		{"PUT", "info-4", "127.0.0.1:4000", 400, "the body must be", slog.LevelWarn},
		{"PUT", "", "127.0.0.1:4000", 400, "the body must be", slog.LevelWarn},
		{"PUT", strings.Repeat(" ", maxLevelBytes) + "debug", "127.0.0.1:4000", 400, "the body must be", slog.LevelWarn},
		{"POST", "debug", "127.0.0.1:4000", 405, "", slog.LevelWarn},
	} {
		r := httptest.NewRequest(c.method, "/loglevel", strings.NewReader(c.body))
		r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 9401}))
		r.RemoteAddr = c.from
		w := httptest.NewRecorder()
		ops.mux().ServeHTTP(w, r)
		if w.Code != c.status || !strings.HasPrefix(w.Body.String(), c.answer) || level.Level() != c.after {
			t.Errorf("%s %q from %s: %d %q, level %v", c.method, c.body, c.from, w.Code, w.Body, level)
		}
	}
	if lines := strings.Count(out.String(), "the level of the log is now"); lines != 3 {
		t.Errorf("%d of 3 changes are in the log:\n%s", lines, out.String())
	}
}
