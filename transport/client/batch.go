package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/internal/lane"
)

// MaxBatch is the largest number of commands in one request.
const MaxBatch = 1024

const (
	// maxBatchBytes keeps a request below the node's limit of 4 MiB.
	maxBatchBytes = 4<<20 - 64<<10
	// shortBatchBytes is the size below which broken connections do not shorten requests.
	shortBatchBytes = 32 << 10
)

// Result is the result for one command of a batch.
type Result struct {
	Outcome Outcome
	Err     error
}

// A submission is a command with its result so far.
type submission struct {
	Result
	envelope envelope.Envelope
	line     []byte // its envelope as JSON
	id       envelope.Identity
	// pending is set while the command must be sent again. Its error then gives the reason.
	pending bool
}

// SubmitBatch sends commands in the given order and returns their results in that order. It
// sends commands without a known outcome again, the same bytes, until ctx ends.
func (c *Client) SubmitBatch(ctx context.Context, envelopes []envelope.Envelope) []Result {
	all := make([]*submission, len(envelopes))
	for i, e := range envelopes {
		all[i] = &submission{Result: Result{Err: ErrUnavailable}, envelope: e, line: e.JSON(), id: e.Identity(), pending: true}
	}
	for round, pending := 0, slices.Clone(all); len(pending) > 0; round++ {
		wait, stuck := c.sendBatch(ctx, pending)
		if pending = slices.DeleteFunc(pending, func(s *submission) bool { return !s.pending }); len(pending) == 0 {
			break
		}
		if wait > 0 {
			round = 0 // the cluster works, and has stated the pause
			// An attempt that ctx cuts off would leave outcomes unknown.
			if deadline, ok := transfer.Deadline(ctx); ok && time.Until(deadline) < wait+c.config.Patience {
				break
			}
		}
		if stuck || !pause(ctx, round, wait) {
			break
		}
	}
	results := make([]Result, len(all))
	for i, s := range all {
		results[i] = s.Result
	}
	return results
}

// sendBatch sends pending commands, in several requests if necessary. It stops at the first request
// that no node accepts: later commands must not arrive before earlier ones.
//
// wait is the longest pause that the nodes requested. After it, all commands that were over a limit
// can be sent again together. stuck reports that another round is of no use.
func (c *Client) sendBatch(ctx context.Context, pending []*submission) (wait time.Duration, stuck bool) {
	for len(pending) > 0 {
		r, sent := batchRequest(pending, c.batchBytes())
		won, all := c.tryNodes(ctx, r, attempt.succeeded)
		c.fitBatches(len(r.body), won != nil, all)
		wait = max(wait, requestedPause(all))
		for _, t := range all {
			if err := t.failure(); err != nil {
				for _, s := range sent {
					s.keepPending(t.err != nil && t.sent || t.err == nil && t.answer.problem.Unknown(), c.unanswered(err))
				}
			}
		}
		if won == nil {
			return wait, hopeless(all)
		}
		wait = max(wait, c.readBatch(ctx, *won, sent))
		if !slices.ContainsFunc(sent, (*submission).served) {
			c.leaveNode(won.node) // it may have lost its seat or its leader
		}
		c.confirmRefusals(ctx, *won, sent)
		pending = mayFollow(sent, pending[len(sent):])
	}
	return wait, false
}

// mayFollow returns the commands that may be sent after a request. Those behind a pending one of their lane wait for the next
// round. Commands without a lane keep their order too, since one may depend on another.
func mayFollow(sent, rest []*submission) (free []*submission) {
	if len(rest) == 0 {
		return nil
	}
	waiting := map[string]*submission{}
	for _, s := range sent {
		if s.pending {
			waiting[s.lane()] = s
		}
	}
	if len(waiting) == 0 {
		return rest
	}
	for _, s := range rest {
		before := waiting[s.lane()]
		if before == nil {
			free = append(free, s)
		} else if problem, ok := errors.AsType[*api.Problem](before.Err); ok && !problem.Unknown() {
			s.keepPending(false, problem)
		}
	}
	return free
}

func (s *submission) lane() string {
	c, _ := command.Parse(s.envelope) // a malformed command has no lane
	return lane.Of(c)
}

// batchBytes returns the size of the next request with commands.
func (c *Client) batchBytes() int { return cmp.Or(int(c.shortened.Load()), maxBatchBytes) }

