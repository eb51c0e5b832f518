package transport

import (
	"encoding/hex"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The treasury's commands have routes of their own, besides /v1/commands, which accepts
// them too. Envelope and handler are the same; a route only checks that the envelope
// matches its path.

const disbursementsPath = string(api.GetDisbursements)

func (srv *Server) treasuryCommandRoutes() {
	srv.treasuryCommand(huma.Operation{
		OperationID: "disbursement-submit", Path: disbursementsPath, Summary: "Propose a disbursement (command propose)",
	}, fsm.TypePropose)
	for _, c := range []struct {
		verb    string
		tag     fsm.Type
		summary string
	}{
		{"amend", fsm.TypeAmend, "Replace the body of a draft"},
		{"open", fsm.TypeOpen, "Open the vote on a draft"},
		{"vote", fsm.TypeVote, "Vote; a vote is final"},
		{"queue", fsm.TypeQueue, "Count the votes, reserve the money and start the timelock now, if all conditions are met"},
		{"execute", fsm.TypeExecute, "Execute now, if all conditions are met; also the confirmation where two people must agree"},
		{"rollback", fsm.TypeRollback, "Roll back an executed disbursement within its rollback window"},
		{"cancel", fsm.TypeCancel, "Cancel your own draft"},
		{"veto", fsm.TypeVeto, "Veto a disbursement that is not executed yet"},
	} {
		srv.treasuryCommand(huma.Operation{
			OperationID: "disbursement-" + c.verb, Path: disbursementsPath + "/{id}/" + c.verb, Summary: c.summary + " (command " + c.tag.String() + ")",
			Parameters: []*huma.Param{{Name: "id", In: "path", Required: true, Description: "id of the disbursement, the same as in the payload", Schema: &huma.Schema{Type: "string"}}},
		}, c.tag)
	}
}

func (srv *Server) treasuryCommand(op huma.Operation, tag fsm.Type) {
	op.Method, op.Tags = http.MethodPost, []string{"treasury"}
	op.RequestBody = &huma.RequestBody{Required: true, Content: srv.content("application/json", api.Envelope{})}
	op.Responses = srv.responses(http.StatusOK, "the command was accepted", srv.content("application/json", api.Outcome{}))
	srv.raw(op, func(w http.ResponseWriter, r *http.Request) error {
		return srv.submitIf(w, r, func(c *fsm.Command) *fsm.Refusal { return checkAgainstPath(c, tag, r.PathValue("id")) })
	})
}

// checkAgainstPath refuses an envelope whose command or disbursement differs from the
// path.
func checkAgainstPath(c *fsm.Command, tag fsm.Type, id string) *fsm.Refusal {
	wrong := func(field, want string) *fsm.Refusal {
		return &fsm.Refusal{Code: fsm.MalformedPayload, Fields: []fsm.Field{
			{Name: "field", Value: field}, {Name: "reason", Value: "other_than_path"}, {Name: "want", Value: want},
		}}
	}
	if c.Type != tag {
		return wrong("payloadType", tag.PayloadType())
	}
	if named, ok := disbursementNamed(c); ok && hex.EncodeToString(named[:]) != id {
		return wrong("disbursement", id)
	}
	return nil
}

// disbursementNamed returns the id of the disbursement that a command refers to, if any.
func disbursementNamed(c *fsm.Command) (id [32]byte, ok bool) {
	switch b := c.Body().(type) {
	case *fsm.Amend:
		return b.Disbursement, true
	case *fsm.Open:
		return b.Disbursement, true
	case *fsm.Cancel:
		return b.Disbursement, true
	case *fsm.Vote:
		return b.Disbursement, true
	case *fsm.Queue:
		return b.Disbursement, true
	case *fsm.Execute:
		return b.Disbursement, true
	case *fsm.Veto:
		return b.Disbursement, true
	case *fsm.Rollback:
		return b.Disbursement, true
	}
	return id, false
}
