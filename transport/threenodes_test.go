//go:build system

package transport_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cloudflare/circl/dh/x25519"
	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/loopback"
	"github.com/tallyvault/tallyvault/internal/testrun/memnet"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// patience limits every wait of a test; Until adds termAheadFor.
const patience = 60 * time.Second

// raftTimeout is long, so that a busy machine causes no election.
const raftTimeout = 3 * time.Second

// termAheadFor is the least time for which a leader ignores a node that a close election has left a term ahead (raftguard's settledAfter).
const termAheadFor = 20 * raftTimeout

// running has a place for each committee, and working for each test that uses its committee. The other
// committees only wait for their first election or for their nodes to stop.
var running, working = make(chan struct{}, maxRunning), make(chan struct{}, maxWorking)

// takePlace waits for a place and keeps it until the test ends.
func (c *threeNodes) takePlace(places chan struct{}) {
	if !c.longest && c.memory == nil {
		places <- struct{}{}
		c.t.Cleanup(func() { <-places })
	}
}

// The market and the meters that World registers.
const (
	energy = "energy"
	meterA = "meter-a" // of provider sunny, paid by city
	meterB = "meter-b" // of provider windy, paid by city
)

// threeNodes is a running cluster of three nodes with their API servers in this process,
// and the keys of all participants. It uses real sockets on loopback, real TLS and real
// data directories.
type threeNodes struct {
	Genesis *genesis.Signed
	Nodes   [3]*oneNode

	t      testing.TB
	people map[string]ed25519.PrivateKey
	change func(*transport.Config)
	rates  ratelimit.Table
	clock  func() time.Time // of the nodes; nil for the real one

	clientClock func() time.Time // nil for the real one
	memory      *memnet.Network  // nil for real sockets
	joined      []genesis.Node   // after the genesis
	longest     bool             // the test waits for no place, because it decides when the package ends

	mu      sync.Mutex
	clients map[string]*client.Client // by key owner and nodes

	infoMu sync.Mutex
	info   []string // the lines that the nodes have logged at that level
}

// oneNode is a node with its API server.
type oneNode struct {
	URL      string
	Name     string
	Registry *prometheus.Registry
	Cluster  *cluster.Node

	dir                  string
	nodeKey, cosignerKey ed25519.PrivateKey
	sealing              [32]byte
	join                 *cluster.Join // for a node that joins later
	stop                 func()
}

// keyOf derives a key from a name, so that every run has the same keys.
func keyOf(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte("threenodes " + name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func publicOf(k ed25519.PrivateKey) [32]byte { return [32]byte(k.Public().(ed25519.PublicKey)) }

// start runs three nodes until the test ends. change may modify the configuration of each
// server.
func start(t testing.TB, change func(*transport.Config)) *threeNodes {
	t.Helper()
	return startWith(t, change, nil)
}

// startWith also lets shape modify the genesis before it is signed, and sets rate limits.
// Tests with clusters run beside each other, because they spend most of their time waiting.
func startWith(t testing.TB, change func(*transport.Config), shape func(*genesis.Genesis), rates ...ratelimit.Rule) *threeNodes {
	t.Helper()
	c := &threeNodes{rates: rates, change: change}
	c.found(t, shape)
	return c
}

// found founds the committee and starts its nodes.
func (c *threeNodes) found(t testing.TB, shape func(*genesis.Genesis)) {
	t.Helper()
	if test, ok := t.(*testing.T); ok && c.memory == nil {
		test.Parallel()
	}
	c.t, c.people, c.clients = t, map[string]ed25519.PrivateKey{}, map[string]*client.Client{}
	c.takePlace(running)
	dir := t.TempDir()
	var peers, apis [3]net.Listener
	g, err := genesis.Preset(genesis.ProfileDemo)
	if err != nil {
		t.Fatal(err)
	}
	g.Name, g.CreatedAt, g.AdminThreshold = "three nodes", c.now().UnixMilli(), 2
	g.Markets = g.Markets[:1]         // energy
	g.Markets[0].ExpiryBlocks = 3_600 // no reading expires because the machine is busy
	for i := range c.Nodes {
		peers[i], apis[i] = c.newListener(), c.newListener()
		n := &oneNode{Name: fmt.Sprintf("node-%c", 'a'+i)}
		n.URL = "https://" + apis[i].Addr().String()
		n.nodeKey, n.cosignerKey, n.dir = keyOf(n.Name), keyOf(n.Name+" cosigner"), filepath.Join(dir, n.Name)
		var sealing x25519.Key
		n.sealing = sha256.Sum256([]byte("sealing " + n.Name))
		secret := x25519.Key(n.sealing)
		x25519.KeyGen(&sealing, &secret)
		c.Nodes[i] = n
		g.Nodes = append(g.Nodes, genesis.Node{
			Name: n.Name, NodeKey: publicOf(n.nodeKey), CosignerKey: publicOf(n.cosignerKey), SealingKey: sealing,
			RecoveryKey: publicOf(keyOf(n.Name + " recovery")),
			PeerAddress: peers[i].Addr().String(), APIAddress: n.URL,
		})
	}
	c.addPeople(&g)
	if shape != nil {
		shape(&g)
	}
	if c.Genesis, err = genesis.Assemble(rand.Reader, g); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		if err := c.Genesis.Sign(n.nodeKey); err != nil {
			t.Fatal(err)
		}
	}
	for i := range c.Nodes {
		c.run(i, peers[i], apis[i])
	}
	c.awaitReady()
	c.takePlace(working)
}

// now returns the time of the nodes' clocks.
func (c *threeNodes) now() time.Time {
	if c.clock == nil {
		return time.Now()
	}
	return c.clock()
}

// newListener listens on a new address of the committee's network.
func (c *threeNodes) newListener() net.Listener {
	if c.memory != nil {
		return c.memory.Listen()
	}
	return listen(c.t)
}

func listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", loopback.Private())
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// another is an additional API server of the first node.
type another struct {
	server   *transport.Server
	url      string // base URL
	registry *prometheus.Registry
	shut     func()
}

// another starts an additional server with the given configuration; before may change it
// further.
func (c *threeNodes) another(t *testing.T, config transport.Config, before func(*transport.Server)) *another {
	t.Helper()
	a := &another{registry: prometheus.NewRegistry()}
	config.Node, config.Genesis, config.NodeKey = c.Nodes[0].Cluster, c.Genesis, c.NodeKey(0)
	config.Dir, config.Registry = t.TempDir(), a.registry
	srv, err := transport.New(config)
	if err != nil {
		t.Fatal(err)
	}
	a.server = srv
	if before != nil {
		before(srv)
	}
	listener := &narrow{Listener: c.newListener()}
	a.url = "https://" + listener.Addr().String()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- srv.Run(ctx, listener) }()
	a.shut = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		listener.hangUp() // otherwise the server waits a second for its idle clients
		a.shut()
	})
	return a
}

