package cluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

// simStart is the time at which every bubble begins.
var simStart = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// A simCommittee is a genesis with all private keys, the same in every run.
type simCommittee struct {
	genesis *genesis.Signed
	keys    []nodeKeys
	first   int // number of nodes in earlier eras
	people  map[string]ed25519.PrivateKey
}

// simKey derives a key from a name, so that creating a committee uses no randomness.
func simKey(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

// simNodeKeys returns the keys of a node. Nodes are numbered through all eras.
func simNodeKeys(number int) nodeKeys {
	name := fmt.Sprintf("node-%c", 'a'+number)
	return nodeKeys{node: simKey(name), cosigner: simKey(name + " cosigner"), sealing: sha256.Sum256([]byte(name))}
}

func newSimCommittee(t testing.TB, nodes int, change ...func(*genesis.Genesis)) *simCommittee {
	g, err := genesis.Preset(genesis.ProfileCustom)
	if err != nil {
		t.Fatal(err)
	}
	g.Name, g.CreatedAt, g.AdminThreshold = "simulation", simStart.UnixMilli(), 2
	g.Markets = g.Markets[:1] // energy
	g.EpochBlocks = 600       // snapshots are proven by digests in the receipts of epochs
	g.Faulty = genesis.DefaultFaulty(nodes)
	g.Markets[0].ExpiryBlocks, g.Markets[0].DisputeWindowBlocks, g.Markets[0].QuorumThresholdPpm = simExpiry, simWindow, 600_000
	// Three nodes settle in batches, five settle each reading.
	if g.Markets[0].BatchIntervalBlocks = simWindow; nodes != 3 {
		g.Markets[0].Mode, g.Markets[0].BatchIntervalBlocks = oracle.ModeRealTime, 0
	}
	for _, f := range change {
		f(&g)
	}
	c := &simCommittee{}
	for i := range nodes {
		k := simNodeKeys(i)
		c.keys = append(c.keys, k)
		g.Nodes = append(g.Nodes, k.statement(i, simAddr(i)))
	}
	c.people = admitPeople(&g, simKey)
	c.genesis = signedByAll(t, rand.NewChaCha8([32]byte{}), g, c.keys)
	return c
}

// A simPace is the configuration of a simulated cluster.
type simPace struct {
	name        string
	raft, idle  time.Duration
	each, fault time.Duration // time between two readings of a meter, and between faults
	whole       time.Duration // lifetime of one cluster
	rare        int           // one of so many rounds of faults has a recovery
	rounds      int           // least number of rounds
	// Snapshot threshold, interval and trailing logs.
	threshold, trailing uint64
	interval            time.Duration
}

// A simWorld is a cluster in a bubble: nodes, clocks, disks, and the network between
// them.
type simWorld struct {
	*simCommittee
	t          testing.TB
	dir        string
	pace       simPace
	net        *simNet
	rand       *rand.Rand // of the schedule; only the bubble's first goroutine uses it
	nodes      []*simNode
	hostile    []string     // members that were hostile for a while
	attacking  string       // the one that is hostile now
	excepted   time.Time    // since when leaders may have believed a single member about its term; zero if none has
	usurped    atomic.Int64 // elections that they have won
	invariants *simInvariants
	story      simStory
	receipts   [][]byte // final ones that clients got in earlier eras

	era           string
	provider      fsm.KeyID
	longestOutage time.Duration // until writes resumed, in units of Raft's timeout
	summary       string
}

// A simNode is a machine: the parts that remain when its process ends.
type simNode struct {
	clock simClock
	old   bool // its release knows only rules 1

	mu      sync.Mutex
	running *member // nil while the process is down
}

func newSimWorld(t testing.TB, c *simCommittee, dir string, pace simPace, seed uint64) *simWorld {
	w := &simWorld{t: t, dir: dir, pace: pace, rand: rand.New(rand.NewPCG(seed, seed))}
	w.seat(c)
	w.invariants, w.provider = newSimInvariants(w), w.keyID("sunny")
	return w
}

// seat gives a committee new machines and a new network. No node and no client may run.
func (w *simWorld) seat(c *simCommittee) {
	w.simCommittee, w.era, w.net = c, c.genesis.Era(), newSimNet(len(c.keys))
	w.nodes, w.hostile, w.excepted = nil, nil, time.Time{}
	for range c.keys {
		w.nodes = append(w.nodes, &simNode{})
	}
	w.resetClocks()
}

func (w *simWorld) keyID(who string) fsm.KeyID {
	return envelope.KeyIDOf(w.people[who].Public().(ed25519.PublicKey))
}

// A simClock is a node's wall clock, with an offset and a drift.
type simClock struct {
	mu     sync.Mutex
	offset time.Duration
	ppm    int64
	since  time.Time // beginning of the drift
}

func (c *simClock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	return now.Add(c.offset + c.drifted(now)).Round(0)
}

func (c *simClock) drifted(now time.Time) time.Duration {
	return now.Sub(c.since) / 1_000_000 * time.Duration(c.ppm)
}

// set sets the clock's offset and the drift from now on.
func (c *simClock) set(offset time.Duration, ppm int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offset, c.ppm, c.since = offset, ppm, time.Now()
}

func (w *simWorld) nodeDir(i int) string { return filepath.Join(w.dir, fmt.Sprintf("n%d", w.first+i)) }

// member returns the process of a node, or nil.
func (w *simWorld) member(i int) *member {
	w.nodes[i].mu.Lock()
	defer w.nodes[i].mu.Unlock()
	return w.nodes[i].running
}

func (w *simWorld) setMember(i int, m *member) {
	w.nodes[i].mu.Lock()
	defer w.nodes[i].mu.Unlock()
	w.nodes[i].running = m
}

// start starts a node with the data on its disk.
func (w *simWorld) start(i int) {
	if w.member(i) != nil {
		return
	}
	w.net.reset(i)
	w.net.change(func() { w.net.off[i] = false })
	config := Config{
		Dir: w.nodeDir(i), Genesis: w.genesis, NodeKey: w.keys[i].node, CosignerKey: w.keys[i].cosigner, SealingKey: w.keys[i].sealing,
		PeerListener: w.net.listen(i), Clock: w.nodes[i].clock.now,
		dial:        w.net.dialer(i),
		RaftTimeout: w.pace.raft, idleTick: w.pace.idle, DiskTimeout: maxDiskTimeout, CollectFor: maxCollectFor,
		SnapshotThreshold: w.pace.threshold, SnapshotInterval: w.pace.interval, TrailingLogs: w.pace.trailing,
	}
	if os.Getenv("TALLYVAULT_TESTLOG") != "" {
		config.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", w.first+i)
	}
	node, err := New(config)
	if err != nil {
		w.t.Fatalf("%s: node %d cannot start: %v", w.now(), i, err)
	}
	// After a recovery, New starts a goroutine that computes a digest and then reads the host.
	node.replica.digests.wait()
	node.replica.host = &recordingHost{replicaHost: node, w: w, node: i}
	if w.nodes[i].old {
		node.clocks.rules, node.replica.host = 1, &oldHost{node.replica.host, node.replica}
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &member{Node: node, cancel: cancel, ended: make(chan error, 1)}
	go func() {
		err := node.Run(ctx)
		if err != nil && !errors.Is(err, errKilled) {
			w.t.Errorf("%s: node %d ended by itself: %v", w.now(), i, err)
		}
		m.ended <- err
	}()
	w.setMember(i, m)
}

// recordingHost records every entry that a node applies.
type recordingHost struct {
	replicaHost
	w    *simWorld
	node int
}

func (h *recordingHost) entryApplied(a *appliedEntry) {
	h.w.invariants.checkEntry(h.node, a, time.Now())
	h.replicaHost.entryApplied(a)
}

// oldHost ends a node after the entry that activates rules 2, as a release without them does.
type oldHost struct {
	replicaHost
	replica *replica
}

func (h *oldHost) entryApplied(a *appliedEntry) {
	if h.replicaHost.entryApplied(a); a.view.Rules() > 1 {
		h.replica.failed.Store(true)
		h.fail(errSimRelease)
	}
}

// stop ends a node in good order.
func (w *simWorld) stop(i int) {
	m := w.member(i)
	if m == nil {
		return
	}
	m.checkSuspects(w.t, w.hostile...)
	m.cancel()
	<-m.ended
	w.setMember(i, nil)
}

// crash ends a node at once. The unsynced part of its journal is lost; Raft's log is
// synced with each write. If the machine loses power, its peers receive nothing any more;
// otherwise its kernel closes the connections.
func (w *simWorld) crash(i int, power bool) {
	m := w.member(i)
	if m == nil {
		return
	}
	m.checkSuspects(w.t, w.hostile...)
	w.net.change(func() { w.net.off[i] = true })
	// The node first consumes all data that has arrived; no more comes. Otherwise Raft
	// would never answer callers whose entries it has not passed to the state machine yet.
	synctest.Wait()
	// The whole disk returns to this moment. The process needs simulated time to end, and may
	// still write a snapshot that refers to a newer journal.
	dir := w.nodeDir(i)
	saved := dir + ".crashed"
	if err := errors.Join(os.RemoveAll(saved), os.CopyFS(saved, os.DirFS(dir))); err != nil {
		w.t.Fatal(err)
	}
	m.fail(errKilled)
	<-m.ended
	if err := errors.Join(os.RemoveAll(dir), os.Rename(saved, dir)); err != nil {
		w.t.Fatal(err)
	}
	if !power {
		w.net.reset(i)
		w.net.change(func() { w.net.off[i] = false })
	}
	w.setMember(i, nil)
}

// sleep lets simulated time pass.
func (w *simWorld) sleep(d time.Duration) {
	timer := time.NewTimer(d)
	<-timer.C
}

// now returns the simulated time for the story.
func (w *simWorld) now() string {
	d := time.Since(simStart)
	return fmt.Sprintf("day %d %s", d/(24*time.Hour), simStart.Add(d).Format("15:04:05.000"))
}

func (w *simWorld) errorf(format string, args ...any) {
	w.t.Errorf("%s: %s", w.now(), fmt.Sprintf(format, args...))
}

// A simStory is the list of events, printed after a failure.
type simStory struct {
	strings.Builder
}

func (s *simStory) add(when, what string) { fmt.Fprintf(s, "%s  %s\n", when, what) }
