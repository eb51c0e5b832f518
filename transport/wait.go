package transport

import (
	"context"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/feed"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/reads"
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
	ID       string `path:"id" pattern:"^[0-9a-f]{64}$" doc:"ID of the command: SHA-256 of its PAE, the bytes that were signed"`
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

// awaitReadings calls look with newer and newer states, until it has found readings of a market or some seconds are
// over. It returns the number of the last state. A change of the committee ends the wait too, so that the caller hears of it.
func (srv *Server) awaitReadings(ctx context.Context, operation string, in query.Input, market string, seconds int,
	look func(query.State, rights.Reader) (found bool, err error),
) (index string, err error) {
	c := credentialsOf(ctx, in.Caller)
	r, err := srv.reader(operation, c)
	if err != nil {
		return "", err
	}
	// Both waits share one deadline; otherwise the answer could come too late to be sent.
	wait := srv.longPollFor(time.Duration(seconds) * time.Second)
	policyChanges := srv.config.Node.PolicyChanges()
	s, err := srv.state(ctx, in.Freshness)
	if err != nil {
		return "", err
	}
	if _, ok := s.Oracle().Market(market); !ok {
		srv.metrics.calls.WithLabelValues(operation, "other").Inc()
		return "", query.Missing(oracle.KindMarket, market)
	}
	srv.metrics.calls.WithLabelValues(operation, market).Inc()
	for {
		s.Budget = rowBudget{srv, c.address}
		over := !wait.active(ctx) || srv.config.Node.PolicyChanges() > policyChanges
		if found, err := look(s, r); found || err != nil || over {
			return query.Decimal(s.Number()), err
		}
		wait.until(ctx, srv.config.Node.WaitApplied, s.Number()+1)
		s = srv.now()
	}
}

func (srv *Server) readings(ctx context.Context, in *query.ReadingsInput) (out *reads.Answer[api.Readings], err error) {
	out = new(reads.Answer[api.Readings])
	out.Index, err = srv.awaitReadings(ctx, "readings", in.Input, in.Market, in.Wait, func(s query.State, r rights.Reader) (found bool, err error) {
		if out.Body, err = query.Readings(s, r, in); err != nil {
			return false, err
		}
		return len(out.Body.Readings) > 0 || in.Meter != "", in.Complete(s, r, &out.Body)
	})
	return out, err
}

// feedAnswer is an answer that is no JSON.
type feedAnswer struct {
	Index string `header:"Tallyvault-Index" doc:"the last log entry that the response reflects"`
	Type  string `header:"Content-Type"`
	Body  []byte
}

func (srv *Server) feedRoute() {
	op := huma.Operation{
		OperationID: "feed", Method: http.MethodGet, Path: string(api.GetFeed), Tags: []string{"readings"},
		Summary: "The open readings of a market in a compact form, for the agents of oracles", Description: feed.Description,
		Responses: map[string]*huma.Response{"200": {Description: "OK", Content: map[string]*huma.MediaType{binary: {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}}}},
	}
	who := rights.KeyHolders.Described("The oracles of the market, admins and auditors.")
	huma.Register(srv.api, srv.declare(who, op), func(ctx context.Context, in *query.FeedInput) (*feedAnswer, error) {
		var page feed.Page
		index, err := srv.awaitReadings(ctx, op.OperationID, in.Input, in.Market, in.Wait, func(s query.State, r rights.Reader) (found bool, err error) {
			page, err = srv.feedPage(s, r, *in)
			return len(page.Readings) > 0, err
		})
		if err != nil {
			return nil, srv.httpError(err)
		}
		return &feedAnswer{index, binary, page.Encode()}, nil
	})
}

// feedPage returns the open readings. If there are none, an oracle that waits gets the newest reading if it has missed it.
func (srv *Server) feedPage(s query.State, r rights.Reader, in query.FeedInput) (feed.Page, error) {
	page, err := query.Feed(s, r, &in)
	if err != nil || len(page.Readings) > 0 || in.Wait == 0 {
		return page, err
	}
	view, number := srv.missed.Newest(s.View, in.Market, r.Principal, in.After)
	if view == nil {
		return page, nil
	}
	s.View = view
	in.After = number - 1
	return query.Feed(s, r, &in)
}
