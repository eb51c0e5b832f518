//go:build system

package scripts

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"sync"
	"sync/atomic"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/loopback"
	"github.com/tallyvault/tallyvault/internal/slowlink"
)

// shortLog makes a node that joins need a snapshot, and the journal from before it.
const shortLog = "--snapshot-threshold 8 --snapshot-interval 2s --trailing-logs 8"

// links are the network of a fund: one link from all clients to all APIs, and one between each two nodes.
// The client's link has no delay until a test sets one.
type links struct {
	shell    func() rig.Shell
	client   *slowlink.Link
	peers    *slowlink.Mesh
	nodes    []*linkedNode
	programs map[string]string // by node; the others run the program under test

	ctx    context.Context
	relays sync.WaitGroup
}

// A linkedNode listens on other addresses than clients and members connect to.
type linkedNode struct {
	name        string
	listens     trial.NodeAddresses
	published   string // address of the API
	process     *rig.Process
	clientBytes atomic.Int64 // in both directions
}

// useLinks puts links between all parts of a fund that is not founded yet.
func (f *fund) useLinks(betweenNodes slowlink.Shape) {
	ctx, stop := context.WithCancel(context.Background())
	f.links = &links{shell: f.shell, client: new(slowlink.Link), peers: slowlink.NewMesh(betweenNodes), ctx: ctx}
	f.Cleanup(func() {
		stop()
		f.links.relays.Wait()
	})
}

// initNode creates a node whose API is published behind the client's link, and returns the published addresses.
func (l *links) initNode(name, flags string) trial.NodeAddresses {
	s := l.shell()
	free, err := trial.LoopbackAddresses(1)
	if err != nil {
		s.Fatal(err)
	}
	n := &linkedNode{name: name, listens: free[0]}
	l.nodes = append(l.nodes, n)
	listener := l.listen()
	l.relays.Go(func() { l.client.Relay(l.ctx, listener, n.dialAPI) })
	n.published = listener.Addr().String()
	published := trial.NodeAddresses{Peer: n.listens.Peer, API: n.published}
	s.Expect(0, fmt.Sprintf("node init --name %s --dir %[1]s --peer-address %s --api-address https://%s %s", name, published.Peer, published.API, flags))
	return published
}

// serve starts a node, which reaches each node that is created so far through the link of the two.
func (l *links) serve(name, flags string) *rig.Process {
	from := l.number(name)
	for to, other := range l.nodes {
		if to != from {
			listener := l.listen()
			l.relays.Go(func() { l.peers.Relay(l.ctx, from, to, listener, slowlink.To(other.listens.Peer)) })
			flags += fmt.Sprintf(" --peer %s=%s", other.name, listener.Addr())
		}
	}
	n := l.nodes[from]
	s := l.shell()
	s.Program = l.programs[name]
	n.process = s.Start(fmt.Sprintf("serve --dir %s --api-listen %s --ops-addr %s %s %s", name, n.listens.API, n.listens.Ops, shortLog, flags))
	return n.process
}

func (l *links) number(name string) int {
	for i, n := range l.nodes {
		if n.name == name {
			return i
		}
	}
	panic("no node is called " + name)
}

func (l *links) listen() net.Listener {
	listener, err := net.Listen("tcp", loopback.Private())
	if err != nil {
		l.shell().Fatal(err)
	}
	return listener
}

func (n *linkedNode) dialAPI(ctx context.Context) (net.Conn, error) {
	conn, err := slowlink.To(n.listens.API)(ctx)
	if err != nil {
		return nil, err
	}
	_ = conn.(*net.TCPConn).SetReadBuffer(64 << 10) // as slowlink does for a bare socket, so that the node feels the link
	return countedConn{conn, &n.clientBytes}, nil
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.bytes.Add(int64(n))
	return n, err
}

// nodeTraffic is what one node has exchanged with clients.
type nodeTraffic struct {
	requests map[string]int // by route
	bytes    int64
}

var requestsMetric = regexp.MustCompile(`^tallyvault_http_requests_total\{route="(.*)",status="(.*)"`)

// tryAgain is the status of a node that is not ready to answer, as when its index of claims is behind. A client repeats
// such a request, on a busy machine more often, so it is not counted.
const tryAgain = "503"

func (l *links) running() (nodes []*linkedNode) {
	for _, n := range l.nodes {
		if n.process != nil && n.process.Running() {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// awaitFinal waits until each running node has a checkpoint over all that any of them has applied.
func (l *links) awaitFinal() {
	t, applied := l.shell().TB, 0.0
	for _, n := range l.running() {
		metrics, err := readMetrics(n.listens.Ops)
		if err != nil {
			t.Fatal(err)
		}
		applied = max(applied, metrics["tallyvault_tree_size"])
	}
	for _, n := range l.running() {
		rig.Await(t, "a checkpoint at "+n.name, func() error {
			metrics, err := readMetrics(n.listens.Ops)
			if err != nil {
				return err
			}
			if size, lag := metrics["tallyvault_tree_size"], metrics["tallyvault_final_lag_leaves"]; size < applied || lag > 0 {
				return fmt.Errorf("it has %v of %v leaves, and %v are not final", size, applied, lag)
			}
			return nil
		})
	}
}

// traffic waits until the running nodes have no request under way, and returns their totals by name.
func (l *links) traffic() map[string]nodeTraffic {
	t, all := l.shell().TB, map[string]nodeTraffic{}
	for _, n := range l.running() {
		var metrics map[string]float64
		rig.Await(t, "the end of all requests at "+n.name, func() (err error) {
			metrics, err = readMetrics(n.listens.Ops)
			if open := metrics["tallyvault_http_requests_under_way"]; open > 0 {
				return fmt.Errorf("%v are under way", open)
			}
			return err
		})
		total := nodeTraffic{requests: map[string]int{}, bytes: n.clientBytes.Load()}
		for name, value := range metrics {
			if labels := requestsMetric.FindStringSubmatch(name); labels != nil && labels[2] != tryAgain {
				total.requests[labels[1]] += int(value)
			}
		}
		all[n.name] = total
	}
	return all
}

// since returns the traffic after an earlier total.
func (n nodeTraffic) since(before nodeTraffic) nodeTraffic {
	added := nodeTraffic{requests: map[string]int{}, bytes: n.bytes - before.bytes}
	for route, count := range n.requests {
		if count > before.requests[route] {
			added.requests[route] = count - before.requests[route]
		}
	}
	return added
}
