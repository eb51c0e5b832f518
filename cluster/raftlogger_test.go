package cluster

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

// The library's log lines keep their level and attributes.
func TestRaftLogger(t *testing.T) {
	var _ hclog.SinkAdapter = raftSink{}
	c := newCommittee(t)
	if logger := raftLogger(c.config(0).Logger); logger.IsInfo() || logger.IsError() {
		t.Error("a logger that takes nothing is given lines")
	}
}

// A snapshot that is not due yet and a member that has stopped are not logged as errors; other failures are.
func TestRaftLoggerSnapshotNotDue(t *testing.T) {
	for _, c := range []struct{ message, why, want string }{
		{"failed to take snapshot", "cannot take snapshot now, wait until the configuration entry at 7 has been applied (have applied 3)", "INFO"},
		{"failed to take snapshot", "failed to start snapshot: " + noSnapshotBefore + "the journal is complete", "INFO"},
		{"failed to take snapshot", "failed to persist snapshot: disk full", "ERROR"},
		{"failed to heartbeat to", "connection refused", "WARN"},
		{"failed to accept connection", "too many open files", "ERROR"},
		{"failed to install snapshot", "failed to decode peers", "ERROR"},
		{"failed to commit", "cannot take snapshot now", "ERROR"},
	} {
		var out bytes.Buffer
		raftLogger(slog.New(slog.NewTextHandler(&out, nil))).Error(c.message, "error", errors.New(c.why))
		if line := out.String(); !strings.Contains(line, "level="+c.want) || !strings.Contains(line, c.why[:12]) {
			t.Errorf("%s: %s: %s", c.message, c.why, line)
		}
	}
}
