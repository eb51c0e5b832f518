package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/transport/api"
)

// errOneNode means that only one node has stated which readings of a command were refused.
var errOneNode = errors.New("only one node has stated which of the readings were refused")

// confirmRefusals sends commands to other nodes if the first node has refused them, or some of their
// readings, because it may lie or lag behind. A caller that believed it would sign a second command,
// although the first one may take effect. The other nodes return the logged outcome, if there is one.
//
// A refusal counts when two nodes give the same code; until then it is marked as Unconfirmed. Refused
// readings count when two nodes name the same ones; until then the command is pending, with errOneNode.
// A caller that names one URL only trusts that node.
func (c *Client) confirmRefusals(ctx context.Context, by attempt, sent []*submission) {
	defer doubtUnknownCodes(sent)
	if len(c.endpoints()) == 1 {
		return
	}
	var open []*submission
	for _, s := range sent {
		r, refused := errors.AsType[*Refused](s.Err)
		switch {
		case refused && !errors.Is(s.Err, ErrUnknown):
			r.Unconfirmed = true
			open = append(open, s)
		case s.Err == nil && len(s.Outcome.Refused) > 0:
			open = append(open, s)
		}
	}
	asked := []string{by.node.base, by.answer.by}
	for len(open) > 0 {
		r, _ := batchRequest(open, maxBatchBytes) // they have fitted one request before
		r.except = asked
		won, all := c.tryNodes(ctx, r, attempt.succeeded)
		if won == nil {
			break
		}
		for _, t := range all {
			asked = append(asked, t.node.base, t.answer.by)
		}
		open = c.unconfirmed(won.answer, open)
	}
	for _, s := range open {
		if s.Err == nil {
			s.Result, s.pending = Result{Err: fmt.Errorf("%w: %w", ErrUnknown, errOneNode)}, true
		}
	}
}

// unconfirmed reads the answer of one more node, and returns the commands for which a further node must decide.
func (c *Client) unconfirmed(a answer, open []*submission) (left []*submission) {
	var line []byte
	for n, s := range open {
		line, a.body, _ = bytes.Cut(a.body, []byte("\n"))
		if got, err := decodeLine(line, n+1, s.id); err != nil || !c.confirmRefusal(a.by, got, &s.Result) {
			left = append(left, s)
		}
	}
	return left
}

// confirmRefusal compares the result of a command with the answer of another node. It returns false
// if a further node must decide.
func (c *Client) confirmRefusal(node string, got api.BatchLine, r *Result) bool {
	answer := c.resultOf(node, got) // it may confirm the time that the first node stated
	confirmed := refusalIn(answer) == refusalIn(*r)
	first, refused := errors.AsType[*Refused](r.Err)
	switch {
	case !refused:
		return confirmed
	case answer.Err == nil:
		*r = answer
		return len(answer.Outcome.Refused) == 0
	case got.Outcome != nil && !first.Logged:
		*r = answer // it shows more than a refusal before the log
	}
	if kept, ok := errors.AsType[*Refused](r.Err); ok {
		kept.Unconfirmed = !confirmed
	}
	return confirmed
}

// refusalIn describes the refusals in a result, so that those of two nodes can be compared: the code of a
// refused command, or the refused readings of an accepted one with the number of the first accepted one.
func refusalIn(r Result) string {
	if refusal, ok := errors.AsType[*Refused](r.Err); ok {
		return refusal.Code
	}
	text := "accepted " + r.Outcome.Result["first"]
	for _, kind := range r.Outcome.Refused {
		text += fmt.Sprintf(", %s %s %v", kind.Code, kind.Reason, kind.Positions)
	}
	return text
}
