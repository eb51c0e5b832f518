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

// waitApplied waits for a log entry, for at most pollSlice. It does not report why it
// returned: the caller checks the state again.
func (w *longPoll) waitApplied(ctx context.Context, entry uint64) {
	ctx, cancel := w.withSlice(ctx)
	defer cancel()
	if w.server.config.Node.WaitApplied(ctx, entry) != nil {
		<-ctx.Done() // prevents a busy loop if the node fails
	}
}

// waitFinal is like waitApplied and waits for a published checkpoint of at least that
// size.
func (w *longPoll) waitFinal(ctx context.Context, size uint64) {
	ctx, cancel := w.withSlice(ctx)
	defer cancel()
	if w.server.config.Node.WaitFinal(ctx, size) != nil {
		<-ctx.Done()
	}
}

// waitWitnessed is like waitFinal and also waits for the required outside witnesses.
func (w *longPoll) waitWitnessed(ctx context.Context, size uint64) {
	ctx, cancel := w.withSlice(ctx)
	defer cancel()
	_ = w.server.config.Node.WaitWitnessed(ctx, size) // it fails only when ctx ends
}

func (w *longPoll) withSlice(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, min(pollSlice, time.Until(w.end)))
}
