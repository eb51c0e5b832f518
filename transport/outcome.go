package transport

import (
	"context"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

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