// fitBatches adapts the size of requests to the link. One that breaks off is lost whole, so on a link that keeps breaking
// only shorter ones make progress. They grow again while nothing breaks.
func (c *Client) fitBatches(sent int, won bool, all []attempt) {
	switch broke := slices.ContainsFunc(all, attempt.unanswered); {
	case broke && !won && sent > shortBatchBytes:
		c.shortened.Store(int64(max(sent/4, shortBatchBytes)))
	case !broke && won:
		c.shortened.Store(int64(min(c.batchBytes()*5/4, maxBatchBytes)))
	}
}

// served reports whether the node that has answered could deal with the command.
func (s *submission) served() bool {
	problem, ok := errors.AsType[*api.Problem](s.Err)
	return !s.pending || !ok || problem.Code != codeUnavailable
}

// keepPending sets the error of a command without an outcome. ErrUnknown stays once it is set,
// because any earlier attempt may still take effect.
func (s *submission) keepPending(sent bool, err error) {
	s.Err, s.pending = outcomeError(sent || errors.Is(s.Err, ErrUnknown), err), true
}

// batchRequest returns a request with as many of the first commands as fit, and these commands.
func batchRequest(list []*submission, most int) (request, []*submission) {
	r := request{method: http.MethodPost, path: "/v1/commands:batch", contentType: "application/x-ndjson"}
	for n, s := range list {
		if n == MaxBatch || (n > 0 && len(r.body)+len(s.line) >= most) {
			return r, list[:n]
		}
		r.body = append(append(r.body, s.line...), '\n')
	}
	return r, list
}

// readBatch reads the lines of an answer, one for each command, and returns the longest pause that
// they request. A line is missing if the connection or the node has failed: then the outcome is unknown.
func (c *Client) readBatch(ctx context.Context, won attempt, sent []*submission) (wait time.Duration) {
	var line []byte
	for n, s := range sent {
		line, won.answer.body, _ = bytes.Cut(won.answer.body, []byte("\n"))
		got, err := decodeLine(line, n+1, s.id)
		if err != nil {
			s.keepPending(true, fmt.Errorf("reading the response to a batch: %w", err))
		} else if c.readLine(ctx, s, got, won); s.pending {
			wait = max(wait, waitOf(got.Problem))
		}
	}
	return wait
}

// decodeLine decodes a line and checks that it belongs to the command.
func decodeLine(line []byte, number int, id envelope.Identity) (api.BatchLine, error) {
	var got api.BatchLine
	if err := json.Unmarshal(line, &got); err != nil {
		return got, err
	}
	switch {
	case got.Line != number:
		return got, fmt.Errorf("the node's response is out of order: result %d is for command %d", number, got.Line)
	case got.Outcome != nil:
		return got, checkIdentity(*got.Outcome, id)
	case got.Problem == nil:
		return got, errors.New("a line of the response is empty")
	}
	return got, nil
}

// readLine sets the result of one command, unless it stays pending.
func (c *Client) readLine(ctx context.Context, s *submission, got api.BatchLine, won attempt) {
	if got.Outcome == nil && isTemporary(got.Problem) {
		s.keepPending(got.Problem.Unknown(), got.Problem)
		return
	}
	result := c.resultOf(won.answer.by, got)
	if got.Outcome == nil && (won.open || errors.Is(s.Err, ErrUnknown)) {
		var err error
		if result, err = c.resolveRefusal(ctx, s.id, got.Problem); err != nil {
			s.keepPending(true, err)
			return
		}
	}
	s.Result, s.pending = result, false
}

// resultOf returns the result in a line of a node. A refusal for a wrong time may correct the clock.
func (c *Client) resultOf(node string, got api.BatchLine) Result {
	o := got.Outcome
	switch {
	case o == nil:
		_, _ = c.adjustClock(node, got.Problem) // the caller sees the refusal anyway
		return Result{Err: refused(got.Problem)}
	case o.Accepted:
		return Result{Outcome: *o}
	}
	_, _ = c.adjustClock(node, &api.Problem{Code: o.Code, Fields: o.Fields, Logged: true})
	return Result{*o, refusedOutcome(*o)}
}

// resolveRefusal handles the refusal of a command that an earlier attempt may have brought into
// the log: only the log decides. It returns an error if no node can read the log.
func (c *Client) resolveRefusal(ctx context.Context, id envelope.Identity, p *api.Problem) (Result, error) {
	if c.config.Signer == nil {
		return Result{Err: fmt.Errorf("%w: %w; an earlier attempt may have succeeded, and reading that takes the signer's key", ErrUnknown, p)}, nil
	}
	outcome, err := c.Outcome(ctx, id)
	switch {
	case err == nil || outcome.ID != "":
		return Result{outcome, err}, nil
	case IsCode(err, codeNotFound):
		return Result{Err: refused(p)}, nil
	}
	return Result{}, err
}
