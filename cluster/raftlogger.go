package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
)

// raftLogger returns a logger for the Raft library that writes to log.
func raftLogger(log *slog.Logger) hclog.Logger {
	level := hclog.Off
	for _, l := range []struct {
		ours slog.Level
		its  hclog.Level
	}{{slog.LevelError, hclog.Error}, {slog.LevelWarn, hclog.Warn}, {slog.LevelInfo, hclog.Info}, {slog.LevelDebug, hclog.Debug}} {
		if log.Enabled(context.Background(), l.ours) {
			level = l.its
		}
	}
	logger := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "raft", Level: level, Output: io.Discard})
	logger.RegisterSink(raftSink{log, &lineLimit{first: firstRaftLines}})
	return logger
}

// firstRaftLines is how many lines of each kind are written at once. A few elections have fewer.
const firstRaftLines = 20

// A raftSink receives the library's log lines. It limits them, except at the level debug, because other members cause
// many of them.
type raftSink struct {
	log   *slog.Logger
	lines *lineLimit
}

// Accept implements hclog.SinkAdapter.
func (s raftSink) Accept(name string, level hclog.Level, message string, args ...any) {
	ours := slog.LevelDebug
	switch level {
	case hclog.Error:
		ours = slog.LevelError
		if snapshotNotDue(message, args) {
			ours = slog.LevelInfo
		} else if peerGone(message, args) {
			ours = slog.LevelWarn
		}
	case hclog.Warn:
		ours = slog.LevelWarn
	case hclog.Info:
		ours = slog.LevelInfo
	default: // trace and finer
	}
	if !s.log.Enabled(context.Background(), ours) {
		return
	}
	times := 1
	if ours > slog.LevelDebug {
		if times = s.lines.due(name, message); times == 0 {
			return
		}
	}
	var values []any
	for _, arg := range args {
		// The library passes some values unformatted.
		if f, ok := arg.(hclog.Format); ok && len(f) > 0 {
			arg = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		}
		values = append(values, arg)
	}
	log := s.log
	if times > 1 {
		log = log.With("times", times)
	}
	// A group keeps the library's keys apart from those of this program.
	log.Log(context.Background(), ours, message, "part", name, slog.Group("raft", values...))
}

// snapshotNotDue reports whether the library complains that a snapshot cannot be taken
// yet, as while a log is replayed or before a state is proven, or that it ended with the
// node. The library retries by itself.
func snapshotNotDue(message string, args []any) bool {
	if message != "failed to take snapshot" || len(args) != 2 {
		return false
	}
	why := fmt.Sprint(args[1])
	return strings.HasPrefix(why, "cannot take snapshot now") || strings.HasPrefix(why, "failed to start snapshot: "+noSnapshotBefore) ||
		strings.HasSuffix(why, context.Canceled.Error())
}

// peerGone reports whether the library complains about an exchange with another member. That happens whenever a node
// stops in order, and the library retries by itself. A member that stays away raises a condition.
func peerGone(message string, args []any) bool {
	switch message {
	case "failed to heartbeat to", "failed to appendEntries to", "failed to pipeline appendEntries",
		"failed to start pipeline replication to", "failed to make requestVote RPC", "failed to send snapshot to",
		"failed to decode incoming command", "failed to flush response", "peer has newer term, stopping replication":
		return true
	case "failed to install snapshot": // the receiver has the same words for a fault of its own
		return len(args) > 0 && args[0] == "peer"
	case "failed to accept connection":
		return slices.ContainsFunc(args, func(arg any) bool {
			err, _ := arg.(error)
			return errors.Is(err, net.ErrClosed)
		})
	}
	return false
}