// narrow is a listener whose connections buffer little unread data.
type narrow struct {
	net.Listener

	mu   sync.Mutex
	open []net.Conn
}

func (n *narrow) Accept() (net.Conn, error) {
	conn, err := n.Listener.Accept()
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open = append(n.open, conn)
	if socket, ok := conn.(*net.TCPConn); ok {
		return conn, socket.SetWriteBuffer(16 << 10)
	}
	return conn, nil
}

// hangUp closes all connections that were accepted so far.
func (n *narrow) hangUp() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, conn := range n.open {
		_ = conn.Close()
	}
}

func (c *threeNodes) addPeople(g *genesis.Genesis) {
	for _, p := range []struct{ name, role string }{
		{"alice", genesis.RoleAdmin},
		{"bob", genesis.RoleAdmin},
		{"carol", genesis.RoleAdmin},
		{"oracle-a", genesis.RoleOracle},
		{"oracle-b", genesis.RoleOracle},
		{"oracle-c", genesis.RoleOracle},
		{"sunny", genesis.RoleProvider},
		{"windy", genesis.RoleProvider},
		{"city", genesis.RolePayer},
		{"ada", genesis.RoleAuditor},
	} {
		key := keyOf(p.name)
		c.people[p.name] = key
		possession := genesis.Possession{Principal: p.name, Role: p.role, Key: publicOf(key)}
		g.Principals = append(g.Principals, genesis.Principal{
			Principal: p.name, Role: p.role, PublicKey: publicOf(key), Proof: possession.Prove(key),
		})
		if p.role == genesis.RoleOracle {
			g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: energy, Oracle: p.name, Weight: 10})
		}
	}
}

// run starts one node and its API server.
func (c *threeNodes) run(i int, peer, door net.Listener) {
	c.t.Helper()
	n := c.Nodes[i]
	n.Registry = prometheus.NewRegistry()
	logger := slog.New(slog.NewTextHandler(testLog{c}, nil)).With("node", n.Name)
	node, err := cluster.New(cluster.Config{
		Limits: c.rates, Dir: n.dir, Genesis: c.Genesis, NodeKey: n.nodeKey, CosignerKey: n.cosignerKey, SealingKey: n.sealing,
		Join: n.join, PeerListener: peer, Logger: logger, Registry: n.Registry, RaftTimeout: raftTimeout, Clock: c.clock,
	})
	if err != nil {
		c.t.Fatal(err)
	}
	n.Cluster = node
	config := transport.Config{
		Node: node, Genesis: c.Genesis, NodeKey: n.nodeKey, Dir: n.dir, Logger: logger, Registry: n.Registry, Version: "test",
		RateLimits: c.rates,
	}
	if c.change != nil {
		c.change(&config)
	}
	srv, err := transport.New(config)
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 2)
	go func() { ended <- node.Run(ctx) }()
	go func() { ended <- srv.Run(ctx, door) }()
	stopped := false
	n.stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		for range 2 {
			if err := <-ended; err != nil {
				c.t.Errorf("node %s ended: %v", n.Name, err)
			}
		}
	}
	c.t.Cleanup(n.stop)
}

// Stop stops a node.
func (c *threeNodes) Stop(i int) { c.Nodes[i].stop() }

