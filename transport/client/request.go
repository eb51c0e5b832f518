package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/internal/retryafter"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/nodeconn"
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
	timeout      time.Duration // in which nothing moves; 0 means Config.Timeout
	delay        time.Duration // for which the node may keep the request, beyond the timeout
	holds        bool          // the node may use the whole delay, because there may be nothing to report
	endless      bool          // a stream of events
	awaitsIndex  bool          // repeat it in spite of except, while a node is reading its journal
	follows      bool          // a stream that ends when the committee changes
	except       []string      // nodes whose answer does not count, as URLs or names
}

// Upper estimates of packed answers. A node that sends more counts as late, so it cannot keep a request from the others
// for hours at the least rate. An honest one that does costs only a second transfer.
const (
	shortAnswer = 32 << 10
	longAnswer  = 4 << 20
)

// shortReads are the routes with short answers that a client needs in order to send a command.
var shortReads = []string{
	string(api.GetStatus), string(api.GetLanes), string(api.GetOutcome.Of("")), string(api.GetFinalCheckpoint),
	string(api.GetAsset), string(api.GetReader), string(api.GetAdminRules),
}

// usualBytes returns the estimate for the answer, or 0 if there is none.
func (r request) usualBytes() int64 {
	switch {
	case strings.HasPrefix(r.path, "/tile/"):
		return 0
	case r.method == http.MethodPost && strings.HasPrefix(r.path, "/v1/commands"):
		return shortAnswer + int64(len(r.body))
	case slices.ContainsFunc(shortReads, func(route string) bool { return strings.HasPrefix(r.path, route) }):
		return shortAnswer
	}
	return longAnswer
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

// hopeless reports whether all attempts have failed for a reason that only people can end, such as a proxy's refusal.
func hopeless(all []attempt) bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(t attempt) bool { return !isLasting(t.err) })
}

// IsHopeless reports whether a request has failed at every node for a reason that only people can end, such as a proxy's refusal.
func IsHopeless(err error) bool {
	nodes, _ := errors.AsType[NodeErrors](err)
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n *NodeError) bool { return !isLasting(n) })
}

func isLasting(err error) bool {
	refusal, byProxy := errors.AsType[*proxy.Error](err)
	return byProxy && refusal.Lasting() || errors.Is(err, ErrTLSOpened)
}

// A call is a request to one node.
type call struct {
	client   *Client
	node     *endpoint
	request  request
	exchange *nodeconn.Exchange
	// awaitTurn, if set, delays the request once it could leave. onAnswer, if set, is called when a success begins to arrive.
	awaitTurn func(context.Context)
	onAnswer  func()
}

// newCall begins the time of a request. The caller must finish the call, or end its exchange.
func (c *Client) newCall(ctx context.Context, e *endpoint, r request) *call {
	limits := nodeconn.Limits{Patience: cmp.Or(r.timeout, c.config.Timeout), LateAfter: c.config.Patience}
	return &call{client: c, node: e, request: r, exchange: e.pool.Begin(ctx, limits)}
}

// requestFrom makes a request to one node.
func (c *Client) requestFrom(ctx context.Context, e *endpoint, r request) attempt {
	return c.newCall(ctx, e, r).finish()
}

// finish makes the request and reads the whole answer.
func (k *call) finish() attempt {
	defer k.exchange.End()
	ahead := k.client.clock.correction()
	t := k.roundTrip()
	if t.err != nil || t.answer.problem == nil {
		return t
	}
	adjusted, doubt := k.client.adjustClock(t.answer.by, t.answer.problem)
	switch {
	case t.answer.status != http.StatusUnauthorized:
	case adjusted || k.client.correctedSince(ahead):
		return k.roundTrip() // with a token for the corrected time
	case doubt != nil:
		return attempt{node: k.node, sent: true, err: doubt}
	}
	return t
}

// start sends the request with a token, and returns the response with the name of its node. The response of a node that has
// left does not count. The caller reads and closes its body.
func (k *call) start(answerBytes int64) (response *http.Response, by string, err error) {
	x, r := k.exchange, k.request
	header, err := k.header()
	if err != nil {
		return nil, "", err
	}
	response, err = x.Do(nodeconn.Request{
		Method: r.method, Path: r.path, Header: header, Body: r.body, AnswerBytes: answerBytes, UsualBytes: r.usualBytes(),
		Delay: r.delay, Quiet: r.holds, Endless: r.endless, Admit: k.node.admission(x, &by), Turn: k.awaitTurn,
		Frequent: strings.HasPrefix(r.path, string(api.GetFeed)),
	})
	k.node.noteAttempt(x.Context(), err)
	if err != nil {
		return nil, "", err
	}
	k.client.keepUp(x.Context(), k.node, response.Header)
	if err := k.node.checkMember(by); err != nil {
		return nil, "", errors.Join(err, response.Body.Close())
	}
	return response, by, nil
}

func (k *call) header() (http.Header, error) {
	header := http.Header{}
	if k.request.contentType != "" {
		header.Set("Content-Type", k.request.contentType)
	}
	if k.request.follows {
		header.Set(api.HeaderFollow, api.FollowCommittee)
	}
	return header, k.client.authorize(header)
}

func (k *call) roundTrip() attempt {
	response, by, err := k.start(maxBody) //nolint:bodyclose // readAll does
	if err != nil {
		return attempt{node: k.node, sent: k.exchange.Sent(), err: err}
	}
	if response.StatusCode == http.StatusOK && k.onAnswer != nil {
		k.onAnswer()
	}
	body, err := readAll(response)
	if err != nil {
		return attempt{node: k.node, sent: true, err: fmt.Errorf("reading the response: %w", err)}
	}
	a := answer{by: by, status: response.StatusCode, body: body}
	if response.StatusCode >= 400 {
		if a.problem, err = problemIn(response, body); err != nil {
			return attempt{node: k.node, sent: true, err: err}
		}
		a.retryAfter = retryafter.Pause(response.Header, longestRequested)
		if exact := waitOf(a.problem); exact > 0 {
			a.retryAfter = exact
		}
	}
	return attempt{node: k.node, answer: a, sent: true}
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
	all := c.endpoints()
	if i := slices.Index(all, e); i >= 0 && len(all) > 1 {
		c.last.Store(int64(i))
		c.config.Connections.prefer(e.base)
	}
}

// leaveNode makes later requests begin with the node after this one.
func (c *Client) leaveNode(e *endpoint) {
	if i := slices.Index(c.endpoints(), e); i >= 0 {
		c.last.Store(int64(i + 1))
	}
}

// pauseAfter is pause after a round of attempts. It returns false at once if another round is of no use.
func pauseAfter(ctx context.Context, round int, all []attempt) bool {
	return !hopeless(all) && pause(ctx, round, requestedPause(all))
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
