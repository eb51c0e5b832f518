package client

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Reasons why [Client.Try] has no result although nodes answer.
var (
	ErrNoTrial  = errors.New("the nodes run a release that cannot try commands")
	ErrNotAdmin = errors.New("only the key of an admin can try commands")
)

// Tried is one node's result of the trial of a command.
type Tried struct {
	api.TriedCommand
	// Confirmed means that the command or one of its rows is refused, now or after the delay, and that a second node
	// refuses the same. A client with one URL trusts that node. Any other refusal is only a reason for a warning.
	Confirmed bool
}

// Try lets a node apply threshold commands, in order, to a copy of its state, and returns one result for each.
// Signatures are not sent, and nothing changes. If anything is refused, a second node tries the commands too.
// A list that is too long for one trial is tried in parts. A later part lacks the earlier ones, so its refusals are never confirmed.
//
// Try sends the payloads to each node at most once, also without Config.NoRetry. Its error is [ErrNoTrial],
// [ErrNotAdmin], [ErrUnavailable] or a *Refused.
func (c *Client) Try(ctx context.Context, commands []envelope.Envelope) ([]Tried, error) {
	if c.config.Signer == nil {
		return nil, ErrNotAdmin
	}
	type result struct {
		tried []Tried
		err   error
	}
	ids := request{path: api.TrialPath}
	for _, e := range commands {
		ids.body = append(ids.body, e.Identity().String()...)
	}
	got := readonce.Do(ctx, c.keyOf("two", ids), func() (result, bool) {
		tried, err := c.tryAnew(ctx, commands)
		return result{tried, err}, !errors.Is(err, ErrUnavailable) && ctx.Err() == nil
	})
	return slices.Clone(got.tried), got.err
}

func (c *Client) tryAnew(ctx context.Context, commands []envelope.Envelope) ([]Tried, error) {
	var results []Tried
	for len(results) < len(commands) {
		part := firstTrial(commands[len(results):])
		first, by, err := c.tryOnOneNode(ctx, part)
		if err != nil {
			return nil, err
		}
		detached := len(results) > 0
		var second []api.TriedCommand
		if !detached && slices.ContainsFunc(first, isRefused) {
			second = c.secondTrial(ctx, part, first, by)
		}
		for i, one := range first {
			confirmed := second != nil && isRefused(one) && refusalsOf(one) == refusalsOf(second[i])
			results = append(results, Tried{TriedCommand: one, Confirmed: confirmed})
		}
	}
	return results, nil
}

// firstTrial returns as many of the first commands as fit one request, and at least one.
func firstTrial(commands []envelope.Envelope) []envelope.Envelope {
	const punctuation = 64 // more than the JSON around a command
	size := 0
	for i, e := range commands {
		size += len(e.PayloadType) + base64.StdEncoding.EncodedLen(len(e.Payload)) + punctuation
		if i == api.MaxTrialCommands || i > 0 && size > api.MaxTrialBytes {
			return commands[:i]
		}
	}
	return commands
}

// secondTrial returns the results of another node than the first, or nil if none answers.
func (c *Client) secondTrial(ctx context.Context, commands []envelope.Envelope, first []api.TriedCommand, by *attempt) []api.TriedCommand {
	if len(c.endpoints()) == 1 {
		return first
	}
	second, _, _ := c.tryOnOneNode(ctx, commands, by.node.base, by.answer.by) // a failure leaves the refusals unconfirmed
	return second
}

// tryOnOneNode returns the results of the first node that tries the commands.
func (c *Client) tryOnOneNode(ctx context.Context, commands []envelope.Envelope, except ...string) ([]api.TriedCommand, *attempt, error) {
	var trial api.Trial
	isTrial := func(t attempt) bool {
		return t.succeeded() && decode(t.answer.body, &trial) == nil && isTrialOf(trial, commands)
	}
	if slices.ContainsFunc(commands, isLongAndSigned) {
		won, _ := c.tryNodes(ctx, trialRequest(commands, true, except), func(t attempt) bool { return t.lacksForm() || isTrial(t) })
		if won != nil && won.succeeded() {
			return trial.Commands, won, nil
		}
	}
	won, all := c.tryNodes(ctx, trialRequest(commands, false, except), isTrial)
	if won == nil {
		return nil, nil, c.trialFailure(ctx, all)
	}
	return trial.Commands, won, nil
}

// isLongAndSigned reports whether a command is probably in the inboxes, and worth naming by its id.
func isLongAndSigned(e envelope.Envelope) bool {
	return len(e.Signatures) > 0 && len(e.Payload) > shortPayload
}

func trialRequest(commands []envelope.Envelope, byID bool, except []string) request {
	var in api.TrialRequest
	for _, e := range commands {
		one := api.UnsignedCommand{PayloadType: e.PayloadType, Payload: e.Payload}
		if byID && isLongAndSigned(e) {
			one = api.UnsignedCommand{ID: e.Identity().String()}
		}
		in.Commands = append(in.Commands, one)
	}
	body, err := json.Marshal(in)
	if err != nil {
		panic("client: encoding strings cannot fail: " + err.Error())
	}
	return request{method: http.MethodPost, path: api.TrialPath, body: body, contentType: "application/json", except: except}
}

// isTrialOf reports whether an answer is complete and about these commands.
func isTrialOf(trial api.Trial, commands []envelope.Envelope) bool {
	lacksRefusal := func(row api.RefusedRow) bool { return row.Refusal == nil || row.Position < 0 }
	return slices.EqualFunc(trial.Commands, commands, func(t api.TriedCommand, e envelope.Envelope) bool {
		if t.AfterDelay != nil && slices.ContainsFunc(t.AfterDelay.Rows, lacksRefusal) {
			return false
		}
		return t.ID == e.Identity().String() && !slices.ContainsFunc(t.Now.Rows, lacksRefusal)
	})
}

// trialFailure returns the reason why no node has tried the commands.
func (c *Client) trialFailure(ctx context.Context, all []attempt) error {
	lacksRoute := false
	for i, t := range all {
		switch p := t.answer.problem; {
		case t.succeeded():
			all[i].err = errors.New("its response is not a trial of these commands")
		case p == nil:
		case p.Code == string(fsm.Unauthorized):
			return ErrNotAdmin
		case p.Code == codeNotFound:
			lacksRoute = true
		}
	}
	if lacksRoute {
		return ErrNoTrial
	}
	return c.noneAnswered(all, NodeErrors(nil).with(ctx, all))
}

func isRefused(t api.TriedCommand) bool { return refusalsOf(t) != [2]string{} }

// refusalsOf describes the refusals now and after the delay, so that those of two nodes can be compared.
func refusalsOf(t api.TriedCommand) [2]string {
	return [2]string{codesOf(&t.Now), codesOf(t.AfterDelay)}
}

func codesOf(o *api.TrialOutcome) (codes string) {
	if o == nil {
		return ""
	}
	if o.Refusal != nil {
		codes = o.Refusal.Code
	}
	for _, row := range o.Rows {
		codes += fmt.Sprintf(", %d %s", row.Position, row.Refusal.Code)
	}
	return codes
}
