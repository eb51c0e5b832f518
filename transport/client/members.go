package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// chainTimeout limits a request for the policy chain that the caller has not asked for.
	chainTimeout = 5 * time.Second
	// chainPause is the time between two such requests that prove nothing new.
	chainPause = 5 * time.Second
)

// A Member is a node of the committee.
type Member struct {
	Name string
	URL  string // of its API
}

// Members returns the committee as far as the client has verified it. It makes no request. Without a genesis it knows none.
func (c *Client) Members() []Member {
	if c.committee == nil {
		return nil
	}
	_, members := c.committee.current()
	list := make([]Member, len(members))
	for i, m := range members {
		list[i] = Member{Name: m.name, URL: m.url}
	}
	return list
}

// HasLeft reports whether the client has verified that a node was a member, and is none any more. It makes no request.
func (c *Client) HasLeft(node string) bool { return c.committee != nil && c.committee.hasLeft(node) }

// A NoMemberError means that a client follows the committee, and reaches none of the members that it knows.
// They may be down, or all of them may have been replaced.
type NoMemberError struct {
	Err error
	// Via is set if an address in Config.Via has failed too. Err then has that reason.
	Via bool
}

func (e *NoMemberError) Error() string {
	if e.Via {
		return e.Err.Error()
	}
	return e.Err.Error() + "; if all these nodes were replaced, give the address of one current node as via"
}

func (e *NoMemberError) Unwrap() error { return e.Err }

// unanswered returns the reason why a request got no usable answer, as a [*NoMemberError] if it is one.
func (c *Client) unanswered(reason error) error {
	if !c.reachesNoMember() {
		return reason
	}
	var failed NodeErrors
	for _, e := range c.endpoints() {
		if failure := e.failure.Load(); failure != nil {
			failed = append(failed, failure)
		}
	}
	if listed, ok := reason.(NodeErrors); ok { //nolint:errorlint // only a bare list can be extended
		failed = listed
	}
	var via NodeErrors
	if last := c.viaFailed.Load(); last != nil {
		via = *last
	}
	return &NoMemberError{Err: slices.Concat(failed, via).or(reason), Via: len(via) > 0}
}

func (c *Client) reachesNoMember() bool {
	return c.follows() && !slices.ContainsFunc(c.endpoints(), func(e *endpoint) bool { return e.reached.Load() })
}

// follows reports whether the client takes its addresses from the policy chain. It does if it was given none. Several
// given addresses count until a new era has replaced their nodes. One always counts, because its caller means that node.
func (c *Client) follows() bool {
	if c.committee == nil || len(c.config.URLs) == 1 {
		return false
	}
	return len(c.config.URLs) == 0 || c.committee.known().era > uint64(len(c.config.Genesis.Eras()))
}

// endpoints returns the URLs that the client uses now. The caller must not change the list.
func (c *Client) endpoints() []*endpoint {
	c.listing.Lock()
	defer c.listing.Unlock()
	if !c.follows() {
		return c.listed
	}
	if known := c.committee.known(); c.listed == nil || known != c.listedFor {
		c.listedFor = known
		c.relist()
	}
	return c.listed
}

// relist makes the list of the members' endpoints. Those that stay keep their connections, and so does the one
// with which requests begin.
func (c *Client) relist() {
	_, members := c.committee.current()
	var list []*endpoint
	for _, m := range members {
		if i := slices.IndexFunc(c.listed, func(e *endpoint) bool { return e.address == m.address }); i >= 0 {
			list = append(list, c.listed[i])
		} else if e, err := newEndpoint(m.url, c.config, c.committee, c.Now); err == nil { // the rules allow only valid addresses
			list = append(list, e)
		}
	}
	preferred := int(c.last.Load())
	for i, e := range c.listed {
		if c.committee.at(e.address) == "" && !c.committee.wasMemberAt(e.address) {
			list = append(list, e) // such as a load balancer
		}
		switch place := slices.Index(list, e); {
		case place < 0:
			e.pool.CloseIdle()
		case i == preferred%len(c.listed):
			c.last.Store(int64(place))
		}
	}
	c.listed = list
}

// stillCurrent returns an earlier result of order, or a new one if the endpoints have changed since.
func (c *Client) stillCurrent(nodes []*endpoint) []*endpoint {
	if len(c.endpoints()) != len(nodes) || len(c.untried(nodes)) > 0 {
		return c.order()
	}
	return nodes
}

// untried returns the endpoints in use that are not in a list.
func (c *Client) untried(tried []*endpoint) []*endpoint {
	return slices.DeleteFunc(c.order(), func(e *endpoint) bool { return slices.Contains(tried, e) })
}