// Restart starts a stopped node again with the same data and addresses.
func (c *threeNodes) Restart(i int) {
	c.t.Helper()
	self := c.Genesis.Nodes[i]
	c.run(i, c.listenAgain(self.PeerAddress), c.listenAgain(strings.TrimPrefix(self.APIAddress, "https://")))
}

func (c *threeNodes) listenAgain(address string) net.Listener {
	c.t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		c.t.Fatal(err)
	}
	return l
}

// Leader returns the index of the current leader.
func (c *threeNodes) Leader() int {
	c.t.Helper()
	leader := -1
	c.Until("a leader", func() bool {
		for i, n := range c.Nodes {
			if n.Cluster.Status().Role == cluster.RoleLeader {
				leader = i
			}
		}
		return leader >= 0
	})
	return leader
}

func (c *threeNodes) awaitReady() {
	c.t.Helper()
	for _, n := range c.Nodes {
		c.Until(n.Name+" being ready", func() bool { return n.Cluster.Ready() == nil })
	}
}

// Until waits until a condition holds, which may need a node that is a term ahead.
func (c *threeNodes) Until(what string, done func() bool) {
	c.t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	const limit = termAheadFor + patience
	end := time.After(limit)
	for !done() {
		select {
		case <-tick.C:
		case <-end:
			c.t.Fatalf("waited %s for %s", limit, what)
		}
	}
}

// Context ends after the patience or with the test.
func (c *threeNodes) Context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	c.t.Cleanup(cancel)
	return ctx
}

// Client returns a client of some nodes, or of all if none is named, with the key of the
// given principal.
func (c *threeNodes) Client(who string, nodes ...int) *client.Client {
	c.t.Helper()
	if len(nodes) == 0 {
		nodes = []int{0, 1, 2}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	name := fmt.Sprint(who, nodes)
	if known, ok := c.clients[name]; ok {
		return known
	}
	config := client.Config{Genesis: c.Genesis, Key: c.people[who], Clock: c.clientClock}
	for _, i := range nodes {
		config.URLs = append(config.URLs, c.Nodes[i].URL)
	}
	cl, err := client.Dial(config)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(cl.Close)
	c.clients[name] = cl
	return cl
}

// NodeKey returns a node's private key.
func (c *threeNodes) NodeKey(i int) ed25519.PrivateKey { return c.Nodes[i].nodeKey }

// Key returns a principal's private key.
func (c *threeNodes) Key(who string) ed25519.PrivateKey { return c.people[who] }

// Signer returns a signer with a principal's key.
func (c *threeNodes) Signer(who string) command.Signer {
	return command.Signer{Key: c.people[who], Cluster: c.Genesis.Cluster}
}

// Threshold submits a command signed by the admins.
func (c *threeNodes) Threshold(cmd any) api.Outcome {
	c.t.Helper()
	var salt [16]byte
	if _, err := rand.Read(salt[:]); err != nil {
		c.t.Fatal(err)
	}
	e, err := c.Signer("alice").BuildThreshold(cmd, salt, c.now(), time.Hour)
	if err != nil {
		c.t.Fatal(err)
	}
	if e, err = c.Signer("bob").AddSignature(e); err != nil {
		c.t.Fatal(err)
	}
	o, err := c.Client("").Submit(c.Context(), e)
	if err != nil {
		c.t.Fatalf("%T: %v", cmd, err)
	}
	return o
}

// World registers two meters and deposits money for their payer.
func (c *threeNodes) World() {
	c.t.Helper()
	c.Threshold(&fsm.RegisterMeters{Market: energy, Meters: []fsm.MeterRow{
		{Meter: meterA, Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1},
		{Meter: meterB, Provider: "windy", Payer: "city", Capacity: 1_000_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1},
	}})
	c.Threshold(&fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1_000_000_000}, Reference: "bank 1"})
}

// Reading returns a reading of meterA, signed by its provider.
func (c *threeNodes) Reading(nonce, register uint64, measuredAt time.Time) envelope.Envelope {
	c.t.Helper()
	e, err := c.Signer("sunny").Build(&fsm.SubmitReading{
		Market: energy, Meter: meterA, Register: register, MeasuredAt: measuredAt.UnixMilli(),
		Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	}, "m/"+meterA, nonce, time.Now(), time.Hour)
	if err != nil {
		c.t.Fatal(err)
	}
	return e
}

// testLog writes a node's warnings and errors to the log of the test, and keeps its other lines for [threeNodes.Logged].
type testLog struct{ c *threeNodes }

func (l testLog) Write(line []byte) (int, error) {
	text := strings.TrimSuffix(string(line), "\n")
	if _, rest, _ := strings.Cut(text, " "); !strings.HasPrefix(rest, "level=INFO ") {
		l.c.t.Log(text)
		return len(line), nil
	}
	l.c.infoMu.Lock()
	defer l.c.infoMu.Unlock()
	l.c.info = append(l.c.info, text)
	return len(line), nil
}

// Logged reports whether any node has logged a line of information with this end.
func (c *threeNodes) Logged(end string) bool {
	c.infoMu.Lock()
	defer c.infoMu.Unlock()
	return slices.ContainsFunc(c.info, func(line string) bool { return strings.HasSuffix(line, end) })
}
