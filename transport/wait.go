package transport

import (
	"context"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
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

// outcomeInput selects an outcome.
type outcomeInput struct {
	Credentials
	ID       string `path:"id" pattern:"^[0-9a-f]{64}$" doc:"identity of the command: SHA-256 of its PAE, the bytes that were signed"`
	MinIndex uint64 `query:"min_index" doc:"wait until this node has applied this log entry; a command that is not found then was not logged up to that entry"`
	Wait     string `query:"wait" enum:"final" doc:"final: wait up to 30 s until the command is logged and a cosigned checkpoint covers its outcome"`
}

// outcome finds an outcome by the identity of its command. If this node does not have it,
// the node first applies everything that the leader had applied, so that it also finds an
// outcome that another node has just returned.
//
// A command of somebody else takes the same path as an unknown one, waits included.
func (srv *Server) outcome(ctx context.Context, r rights.Reader, in *outcomeInput) (api.Outcome, error) {
	id, err := envelope.ParseIdentity(in.ID)
	if err != nil {
		return api.Outcome{}, query.Malformed("id", err)
	}
	wait, number := srv.longPoll(in.Wait != ""), uint64(0) // number is the last entry applied at the previous attempt
	o, err := r.Outcome(srv.config.Node, id)
	if err == nil && o == nil {
		if _, err = srv.state(ctx, query.Freshness{Consistency: "default", MinIndex: in.MinIndex}); err == nil {
			o, err = r.Outcome(srv.config.Node, id)
		}
	}
	for err == nil && (o == nil || query.OutcomeEnd(o) > srv.config.Node.FinalSize()) && wait.active(ctx) {
		if o != nil {
			wait.until(ctx, srv.config.Node.WaitFinal, query.OutcomeEnd(o))
		} else {
			wait.until(ctx, srv.config.Node.WaitApplied, number+1)
		}
		number = srv.config.Node.View().Number()
		o, err = r.Outcome(srv.config.Node, id)
	}
	if err != nil {
		return api.Outcome{}, err
	}
	if o == nil {
		return api.Outcome{}, query.Missing("outcome", in.ID)
	}
	return query.WholeOutcome(srv.now(), o), nil
}

// readings is registered on its own because it may wait for a newer state.
func (srv *Server) readings(ctx context.Context, in *query.ReadingsInput) (*answer[api.Readings], error) {
	c := credentialsOf(ctx, in.Caller)
	r, err := srv.reader("readings", c)
	if err != nil {
		return nil, err
	}
	// Both waits share one deadline; otherwise the answer could come too late to be sent.
	wait := srv.longPollFor(time.Duration(in.Wait) * time.Second)
	s, err := srv.state(ctx, in.Freshness)
	if err != nil {
		return nil, err
	}
	if _, ok := s.Oracle().Market(in.Market); !ok {
		srv.metrics.calls.WithLabelValues("readings", "other").Inc()
		return nil, query.Missing(oracle.KindMarket, in.Market)
	}
	srv.metrics.calls.WithLabelValues("readings", in.Market).Inc()
	for {
		s.Budget = rowBudget{srv, c.address}
		out := query.Readings(s, r, in)
		if len(out.Readings) > 0 || in.Meter != "" || !wait.active(ctx) {
			err := in.Complete(s, r, &out)
			return &answer[api.Readings]{Index: query.Decimal(s.Number()), Body: out}, err
		}
		wait.until(ctx, srv.config.Node.WaitApplied, s.Number()+1)
		s = srv.now()
	}
}