// keepUp learns the policy chain of a node whose response states a longer one than the client knows.
func (c *Client) keepUp(ctx context.Context, e *endpoint, header http.Header) {
	stated, err := strconv.Atoi(header.Get(api.HeaderPolicyChanges))
	e.statesChanges.Store(err == nil)
	if c.committee != nil && stated > c.committee.known().changes {
		c.learnFrom(ctx, e)
	}
}

// learnFrom requests the policy chain of a node that claims a change. A claim proves nothing, so a failure is no error.
// It only keeps the client from asking that node again for a while.
func (c *Client) learnFrom(ctx context.Context, e *endpoint) {
	if !e.chainRequests.begin() {
		return
	}
	before := c.committee.known()
	limited, cancel := transfer.WithTimeout(ctx, chainTimeout)
	defer cancel()
	if chain, err := fetchChain(limited, e.pool); err != nil || c.committee.learn(ctx, chain) != nil {
		return
	}
	if c.committee.known() != before {
		e.chainRequests.reset()
	}
}

// FindMembers looks for a change of the committee, unless the client has reached all members. It reads what other
// programs have remembered. Then it requests the policy chain at Config.Via, and wherever no response would tell of a
// change by itself. Requests call it when they find no node, so only a program that sends none needs to.
func (c *Client) FindMembers(ctx context.Context) {
	unreached := func(e *endpoint) bool { return !e.reached.Load() }
	if !c.follows() || !slices.ContainsFunc(c.endpoints(), unreached) {
		return
	}
	select {
	case c.searching <- struct{}{}: // other requests wait for the result
		defer func() { <-c.searching }()
	case <-ctx.Done():
		return
	}
	if !c.searches.begin() {
		return
	}
	before := c.committee.known()
	addresses := slices.Concat(c.config.Via, c.committee.recall())
	for _, e := range c.endpoints() {
		if e.reached.Load() && !e.statesChanges.Load() {
			addresses = append(addresses, e.base) // a node of an earlier release
		}
	}
	c.learnFromAny(ctx, addresses)
	if c.committee.known() != before {
		c.searches.reset()
	} else if ctx.Err() == nil && c.reachesNoMember() {
		c.config.OnNoMember(c.unanswered(ErrUnavailable))
	}
}

// errNothingNew is the reason for a valid chain that is of no help. A chain without changes is valid for every genesis.
var errNothingNew = errors.New("it proves no newer committee, so it may belong to another cluster or be out of date")

// learnFromAny requests the chain at all addresses, until one has proven a change. It keeps the reasons of the
// failures for the addresses in Config.Via.
func (c *Client) learnFromAny(ctx context.Context, addresses []string) {
	before := c.committee.known()
	search, cancel := context.WithCancel(ctx)
	defer cancel()
	limited, stop := transfer.WithTimeout(search, chainTimeout)
	defer stop()
	failures := make([]error, len(addresses))
	var calls sync.WaitGroup
	for i, address := range addresses {
		calls.Go(func() {
			chain, err := c.config.Connections.fetchChain(limited, address)
			if err == nil {
				err = c.committee.learn(search, chain) // it has a time limit of its own
			}
			if c.committee.known() != before {
				cancel()
			} else if err == nil {
				err = errNothingNew
			}
			failures[i] = err
		})
	}
	calls.Wait()
	if ctx.Err() != nil {
		return // calls that the caller has ended show nothing
	}
	var failed NodeErrors
	for i, address := range c.config.Via {
		if failures[i] != nil && c.committee.known() == before {
			failed = append(failed, &NodeError{address, failures[i]})
		}
	}
	c.viaFailed.Store(&failed)
}

// noteAttempt records whether an endpoint has responded. A request that the client gave up shows nothing.
func (e *endpoint) noteAttempt(ctx context.Context, err error) {
	givenUp := errors.Is(ctx.Err(), context.Canceled) || keysign.Failed(err)
	switch {
	case err == nil:
		e.reached.Store(true)
	case !givenUp:
		e.reached.Store(false)
		e.failure.Store(&NodeError{e.base, err})
	}
}

// A pacer lets something begin at most once in chainPause.
type pacer struct {
	mu        sync.Mutex
	notBefore time.Time
}

func (p *pacer) begin() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if now.Before(p.notBefore) {
		return false
	}
	p.notBefore = now.Add(chainPause)
	return true
}

func (p *pacer) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.notBefore = time.Time{}
}
