package transport

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/inbox"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/reads"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// maxPosting bounds the body with a command and the decisions of 64 admins not to sign it.
const maxPosting = 2 * envelope.MaxJSON

// freshFor bounds the wait for the leader. Signatures can be collected without one.
const freshFor = time.Second

func (srv *Server) pendingRoutes() {
	srv.handle(rights.Restricted, huma.Operation{
		OperationID: "post-pending", Method: http.MethodPost, Path: string(api.GetPending), Tags: []string{"commands"},
		Summary: "Keep a command until enough admins have signed it",
		Description: "For a threshold command with the signature of at least one admin, and for further signatures on it. Nothing is replicated: send it to every node, and submit the command yourself when no signature is missing. " +
			"Signatures and decisions that do not count are ignored. A decision not to sign a command is final for the admin who signed it. An admin can have 100 commands with 4 MiB on a node.\n\nOnly admins can do this.",
		RequestBody: &huma.RequestBody{Required: true, Content: srv.content("application/json", api.Posting{})},
		Responses:   srv.responses(http.StatusOK, "the command as this node has it now", srv.content("application/json", api.PendingCommand{})),
	}, srv.postPending)
}

// reachable returns the newest state that this node can get soon. Without a leader, there is none to wait for.
func (srv *Server) reachable(ctx context.Context) query.State {
	if srv.config.Node.Status().Leader == "" {
		return srv.now()
	}
	ctx, cancel := context.WithTimeout(ctx, freshFor)
	defer cancel()
	if s, err := srv.state(ctx, query.Freshness{}); err == nil {
		return s
	}
	return srv.now()
}

type pendingInput struct {
	Credentials
	Command    []string `query:"command" maxItems:"100" doc:"only commands with one of these names, such as deposit"`
	ID         []string `query:"id" maxItems:"100" doc:"only commands whose id begins with one of these"`
	MaxPayload int      `query:"max_payload" minimum:"0" doc:"omit payloads with more bytes than this; 0 omits none"`
}

func (srv *Server) pending(ctx context.Context, in *pendingInput) (*reads.Answer[api.PendingCommands], error) {
	r, err := srv.fullReader("pending", &in.Credentials)
	if err != nil {
		return nil, err
	}
	srv.metrics.calls.WithLabelValues("pending", anyMarket).Inc()
	s := srv.reachable(ctx)
	return &reads.Answer[api.PendingCommands]{Index: query.Decimal(s.Number()), Body: api.PendingCommands{
		Facts: s.Facts(), Node: srv.config.Node.Name(), Reader: r.Principal, MaySign: r.Role == genesis.RoleAdmin,
		Commands: srv.inbox.Select(s.View, inbox.Filter{Names: in.Command, IDs: in.ID, MaxPayload: in.MaxPayload}),
	}}, nil
}

func (srv *Server) postPending(w http.ResponseWriter, r *http.Request) error {
	reader, err := srv.authenticate("post-pending", &Credentials{Authorization: r.Header.Get("Authorization"), address: addressOf(r.RemoteAddr)})
	if err != nil {
		return err
	}
	if reader.Role != genesis.RoleAdmin {
		return srv.refusedToRole("post-pending", reader, query.Problem(fsm.Unauthorized, fsm.Field{Name: "key", Value: reader.Key.String()}, fsm.Field{Name: "role", Value: reader.Role}))
	}
	body, release, err := srv.readBody(w, r, maxPosting)
	if err != nil {
		return err
	}
	defer release()
	if _, err := srv.chargeBody(r, body); err != nil {
		return err
	}
	var in api.Posting
	if err := json.Unmarshal(body, &in); err != nil {
		return query.Malformed("body", err)
	}
	e, err := srv.postedCommand(api.FurtherPosting{Envelope: in.Envelope, ID: in.ID, Signatures: in.Signatures})
	if err != nil {
		return err
	}
	if len(in.Declined) > envelope.MaxSignatures {
		return tooLarge("more than 64 decisions")
	}
	declined := make([]envelope.Envelope, len(in.Declined))
	for i, d := range in.Declined {
		if declined[i], err = d.Decode(); err != nil {
			return query.Malformed("declined", err)
		}
	}
	if err := srv.charge(addressOf(r.RemoteAddr), len(e.Signatures)+len(declined), time.Now()); err != nil {
		return err
	}
	view := srv.reachable(r.Context()).View
	kept, err := srv.inbox.Post(view, reader.Principal, e, declined)
	if err != nil {
		return err
	}
	if in.Short {
		kept.Payload = ""
	}
	kept.Further = srv.postFurther(r, view, reader.Principal, in.Further)
	return writeJSON(w, kept)
}

// postFurther keeps commands until one fails. The client learns the reason when it posts that one alone.
func (srv *Server) postFurther(r *http.Request, view *fsm.View, poster string, list []api.FurtherPosting) (all []api.PendingCommand) {
	for _, in := range list[:min(len(list), api.MaxFurtherPostings)] {
		e, err := srv.postedCommand(in)
		if err != nil || srv.charge(addressOf(r.RemoteAddr), len(e.Signatures), time.Now()) != nil {
			break
		}
		kept, err := srv.inbox.Post(view, poster, e, nil)
		if err != nil {
			break
		}
		kept.Payload = ""
		all = append(all, kept)
	}
	return all
}

// postedCommand returns the command of a posting, with the posting's signatures.
func (srv *Server) postedCommand(in api.FurtherPosting) (envelope.Envelope, error) {
	text := in.Envelope
	if in.ID != "" {
		kept, err := srv.keptCommand(in.ID)
		if err != nil {
			return kept, err
		}
		text = api.EnvelopeOf(kept)
		text.Signatures = in.Signatures
	}
	e, err := text.Decode()
	if err != nil {
		return e, query.Malformed("envelope", err)
	}
	return e, nil
}

// keptCommand returns the command of the inbox that has an id, without signatures.
func (srv *Server) keptCommand(digits string) (envelope.Envelope, error) {
	var id envelope.Identity
	if err := envelope.ParseHex(id[:], digits); err != nil {
		return envelope.Envelope{}, query.Malformed("id", err)
	}
	e, found := srv.inbox.Unsigned(id)
	if !found {
		return e, query.Missing(api.KindCommand, digits)
	}
	return e, nil
}
