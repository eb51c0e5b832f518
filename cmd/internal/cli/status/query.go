package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// nodeStatus is the answer of one node.
type nodeStatus struct {
	URL         string          `json:"url"`
	Node        string          `json:"node,omitempty"`
	Status      *api.Status     `json:"status,omitempty"`
	Conditions  []api.Condition `json:"conditions,omitempty"`   // as this node sees them
	ClockMs     *int64          `json:"clock_ms,omitempty"`     // clock of the node minus that of this machine
	ClockOffMs  int64           `json:"clock_off_ms,omitempty"` // maximum error of ClockMs
	Digest      string          `json:"digest,omitempty"`
	DigestIndex api.Uint64      `json:"digest_index,omitempty"`
	Error       string          `json:"error,omitempty"`
	Unknown     []gap           `json:"unknown,omitempty"` // reads that have failed, although the node has answered others

	node      *client.Client
	members   []api.Node       // the committee according to this node
	responded bool             // to the last query
	failure   error            // why it has not responded
	inbox     client.InboxList // commands that wait for signatures; empty without a key that reads them
	refused   *client.Refused  // the node answered, but refused the key

	listedAt  time.Time // when members was read; zero if that has to be repeated
	listedFor string    // the outline of the committee in the status of that time
	noInbox   bool      // since then, the node has refused its inbox to the key

	unproven string // the name that the server states, if no policy chain proves a member with it
	oldSeats bool   // the server is of a new era that leaves out a known change of the committee
	joining  bool   // a node joins at this address
}

// complete reports whether the node has answered all reads of the last query.
func (n *nodeStatus) complete() bool { return n.Status != nil && len(n.Unknown) == 0 }

// listLife is the time for which repeated polls keep the list of members. It is the longest answer, and seldom changes.
const listLife = time.Minute

// needsList reports whether the next query must read the list of members.
func (n *nodeStatus) needsList() bool {
	joins := slices.ContainsFunc(n.members, func(m api.Node) bool { return m.Standing == fsm.Joining })
	return joins || !n.complete() || time.Since(n.listedAt) >= listLife
}

// outline returns what a status shows of the list of members.
func outline(s api.Status) string {
	peers := words.Each(s.Peers, func(p api.Peer) string { return p.Node })
	slices.Sort(peers)
	return fmt.Sprint(s.Era, s.Nodes, s.CosignersNeeded, peers)
}

// A reply is the result of one read from a node.
type reply[T any] struct {
	value T
	by    string // the node that has answered or refused; empty if none has
	err   error
}

func get[T any](ctx context.Context, node *client.Client, route api.Route[T]) (r reply[T]) {
	r.by, r.err = node.GetFrom(ctx, string(route), nil, &r.value)
	return r
}

// replies are the results of one query.
type replies struct {
	members        reply[api.Nodes]
	status         reply[api.Status]
	conditions     reply[api.Conditions]
	inbox          reply[client.InboxList]
	sent, received time.Time // of the status
}

// query reads everything from one node.
func (n *nodeStatus) query(ctx context.Context, withInbox bool) {
	r := n.readAll(ctx, withInbox)
	*n = nodeStatus{URL: n.URL, Node: n.Node, node: n.node, members: n.members, listedAt: n.listedAt, listedFor: n.listedFor, noInbox: n.noInbox}
	n.identify(r)
	switch {
	case n.unproven != "":
		n.Error = unprovenError(n.unproven)
	case !n.responded:
		n.failure = cmp.Or(r.members.err, r.status.err)
		n.Error = reasonOf(ctx, n.failure)
	case errors.As(r.status.err, &n.refused):
		n.Error = words.Reason(r.status.err)
	default:
		n.take(ctx, r)
	}
}

// readAll makes the reads of a query side by side.
func (n *nodeStatus) readAll(ctx context.Context, withInbox bool) (r replies) {
	var running sync.WaitGroup
	withList := n.needsList()
	if withList {
		n.noInbox = false
		running.Go(func() { r.members = get(ctx, n.node, api.GetNodes) })
	}
	if withInbox && !n.noInbox {
		running.Go(func() { r.inbox.value, r.inbox.err = n.node.ListInbox(ctx) })
	}
	running.Go(func() { r.conditions = get(ctx, n.node, api.GetConditions) })
	timed, sent := timeRequest(ctx)
	r.status = get(timed, n.node, api.GetStatus)
	r.sent = *sent.Load()
	r.received = time.Now()
	running.Wait()
	if !withList && r.status.err == nil && outline(r.status.value) != n.listedFor {
		r.members = get(ctx, n.node, api.GetNodes)
	}
	return r
}

// timeRequest returns a context that records when a request with a token leaves. So the handshake and the requests for pins
// do not add to the error of a node's clock.
func timeRequest(ctx context.Context) (context.Context, *atomic.Pointer[time.Time]) {
	var sent atomic.Pointer[time.Time]
	sent.Store(new(time.Now()))
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaderField: func(name string, _ []string) {
		if strings.EqualFold(name, "Authorization") {
			sent.Store(new(time.Now()))
		}
	}}), &sent
}

// identify records who has answered, and its list of members.
func (n *nodeStatus) identify(r replies) {
	proven := cmp.Or(r.members.by, r.status.by, r.conditions.by)
	n.responded = proven != ""
	failure := errors.Join(r.members.err, r.status.err)
	n.oldSeats = errors.Is(failure, client.ErrOldSeats)
	if unknown, ok := errors.AsType[*api.UnknownNodeError](failure); ok && !n.oldSeats {
		n.unproven = unknown.Node
		return
	}
	if r.members.by != "" && r.members.err == nil {
		n.members = r.members.value.Nodes
		n.listedAt = time.Now()
		n.listedFor = outline(r.status.value)
	}
	if i := slices.IndexFunc(r.members.value.Nodes, func(m api.Node) bool { return m.This }); i >= 0 {
		n.Node = r.members.value.Nodes[i].Node
	}
	if n.responded && !strings.Contains(proven, "://") { // with a genesis it is a name, which the node has proven by its key
		n.Node = proven
	}
}

// take keeps the answers of a node that has responded. Without its status and its list of members, nothing else counts.
func (n *nodeStatus) take(ctx context.Context, r replies) {
	if n.noInbox = n.noInbox || shell.IsNotForKey(r.inbox.err); n.noInbox {
		r.inbox.err = nil
	}
	n.lack(ctx, readMembers, r.members.err)
	n.lack(ctx, readStatus, r.status.err)
	n.lack(ctx, readConditions, r.conditions.err)
	n.lack(ctx, readInbox, r.inbox.err)
	if r.members.err != nil || r.status.err != nil {
		return
	}
	s := r.status.value
	s.Node = cmp.Or(n.Node, s.Node)
	n.Status = &s
	n.Conditions = reported(r.conditions.value.Conditions)
	n.inbox = r.inbox.value
	if s.Clock != 0 { // nodes of older versions do not report it
		half := r.received.Sub(r.sent) / 2
		n.ClockMs = new(s.Clock - r.sent.Add(half).UnixMilli())
		n.ClockOffMs = half.Milliseconds() + 1
	}
}
