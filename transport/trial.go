package transport

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

func (srv *Server) trialRoute() {
	srv.handle(rights.FullReaders.Described("Admins."), huma.Operation{
		OperationID: "trial", Method: http.MethodPost, Path: api.TrialPath, Tags: []string{"commands"},
		Summary: "Try unsigned threshold commands",
		Description: "The node applies the commands in order to a copy of its state, as if all admins had signed them. " +
			"The state is as new as that of a linearizable read. Nothing is logged or kept. " +
			"The result comes from one node, and is not proven. A request has at most 1,024 commands and 4 MiB.",
		RequestBody: &huma.RequestBody{Required: true, Content: srv.content("application/json", api.TrialRequest{})},
		Responses:   srv.responses(http.StatusOK, "the outcomes that the commands would have", srv.content("application/json", api.Trial{})),
	}, srv.postTrial)
}

func (srv *Server) postTrial(w http.ResponseWriter, r *http.Request) error {
	caller := &Credentials{Authorization: r.Header.Get("Authorization"), address: addressOf(r.RemoteAddr)}
	reader, err := srv.authenticate("trial", caller)
	if err != nil {
		return err
	}
	if reader.Role != genesis.RoleAdmin {
		return reader.Refuse(rights.TrialRead)
	}
	srv.metrics.calls.WithLabelValues("trial", anyMarket).Inc()
	body, release, err := srv.readBody(w, r, api.MaxTrialBytes)
	if err != nil {
		return err
	}
	defer release()
	if _, err := srv.chargeBody(r, body); err != nil {
		return err
	}
	commands, err := srv.trialCommands(body)
	if err != nil {
		return err
	}
	s, err := srv.state(r.Context(), query.Freshness{Consistency: "linearizable"})
	if err != nil {
		return err
	}
	s.Budget = rowBudget{srv, caller.address}
	answer, err := query.Trial(s, srv.config.Node.Trial(), commands)
	if err != nil {
		return err
	}
	return writeJSON(w, answer)
}

// trialCommands parses the body of a trial.
func (srv *Server) trialCommands(body []byte) ([]*fsm.Command, error) {
	var in api.TrialRequest
	if err := json.Unmarshal(body, &in); err != nil {
		return nil, query.Malformed("body", err)
	}
	if len(in.Commands) == 0 {
		return nil, query.Malformed("commands", fmt.Errorf("send 1 to %d commands", api.MaxTrialCommands))
	}
	if len(in.Commands) > api.MaxTrialCommands {
		return nil, tooLarge(fmt.Sprintf("more than %d commands", api.MaxTrialCommands))
	}
	commands := make([]*fsm.Command, len(in.Commands))
	size := 0
	for i, one := range in.Commands {
		e := envelope.Envelope{PayloadType: one.PayloadType, Payload: one.Payload}
		if one.ID != "" {
			var err error
			if e, err = srv.keptCommand(one.ID); err != nil {
				return nil, err
			}
		}
		if size += len(e.Payload); size > api.MaxTrialBytes { // ids must not cause more work than a body can
			return nil, tooLarge(fmt.Sprintf("commands of more than %d bytes", api.MaxTrialBytes))
		}
		var refusal *fsm.Refusal
		commands[i], refusal = fsm.Unsigned(e)
		if refusal != nil {
			return nil, query.Malformed(fmt.Sprintf("commands[%d]", i), refusal)
		}
	}
	return commands, nil
}
