package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/internal/retryafter"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	maxBody      = 64 << 20
	longestWait  = 30 * time.Second // a node delays no answer for longer
	timeToAnswer = 10 * time.Second // after the delay that a request allows
	firstPause   = 50 * time.Millisecond
	longestPause = 2 * time.Second
	// longestRequested bounds the pauses that nodes can request, since a node may lie.
	longestRequested = time.Minute
)

// request is an HTTP request that any node may answer.
type request struct {
	method, path string // path with query
	body         []byte
	contentType  string
	timeout      time.Duration // 0 means Config.Timeout
	holds        bool          // the node may keep the request for the whole timeout, because there may be nothing to report
	awaitsIndex  bool          // repeat it in spite of except, while a node is reading its journal
	follows      bool          // a stream that ends when the committee changes
	except       []string      // nodes whose answer does not count, as URLs or names
}

// answer is the complete answer of one node.
type answer struct {
	by         string // name of the node; without a genesis its URL
	status     int
	body       []byte
	problem    *api.Problem // nil unless the node reported one
	retryAfter time.Duration
}

// attempt is the result of a request to one node.
type attempt struct {
	node   *endpoint
	answer answer
	sent   bool // the node may have received the request; a command's outcome is then unknown until it answers
	err    error
	// open means that another node may have received the same request, and that its answer
	// is unknown.
	open bool
}

// failure returns the error of the attempt, or the problem that the node reported, or nil.
func (t attempt) failure() error {
	if t.err == nil && t.answer.problem != nil {
		return t.answer.problem
	}
	return t.err
}

func (t attempt) succeeded() bool { return t.failure() == nil }

// signerFailure returns the reason why no token could be signed for the attempts, or nil.
func signerFailure(all []attempt) error {
	for _, t := range all {
		if keysign.Failed(t.err) {
			return t.err
		}
	}
	return nil
}

// requestedPause returns the longest pause that one of the nodes has requested.
func requestedPause(all []attempt) (wait time.Duration) {
	for _, t := range all {
		wait = max(wait, t.answer.retryAfter)
	}
	return wait
}

// tryNodes makes a request to one node after the other until usable accepts an answer. It
// begins with the node that answered last. If a node is silent for Config.Patience, for
// example because it is paused or cut off, tryNodes sends the request to the next node as
// well; the first usable answer cancels all others. A long poll for news gets its whole
// timeout first; one for a checkpoint does not, since the node may be behind. won is nil if no answer was usable.
//
// Two URLs can lead to the same node. So an answer is not usable if it comes from a node in except.
// If none is usable and the committee has changed, its new members get the request too.
func (c *Client) tryNodes(ctx context.Context, r request, usable func(attempt) bool) (won *attempt, all []attempt) {
	nodes := c.order()
	won, all = c.tryThese(ctx, nodes, r, usable, nil)
	if won != nil || signerFailure(all) != nil {
		return won, all
	}
	c.FindMembers(ctx)
	return c.tryThese(ctx, c.untried(nodes), r, usable, all)
}

// tryThese is tryNodes for a list of endpoints. It appends to the attempts that were made before.
func (c *Client) tryThese(ctx context.Context, nodes []*endpoint, r request, usable func(attempt) bool, all []attempt) (*attempt, []attempt) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(e *endpoint) bool { return e.isOneOf(r.except) })
	if len(nodes) == 0 {
		return nil, all
	}
	answers := make(chan attempt, len(nodes))
	next, pending := 0, 0
	begin := func() {
		node := nodes[next]
		next++
		pending++
		go func() {
			t := c.requestFrom(ctx, node, r)
			if t.err == nil && slices.Contains(r.except, t.answer.by) {
				t.err = fmt.Errorf("it leads to %s, which has answered before", t.answer.by)
			}
			answers <- t
		}()
	}
	begin()
	patience := c.config.Patience
	if r.holds {
		patience = max(patience, r.timeout)
	}
	impatience := time.NewTicker(patience)
	defer impatience.Stop()
	for pending > 0 {
		select {
		case t := <-answers:
			pending--
			t.open = pending > 0 || slices.ContainsFunc(all, func(before attempt) bool { return before.err != nil && before.sent })
			all = append(all, t)
			if t.err == nil && usable(t) {
				c.preferNode(t.node)
				return &all[len(all)-1], all
			}
			if next < len(nodes) {
				begin()
				impatience.Reset(patience)
			}
		case <-impatience.C:
			if next < len(nodes) {
				begin()
			}
		}
	}
	return nil, all
}

// requestFrom makes a request to one node.
func (c *Client) requestFrom(ctx context.Context, e *endpoint, r request) attempt {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(r.timeout, c.config.Timeout))
	defer cancel()
	t := c.roundTrip(ctx, e, r)
	if t.err != nil || t.answer.problem == nil {
		return t
	}
	adjusted, doubt := c.adjustClock(t.answer.by, t.answer.problem)
	switch {
	case t.answer.status != http.StatusUnauthorized:
	case adjusted:
		return c.roundTrip(ctx, e, r) // with a token for the corrected time
	case doubt != nil:
		return attempt{node: e, sent: true, err: doubt}
	}
	return t
}

