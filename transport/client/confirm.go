package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/tallyvault/tallyvault/fsm/envelope"
)

// errOneNode means that only one node has stated which readings of a command were refused.
var errOneNode = errors.New("only one node has stated which of the readings were refused")

// confirmRefusals sends commands to other nodes if the first node has refused them, or some of their
// readings, because it may lie or lag behind. A caller that believed it would sign a second command,
// although the first one may take effect. The other nodes return the logged outcome, if there is one.
//
// A refusal counts when two nodes give the same code; until then it is marked as Unconfirmed. Refused
// readings count when two nodes name the same ones; until then the error is ErrUnknown with errOneNode.
// A caller that names one URL only trusts that node.
func (c *Client) confirmRefusals(ctx context.Context, by attempt, lines [][]byte, ids []envelope.Identity, results []Result) {
	defer doubtUnknownCodes(results)
	if len(c.endpoints()) == 1 {
		return
	}
	var open []int
	for i, result := range results {
		r, refused := errors.AsType[*Refused](result.Err)
		switch {
		case refused && !errors.Is(result.Err, ErrUnknown):
			r.Unconfirmed = true
			open = append(open, i)
		case result.Err == nil && len(result.Outcome.Refused) > 0:
			open = append(open, i)
		}
	}
	asked := []string{by.node.base, by.answer.by}
	for len(open) > 0 {
		nodes, left := c.confirmElsewhere(ctx, asked, open, lines, ids, results)
		if len(nodes) == 0 {
			break
		}
		asked, open = append(asked, nodes...), left
	}
	for _, i := range open {
		if results[i].Err == nil {
			results[i] = Result{Err: fmt.Errorf("%w: %w", ErrUnknown, errOneNode)}
		}
	}
}

// confirmElsewhere sends the open commands to one more node. It returns the nodes that it tried, none if
// no one has answered, and the commands for which a further node must decide.
func (c *Client) confirmElsewhere(ctx context.Context, asked []string, open []int, lines [][]byte, ids []envelope.Identity, results []Result) (tried []string, left []int) {
	var body bytes.Buffer
	for _, i := range open {
		body.Write(lines[i])
		body.WriteByte('\n')
	}
	r := batchRequest(body.Bytes())
	r.except = asked
	won, all := c.tryNodes(ctx, r, func(t attempt) bool { return t.answer.problem == nil })
	if won == nil {
		return nil, open
	}
	for _, t := range all {
		tried = append(tried, t.node.base, t.answer.by)
	}
	answers := won.answer.body
	for n, i := range open {
		line, rest, _ := bytes.Cut(answers, []byte("\n"))
		answers = rest
		if !c.confirmRefusal(won.answer.by, line, n+1, ids[i], &results[i]) {
			left = append(left, i)
		}
	}
	return tried, left
}

// confirmRefusal compares the result of a command with the answer of another node. It returns false
// if a further node must decide.
func (c *Client) confirmRefusal(node string, line []byte, number int, id envelope.Identity, r *Result) bool {
	got, err := decodeLine(line, number, id)
	if err != nil {
		return false
	}
	var answer Result
	if got.Outcome != nil {
		answer = c.resultOf(node, *got.Outcome)
	} else {
		_, _ = c.adjustClock(node, got.Problem) // it may confirm the time that the first node stated
		answer.Err = refused(got.Problem)
	}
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

func batchRequest(body []byte) request {
	return request{method: http.MethodPost, path: "/v1/commands:batch", body: body, contentType: "application/x-ndjson"}
}
