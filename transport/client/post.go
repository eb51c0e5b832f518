package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Posted is the result of giving a command to the nodes.
type Posted struct {
	Kept    int        // number of nodes that keep the command until the other admins have signed
	Failed  NodeErrors // the nodes that do not
	Missing int        // how many more admins must sign
	// Submitted is set once enough admins have signed. Outcome and Err are then the results of
	// [Client.Submit].
	Submitted bool
	Command   envelope.Envelope // with the signatures that count
	Outcome   Outcome
	Err       error
}

// Post gives a command with its signatures to all nodes, which keep it for the other admins. If enough
// admins have signed, it submits the command. The client's key must be that of an admin. If no node confirms the
// posting but one may have received it, the error is also [ErrUnknown].
//
// Two admins can post at the same time and reach different nodes. Then a signature is missing on each
// node. The next admin who reads the [Client.Inbox] finds the command with all signatures, and posting it
// again submits it.
func (c *Client) Post(ctx context.Context, e envelope.Envelope) (Posted, error) {
	p := Posted{Command: e}
	kept, all := c.post(ctx, e)
	p.Kept, p.Failed = len(kept), NodeErrors(nil).with(ctx, all)
	if slices.ContainsFunc(all, attempt.decided) {
		outcome, err := c.Outcome(ctx, e.Identity())
		if outcome.ID != "" {
			p.Submitted, p.Outcome, p.Err = true, outcome, err
			return p, nil
		}
	}
	if len(kept) == 0 {
		return p, c.noneKept(all, p.Failed)
	}
	for _, answer := range kept {
		p.Missing = max(p.Missing, answer.missing)
	}
	// Each node leaves out signatures that do not count. One that lies can only cause a refusal.
	for _, answer := range kept {
		if answer.missing > 0 {
			continue
		}
		outcome, err := c.Submit(ctx, answer.command)
		if r, refused := errors.AsType[*Refused](err); refused && !r.Logged && p.Missing > 0 {
			continue
		}
		p.Submitted, p.Missing, p.Command, p.Outcome, p.Err = true, 0, answer.command, outcome, err
		return p, nil
	}
	return p, nil
}

