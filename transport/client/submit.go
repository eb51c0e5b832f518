package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Outcome is the outcome of a command: accepted with a result, or refused with a code.
type Outcome = api.Outcome

// Codes of refusals that say nothing against the command. The last means that it is not in the log.
const (
	codeUnavailable = "Unavailable"
	codeRateLimited = "RateLimited"
	codeNotFound    = "NotFound"
)

// Submit sends a command until its outcome is known or ctx ends. For a replicated refusal it
// returns both the outcome and a *Refused. For a command that an earlier call may have sent, use [Client.Send].
func (c *Client) Submit(ctx context.Context, e envelope.Envelope) (Outcome, error) {
	return c.submit(ctx, e, false)
}

// submit sends a command. open means that an earlier attempt has an unknown result.
func (c *Client) submit(ctx context.Context, e envelope.Envelope, open bool) (Outcome, error) {
	r := request{method: http.MethodPost, path: "/v1/commands", body: e.JSON(), contentType: "application/json"}
	var last error
	var failed NodeErrors
	for round := 0; ; round++ {
		var outcome Outcome
		var result error
		won, all := c.tryNodes(ctx, r, func(t attempt) bool {
			open = open || t.open
			outcome, result = c.interpret(ctx, t.answer, e.Identity(), open)
			if errors.Is(result, errRetry) {
				open = open || t.answer.problem == nil || t.answer.problem.Unknown()
				last = result
				return overLimit(t.answer.problem)
			}
			return true
		})
		if won != nil && !errors.Is(result, errRetry) {
			s := &submission{Result: Result{outcome, result}, line: r.body, id: e.Identity()}
			if c.confirmRefusals(ctx, *won, []*submission{s}); !s.pending {
				return s.Outcome, s.Err
			}
			open, last = true, errOneNode
		}
		for _, t := range all {
			open = open || t.err != nil && t.sent
			if overLimit(t.answer.problem) {
				round = 0 // the cluster works, and has stated the pause
			}
		}
		failed = failed.with(ctx, all)
		if !pauseAfter(ctx, round, all) {
			return Outcome{}, outcomeError(open, c.unanswered(failed.or(last)))
		}
	}
}

// errRetry marks errors after which the same bytes must be sent again. It never leaves the
// package.
var errRetry = errors.New("try again")

// interpret turns an answer into an outcome. open means that an earlier attempt has an unknown
// result: the command may be in the log although this node refuses it. Then only the log
// decides.
func (c *Client) interpret(ctx context.Context, a answer, id envelope.Identity, open bool) (Outcome, error) {
	if a.problem == nil {
		var outcome Outcome
		if err := json.Unmarshal(a.body, &outcome); err != nil {
			return Outcome{}, fmt.Errorf("%w: reading an outcome: %w", errRetry, err)
		}
		if err := checkIdentity(outcome, id); err != nil {
			return Outcome{}, fmt.Errorf("%w: %w", errRetry, err)
		}
		if !outcome.Accepted {
			return outcome, refusedOutcome(outcome)
		}
		return outcome, nil
	}
	p := a.problem
	if p.Outcome != nil && checkIdentity(*p.Outcome, id) == nil {
		return *p.Outcome, refused(p)
	}
	if isTemporary(p) {
		return Outcome{}, fmt.Errorf("%w: %w", errRetry, p)
	}
	if !open {
		return Outcome{}, refused(p)
	}
	result, err := c.resolveRefusal(ctx, id, p)
	if err != nil {
		return Outcome{}, fmt.Errorf("%w: %w; reading whether it was logged before: %w", errRetry, p, err)
	}
	return result.Outcome, result.Err
}

// isTemporary reports whether a refusal depends on the node or the moment, so that the same bytes must be sent again.
func isTemporary(p *api.Problem) bool { return p.Code == codeUnavailable || p.Code == codeRateLimited }

// checkIdentity rejects the outcome of another command.
func checkIdentity(o Outcome, id envelope.Identity) error {
	if o.ID != id.String() {
		return fmt.Errorf("the response for command %s names command %.64q", id, o.ID)
	}
	return nil
}

// outcomeError is the error for a command without an outcome. sent means that a node may have
// received the command.
func outcomeError(sent bool, last error) error {
	if sent {
		return fmt.Errorf("%w: %w", ErrUnknown, last)
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, last)
}