// startAtMember is startPinned for a committee that may have changed. The response of a node that has left does not count.
func (c *Client) startAtMember(ctx context.Context, e *endpoint, r request) (*http.Response, bool, error) {
	response, sent, err := c.startPinned(ctx, e, r)
	e.noteAttempt(ctx, err)
	if err != nil {
		return nil, sent, err
	}
	c.keepUp(ctx, e, response.Header)
	if err := e.checkMember(e.nodeOf(response.TLS)); err != nil {
		return nil, sent, errors.Join(err, response.Body.Close())
	}
	return response, sent, nil
}

// startPinned is start for a node whose pins may be unknown or old.
func (c *Client) startPinned(ctx context.Context, e *endpoint, r request) (response *http.Response, sent bool, err error) {
	if err := e.ensurePins(ctx); err != nil {
		return nil, false, err
	}
	if response, sent, err = c.start(ctx, e, r); !errors.Is(err, errPin) {
		return response, sent, err
	}
	// The node has a new certificate: its node key must have signed the new pin.
	if err := e.fetchPins(ctx); err != nil {
		return nil, false, err
	}
	return c.start(ctx, e, r)
}

// start sends a request with a token, and reports whether the node may have received it. The caller reads and closes
// the body of the response.
func (c *Client) start(ctx context.Context, e *endpoint, r request) (*http.Response, bool, error) {
	var sent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }})
	request, err := http.NewRequestWithContext(ctx, r.method, e.base+r.path, bytes.NewReader(r.body))
	if err != nil {
		return nil, false, err
	}
	if r.contentType != "" {
		request.Header.Set("Content-Type", r.contentType)
	}
	if r.follows {
		request.Header.Set(api.HeaderFollow, api.FollowCommittee)
	}
	if err := c.authorize(request); err != nil {
		return nil, false, err
	}
	response, err := e.client.Do(request)
	return response, sent.Load(), err
}

func (c *Client) roundTrip(ctx context.Context, e *endpoint, r request) attempt {
	response, sent, err := c.startAtMember(ctx, e, r)
	if err != nil {
		return attempt{node: e, sent: sent, err: err}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBody+1))
	if err == nil && len(body) > maxBody {
		err = fmt.Errorf("it is longer than %d bytes", maxBody)
	}
	if err != nil {
		return attempt{node: e, sent: true, err: fmt.Errorf("reading the answer: %w", err)}
	}
	a := answer{by: e.nodeOf(response.TLS), status: response.StatusCode, body: body}
	if response.StatusCode >= 400 {
		if a.problem, err = problemIn(response, body); err != nil {
			return attempt{node: e, sent: true, err: err}
		}
		a.retryAfter = retryafter.Pause(response.Header, longestRequested)
		if exact := waitOf(a.problem); exact > 0 {
			a.retryAfter = exact
		}
	}
	return attempt{node: e, answer: a, sent: true}
}

// waitOf returns the time to wait in a problem document, which is more exact than the header.
func waitOf(p *api.Problem) time.Duration {
	s, err := strconv.ParseFloat(p.Fields["retry_after_s"], 64)
	if err != nil || !(s > 0) {
		return 0
	}
	return time.Duration(min(s, longestRequested.Seconds()) * float64(time.Second))
}

// overLimit reports whether the leader has turned a command away because its signer or its
// meter has sent too many. Every other node would forward the command to the same leader.
func overLimit(p *api.Problem) bool {
	return p != nil && p.Code == codeRateLimited && p.Fields["method"] != ""
}

func problemIn(response *http.Response, body []byte) (*api.Problem, error) {
	var p api.Problem
	if err := json.Unmarshal(body, &p); err != nil || p.Code == "" {
		return nil, fmt.Errorf("answered %s without a problem document", response.Status)
	}
	p.Status = response.StatusCode
	return &p, nil
}

// order lists the endpoints, beginning with the one that answered last.
func (c *Client) order() []*endpoint {
	all := c.endpoints()
	first := int(c.last.Load()) % len(all)
	return slices.Concat(all[first:], all[:first])
}

// BeginAnywhere makes the next request begin with a random node instead of the first one. Agents and
// gateways call it when they start: otherwise all that have the same list of URLs would load one node.
func (c *Client) BeginAnywhere() { c.last.Store(rand.Int64N(int64(len(c.endpoints())))) }

// preferNode makes later requests begin with a node that has answered.
func (c *Client) preferNode(e *endpoint) {
	if i := slices.Index(c.endpoints(), e); i >= 0 {
		c.last.Store(int64(i))
	}
}

// leaveNode makes later requests begin with the node after this one.
func (c *Client) leaveNode(e *endpoint) {
	if i := slices.Index(c.endpoints(), e); i >= 0 {
		c.last.Store(int64(i + 1))
	}
}

// pause waits before the next round over all nodes: longer in each round, and at least for
// retryAfter, the time that a node requested. It returns false if ctx ended first.
func pause(ctx context.Context, round int, retryAfter time.Duration) bool {
	wait := max(min(firstPause<<min(round, 10), longestPause), min(retryAfter, longestRequested))
	select {
	case <-ctx.Done():
		return false
	case <-time.After(wait):
		return true
	}
}