// noneKept returns the error of a posting that no node has confirmed.
func (c *Client) noneKept(all []attempt, failed NodeErrors) error {
	err := c.noneAnswered(all, failed)
	if errors.Is(err, ErrUnavailable) && slices.ContainsFunc(all, attempt.unanswered) {
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	return err
}

// postedAtOnce bounds the payloads in one request of [Client.PostSeveral], so that their base64 fits a node's limit.
const postedAtOnce = 120 << 10

// PostSeveral gives the first commands of a list to all nodes in one request, and submits none. It returns the results of
// those that all answering nodes keep with the same signatures. That is at most one with an older node, and may be none.
// The caller submits those that miss no signature, and uses [Client.Post] for the next, which reports a refusal.
// The only error is [ErrUnknown].
func (c *Client) PostSeveral(ctx context.Context, list []envelope.Envelope) ([]Posted, error) {
	if len(list) == 0 {
		return nil, nil
	}
	list = list[:min(len(list), 1+api.MaxFurtherPostings)]
	var parts []api.FurtherPosting
	size := 0
	for _, e := range list {
		part := api.FurtherPosting{Envelope: api.EnvelopeOf(e)}
		size += len(e.Signatures) * 128 // more than the JSON of a signature has, before base64
		if isWorthAnID(e, 0) {
			part = api.FurtherPosting{ID: e.Identity().String(), Signatures: part.Envelope.Signatures}
		} else {
			size += len(e.Payload) + len(e.PayloadType)
		}
		if size > postedAtOnce && len(parts) > 0 {
			break
		}
		parts = append(parts, part)
	}
	first := parts[0]
	all := c.requestAll(ctx, postingRequest(api.Posting{Envelope: first.Envelope, ID: first.ID, Signatures: first.Signatures, Short: true, Further: parts[1:]}))
	failed := NodeErrors(nil).with(ctx, all)
	if err := c.noneKept(all, failed); !slices.ContainsFunc(all, attempt.succeeded) && errors.Is(err, ErrUnknown) {
		return nil, err
	}
	var agreed []kept
	nodes := 0
	for _, t := range all {
		if t.err != nil {
			continue
		}
		stated := severalIn(t, list)
		if nodes++; nodes == 1 {
			agreed = stated
		}
		agreed = agreed[:sameKept(agreed, stated)]
	}
	results := make([]Posted, len(agreed))
	for i, one := range agreed {
		results[i] = Posted{Kept: nodes, Failed: failed, Missing: one.missing, Command: one.command}
	}
	return results, nil
}

// severalIn returns the first commands of a list that a node keeps.
func severalIn(t attempt, list []envelope.Envelope) (all []kept) {
	var answer api.PendingCommand
	if !t.succeeded() || json.Unmarshal(t.answer.body, &answer) != nil {
		return nil
	}
	rows := append([]api.PendingCommand{answer}, answer.Further...)
	for i := range min(len(rows), len(list)) {
		one, err := keptOf(rows[i], list[i])
		if err != nil {
			break
		}
		all = append(all, one)
	}
	return all
}

// sameKept returns how many of their first commands two nodes keep in the same form.
func sameKept(a, b []kept) (n int) {
	for n < min(len(a), len(b)) && a[n].missing == b[n].missing && slices.Equal(a[n].command.Signatures, b[n].command.Signatures) {
		n++
	}
	return n
}

// isWorthAnID reports whether a command is long, and was probably posted before it got its last signature or decision.
func isWorthAnID(e envelope.Envelope, decisions int) bool {
	return len(e.Signatures)+decisions > 1 && len(e.Payload) > shortPayload
}

// Decline gives all nodes the decision of the client's key not to sign a command, or to take its signature
// back. It returns the nodes that did not accept it. The decision is final.
func (c *Client) Decline(ctx context.Context, p Pending, reason string) (NodeErrors, error) {
	if c.config.Signer == nil {
		return nil, errors.New("declining a command takes the key of an admin")
	}
	parsed, err := command.Parse(p.Command)
	if err != nil {
		return nil, err
	}
	cluster := command.ClusterOf(parsed)
	statement, err := api.Declined{Cluster: cluster, Command: p.Command.Identity(), Reason: reason, At: c.Now().UnixMilli()}.SignWith(c.config.Signer)
	if err != nil {
		return nil, err
	}
	if _, err := api.ReadDeclined(statement, cluster, p.Command.Identity()); err != nil {
		return nil, err
	}
	kept, all := c.post(ctx, p.Command, statement)
	failed := NodeErrors(nil).with(ctx, all)
	if len(kept) == 0 {
		return failed, c.noneAnswered(all, failed)
	}
	return failed, nil
}

// kept is the answer of a node that keeps a command.
type kept struct {
	command envelope.Envelope
	missing int
}

func (c *Client) post(ctx context.Context, e envelope.Envelope, declined ...envelope.Envelope) ([]kept, []attempt) {
	whole := api.Posting{Envelope: api.EnvelopeOf(e), Short: true}
	for _, d := range declined {
		whole.Declined = append(whole.Declined, api.EnvelopeOf(d))
	}
	var forms []request
	if isWorthAnID(e, len(declined)) {
		forms = append(forms, postingRequest(api.Posting{ID: e.Identity().String(), Signatures: whole.Envelope.Signatures, Declined: whole.Declined, Short: true}))
	}
	all := c.requestAll(ctx, append(forms, postingRequest(whole))...)
	var list []kept
	for i := range all {
		if !all[i].succeeded() {
			continue
		}
		var answer api.PendingCommand
		if all[i].err = json.Unmarshal(all[i].answer.body, &answer); all[i].err != nil {
			continue
		}
		var one kept
		if one, all[i].err = keptOf(answer, e); all[i].err == nil {
			list = append(list, one)
		}
	}
	return list, all
}

func postingRequest(posting api.Posting) request {
	body, err := json.Marshal(posting)
	if err != nil {
		panic("client: encoding strings cannot fail: " + err.Error())
	}
	return request{method: http.MethodPost, path: string(api.GetPending), body: body, contentType: "application/json"}
}

// keptOf checks the answer to the posting of a command.
func keptOf(answer api.PendingCommand, e envelope.Envelope) (kept, error) {
	id := e.Identity()
	if answer.Payload == "" && answer.ID == id.String() {
		answer.Payload = api.EnvelopeOf(e).Payload
	}
	has, err := answer.Command()
	if err != nil {
		return kept{}, err
	}
	if has.Identity() != id {
		return kept{}, errors.New("it responded about another command")
	}
	return kept{has, answer.Missing()}, nil
}

// decided reports whether a node states that the command was decided before.
func (t attempt) decided() bool {
	return t.err == nil && t.answer.problem != nil && t.answer.problem.Code == string(fsm.NonceReplay)
}

// unanswered reports whether the node may have received the request, and did not answer.
func (t attempt) unanswered() bool { return t.sent && t.err != nil }
