package transport

import (
	"context"
	"time"
)

// pollSlice is the time after which a waiting request checks whether the server is
// shutting down.
const pollSlice = time.Second

// longPoll limits how long one request waits.
type longPoll struct {
	server *Server
	end    time.Time
}

// longPoll starts a wait of up to maxWait, or of zero if the request does not wait.
func (srv *Server) longPoll(wanted bool) *longPoll {
	if !wanted {
		return srv.longPollFor(0)
	}
	return srv.longPollFor(maxWait)
}

func (srv *Server) longPollFor(wait time.Duration) *longPoll {
	return &longPoll{server: srv, end: time.Now().Add(min(wait, maxWait))}
}

// active reports whether time is left, the client is still connected, and the server is
// not shutting down.
func (w *longPoll) active(ctx context.Context) bool {
	select {
	case <-w.server.stop:
		return false
	case <-ctx.Done():
		return false
	default:
		return time.Now().Before(w.end)
	}
}

// until calls one of the node's waits, such as WaitApplied, for at most pollSlice. It does not report
// why it returned: the caller checks the state again.
func (w *longPoll) until(ctx context.Context, wait func(context.Context, uint64) error, target uint64) {
	ctx, cancel := context.WithTimeout(ctx, min(pollSlice, time.Until(w.end)))
	defer cancel()
	if wait(ctx, target) != nil {
		<-ctx.Done() // prevents a busy loop if the node fails
	}
}
