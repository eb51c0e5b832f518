package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cloudflare/circl/dh/x25519"
	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/loopback"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// patience limits every wait in these tests, except for those that may include elections on real clocks.
const patience = 20 * time.Second

// realRaftTimeout is Raft's timeout on real clocks. It is long, so that a busy machine causes no election.
const realRaftTimeout = 3 * time.Second

// termAheadFor is the least time for which a leader ignores a node that a close election has left a term ahead (raftguard's settledAfter).
const termAheadFor = 20 * realRaftTimeout

// TestMain runs more tests at once than there are processors: those on real clocks mostly wait for elections.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", strconv.Itoa(maxCommittees)); err != nil {
		panic(err)
	}
	debug.SetGCPercent(400) // committees allocate much and keep little
	fullIfAsked()
	testrun.Isolated(m)
}

// nodeKeys are the private keys of one node.
type nodeKeys struct {
	node, cosigner ed25519.PrivateKey
	sealing        [32]byte
}

// committee is a set of nodes on loopback, with all private keys.
type committee struct {
	t       *testing.T
	dir     string
	genesis *genesis.Signed
	era     string
	keys    []nodeKeys
	sockets []net.Listener // held until their node starts for the first time
	net     *simNet        // connects the nodes in memory; nil means TCP on loopback
	people  map[string]ed25519.PrivateKey
	nonces  map[string]uint64
	salt    atomic.Uint64 // tests write from several goroutines
	change  func(*Config)
	joins   map[int]*Join        // of nodes that genesis does not name
	prepare func(i int, n *Node) // changes a node before it runs, if set

	trusting   bool // f = 0, also in a committee of five or seven
	slowBlocks bool // a block lasts a second, not a tenth

	hostile string // the only member that others may suspect

	mu      sync.Mutex // held to change members, and by goroutines that read them
	members []*member
}

// member is one node of a committee, running or not.
type member struct {
	*Node
	cancel context.CancelFunc
	ended  chan error
}

func newKey(t testing.TB) ed25519.PrivateKey {
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return private
}

func publicOf(k ed25519.PrivateKey) [32]byte { return [32]byte(k.Public().(ed25519.PublicKey)) }

// newCommittee creates keys, a genesis signed by all three nodes, and data directories. It
// starts no node.
func newCommittee(t *testing.T, change ...func(*Config)) *committee {
	t.Helper()
	c := &committee{t: t, dir: t.TempDir()}
	c.found(3, change...)
	return c
}

// startOnLoopback runs three nodes on real sockets and clocks, in a parallel test.
func startOnLoopback(t *testing.T, change ...func(*Config)) *committee {
	t.Helper()
	t.Parallel()
	return newCommittee(t, change...).startAll()
}

// maxNodesInMemory limits a committee in memory, with all replacements.
const maxNodesInMemory = 8

// newCommitteeInMemory creates a committee for a synctest bubble. Its nodes use simulated
// time, so a test waits for timeouts and elections without delay, and a busy machine
// cannot make a node miss one.
func newCommitteeInMemory(t *testing.T, nodes int, change ...func(*Config)) *committee {
	t.Helper()
	// A bubble's time ends with its test, while goroutines of stopped nodes may still wait.
	t.Cleanup(func() { sleepInBubble(time.Minute) })
	c := &committee{t: t, dir: testrun.FastDir(t), net: newSimNet(maxNodesInMemory)}
	c.found(nodes, change...)
	return c
}

// calmRaft makes elections and heartbeats rarer, for tests that simulate many minutes.
func calmRaft(c *Config) { c.RaftTimeout = time.Second }

// newCommitteeOfSlowBlocks is like newCommitteeInMemory, with a tenth of the ticks.
func newCommitteeOfSlowBlocks(t *testing.T, nodes int, change ...func(*Config)) *committee {
	t.Helper()
	t.Cleanup(func() { sleepInBubble(time.Minute) })
	c := &committee{t: t, dir: testrun.FastDir(t), net: newSimNet(maxNodesInMemory), slowBlocks: true}
	c.found(nodes, change...)
	return c
}

// newTrustingCommittee is like newCommitteeInMemory, with f = 0.
func newTrustingCommittee(t *testing.T, nodes int, change ...func(*Config)) *committee {
	t.Helper()
	t.Cleanup(func() { sleepInBubble(time.Minute) })
	c := &committee{t: t, dir: testrun.FastDir(t), net: newSimNet(maxNodesInMemory), trusting: true}
	c.found(nodes, change...)
	return c
}

// found creates the keys and the genesis of a committee.
func (c *committee) found(nodes int, change ...func(*Config)) {
	t := c.t
	t.Helper()
	c.nonces, c.change = map[string]uint64{}, func(*Config) {}
	if len(change) > 0 {
		c.change = change[0]
	}
	g, err := genesis.Preset(genesis.ProfileDemo)
	if err != nil {
		t.Fatal(err)
	}
	g.Name, g.CreatedAt, g.AdminThreshold, g.BlockMs = "rig", time.Now().UnixMilli(), 2, 100
	g.Markets[0].ExpiryBlocks = 10_000 // elections on a busy machine must not let readings expire
	g.Markets = g.Markets[:1]          // energy
	if c.slowBlocks {
		g.BlockMs = 1_000
	}
	if !c.trusting {
		g.Faulty = genesis.DefaultFaulty(nodes)
	}
	for i := range nodes {
		k := nodeKeys{node: newKey(t), cosigner: newKey(t)}
		if _, err := rand.Read(k.sealing[:]); err != nil {
			t.Fatal(err)
		}
		c.keys = append(c.keys, k)
		listener := c.listen(i)
		c.sockets = append(c.sockets, listener)
		g.Nodes = append(g.Nodes, k.statement(i, listener.Addr()))
	}
	c.people = admitPeople(&g, func(string) ed25519.PrivateKey { return newKey(t) })
	c.genesis = signedByAll(t, rand.Reader, g, c.keys)
	c.era = firstEra(t, c.genesis)
	c.members = make([]*member, len(c.keys))
	t.Cleanup(func() {
		for i := range c.members {
			c.stop(i)
			if c.sockets[i] != nil {
				_ = c.sockets[i].Close()
			}
		}
	})
}

// listen opens the peer port of a node that has not started yet.
func (c *committee) listen(i int) net.Listener {
	c.t.Helper()
	if c.net != nil {
		return c.net.listen(i)
	}
	return listen(c.t)
}

// statement returns the entry of the i-th node in genesis.
func (k nodeKeys) statement(i int, address net.Addr) genesis.Node {
	var public, private x25519.Key
	private = k.sealing
	x25519.KeyGen(&public, &private)
	return genesis.Node{
		Name: fmt.Sprintf("node-%c", 'a'+i), NodeKey: publicOf(k.node), CosignerKey: publicOf(k.cosigner), SealingKey: public,
		RecoveryKey: publicOf(simKey(fmt.Sprint("recovery ", i))),
		PeerAddress: address.String(), APIAddress: fmt.Sprintf("https://127.0.0.1:%d", 8000+i),
	}
}

// admitPeople adds the principals of these tests to genesis, with keys from the given
// function, and returns the keys.
func admitPeople(g *genesis.Genesis, key func(name string) ed25519.PrivateKey) map[string]ed25519.PrivateKey {
	people := map[string]ed25519.PrivateKey{}
	for _, p := range []struct{ name, role string }{
		{"alice", "admin"},
		{"bob", "admin"},
		{"oracle-a", "oracle"},
		{"oracle-b", "oracle"},
		{"oracle-c", "oracle"},
		{"sunny", "provider"},
		{"city", "payer"},
	} {
		key := key(p.name)
		people[p.name] = key
		possession := genesis.Possession{Principal: p.name, Role: p.role, Key: publicOf(key)}
		g.Principals = append(g.Principals, genesis.Principal{Principal: p.name, Role: p.role, PublicKey: publicOf(key), Proof: possession.Prove(key)})
		if p.role == "oracle" {
			g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: "energy", Oracle: p.name, Weight: 10})
		}
	}
	return people
}

func signedByAll(t testing.TB, random io.Reader, g genesis.Genesis, keys []nodeKeys) *genesis.Signed {
	t.Helper()
	signed, err := genesis.Assemble(random, g)
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range keys {
		if err := signed.Sign(k.node); err != nil {
			t.Fatal(err)
		}
	}
	return signed
}

func listen(t testing.TB) net.Listener {
	t.Helper()
	var config net.ListenConfig
	listener, err := config.Listen(t.Context(), "tcp", loopback.Private())
	if err != nil {
		t.Fatal(err)
	}
	return listener
}

// memberList returns the members in genesis.
func (c *committee) memberList() *memberList {
	r := &memberList{genesis: c.genesis}
	for seat, n := range c.genesis.Nodes {
		r.members = append(r.members, fsm.Member{Seat: uint8(seat), Node: n, Until: fsm.NoEnd})
	}
	return r
}

// release closes a node's socket, for tests that open the node themselves.
func (c *committee) release(i int) {
	c.t.Helper()
	if err := c.sockets[i].Close(); err != nil {
		c.t.Fatal(err)
	}
	c.sockets[i] = nil
}

func (c *committee) nodeDir(i int) string { return filepath.Join(c.dir, fmt.Sprintf("n%d", i)) }

func (c *committee) config(i int) Config {
	config := Config{
		Dir: c.nodeDir(i), Genesis: c.genesis, NodeKey: c.keys[i].node, CosignerKey: c.keys[i].cosigner,
		SealingKey: c.keys[i].sealing, Join: c.joins[i], RaftTimeout: realRaftTimeout, Logger: slog.New(slog.DiscardHandler),
	}
	if os.Getenv("TALLYVAULT_TESTLOG") != "" {
		config.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", i)
	}
	if c.net != nil {
		config.dial, config.RaftTimeout = c.net.dialer(i), 150*time.Millisecond
	}
	c.change(&config)
	return config
}

// open creates a node. It listens on the socket that was created with the genesis, and on
// the same address after a restart.
func (c *committee) open(i int) *Node {
	c.t.Helper()
	config := c.config(i)
	config.PeerListener, c.sockets[i] = c.sockets[i], nil
	if config.PeerListener == nil && c.net != nil {
		config.PeerListener = c.net.listen(i)
	}
	node, err := New(config)
	if err != nil {
		c.t.Fatal(err)
	}
	return node
}

func (c *committee) setMember(i int, m *member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members[i] = m
}

// start runs a node.
func (c *committee) start(i int) *member {
	c.t.Helper()
	node := c.open(i)
	if c.prepare != nil {
		c.prepare(i, node)
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &member{Node: node, cancel: cancel, ended: make(chan error, 1)}
	go func() { m.ended <- node.Run(ctx) }()
	c.setMember(i, m)
	return m
}

func (c *committee) startAll() *committee {
	c.t.Helper()
	for i := range c.members {
		c.start(i)
	}
	for i := range c.members {
		c.awaitReady(i)
	}
	return c
}

// stop ends a node in good order.
func (c *committee) stop(i int) {
	m := c.members[i]
	if m == nil {
		return
	}
	m.checkSuspects(c.t, c.hostile)
	c.setMember(i, nil)
	m.cancel()
	if err := m.exit(c.t); err != nil {
		c.t.Errorf("node %d ended with: %v", i, err)
	}
}

// checkSuspects fails if a node suspects an honest member.
func (m *member) checkSuspects(t testing.TB, hostile ...string) {
	for _, name := range m.alarms.suspects() {
		if !slices.Contains(hostile, name) {
			t.Errorf("%s suspects %s, which is honest", m.Name(), name)
		}
	}
}

func (m *member) exit(t testing.TB) error {
	t.Helper()
	select {
	case err := <-m.ended:
		return err
	case <-time.After(testrun.Deadline(patience)):
		_ = pprof.Lookup("goroutine").WriteTo(os.Stderr, 2)
		t.Fatal("the node does not end")
		return nil
	}
}

var errKilled = errors.New("killed by the test")

// kill ends a node at once, and removes the part of its journal that was not synced, as a
// crash may.
func (c *committee) kill(i int) {
	c.t.Helper()
	m := c.members[i]
	m.checkSuspects(c.t, c.hostile)
	c.setMember(i, nil)
	saved := c.copyJournal(m)
	m.fail(errKilled)
	if err := m.exit(c.t); !errors.Is(err, errKilled) {
		c.t.Fatalf("node %d ended with: %v", i, err)
	}
	if err := os.RemoveAll(m.dir.journal()); err != nil {
		c.t.Fatal(err)
	}
	if err := os.Rename(saved, m.dir.journal()); err != nil {
		c.t.Fatal(err)
	}
}

// copyJournal copies a journal while it is being written. Opening the copy removes
// everything beyond the mark, so only the mark must not change meanwhile.
func (c *committee) copyJournal(m *member) string {
	c.t.Helper()
	saved := m.dir.journal() + ".crashed"
	mark := filepath.Join(m.dir.journal(), "mark")
	c.eventually("the journal is copied", func() error {
		before, err := os.ReadFile(mark)
		if err != nil {
			return err
		}
		if err := os.RemoveAll(saved); err != nil {
			return err
		}
		if err := os.CopyFS(saved, os.DirFS(m.dir.journal())); err != nil {
			return err
		}
		after, err := os.ReadFile(mark)
		if err == nil && !bytes.Equal(before, after) {
			err = errors.New("the mark has moved")
		}
		return err
	})
	return saved
}

// skipIfShort skips a test that takes minutes with the race detector, and runs the same code as shorter ones.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("only without -short")
	}
}

// eventually waits until ask returns nil, and fails with its last error.
func (c *committee) eventually(what string, ask func() error) {
	c.t.Helper()
	if c.net == nil {
		c.eventuallyIn(termAheadFor+20*realRaftTimeout, what, ask) // an election takes two or three timeouts, and may end in a tie
		return
	}
	c.eventuallyIn(patience, what, ask)
}

func (c *committee) eventuallyIn(bound time.Duration, what string, ask func() error) {
	c.t.Helper()
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(bound)
	for {
		err := ask()
		if err == nil {
			return
		}
		select {
		case <-ticker.C:
		case <-deadline:
			c.t.Fatalf("%s: %v", what, err)
		}
	}
}

func (c *committee) awaitReady(i int) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("node %d is ready", i), c.members[i].Ready)
}

// leader waits until some running node leads and accepts commands.
func (c *committee) leader() int {
	c.t.Helper()
	leader := -1
	c.eventually("there is a leader", func() error {
		for i, m := range c.members {
			if m != nil && m.activeLeadership() != nil {
				leader = i
				return nil
			}
		}
		return errors.New("no node leads")
	})
	return leader
}

// other returns a running node that is not i.
func (c *committee) other(i int) int {
	for j, m := range c.members {
		if j != i && m != nil {
			return j
		}
	}
	c.t.Fatal("there is no other node")
	return -1
}

func (c *committee) command(body any, name string, signers ...string) *fsm.Command {
	c.t.Helper()
	payloadType := fsmPayloadType(c.t, name)
	e := envelope.Envelope{PayloadType: payloadType, Payload: strict.Encode(body)}
	for _, who := range signers {
		e.Signatures = append(e.Signatures, envelope.Sign(c.people[who], e.PayloadType, e.Payload))
	}
	cmd, refusal := fsm.FromEnvelope(e)
	if refusal != nil {
		c.t.Fatal(refusal)
	}
	return cmd
}

func fsmPayloadType(t testing.TB, name string) string {
	_, tag, ok := fsm.NewPayload(name)
	if !ok {
		t.Fatalf("no command is called %s", name)
	}
	return tag.PayloadType()
}

func (c *committee) threshold() fsm.ThresholdHeader {
	now := time.Now().UnixMilli()
	h := fsm.ThresholdHeader{Cluster: c.genesis.Cluster, Era: c.era, IssuedAt: now, ExpiresAt: now + 3_600_000}
	copy(h.Salt[:], fmt.Sprintf("%016d", c.salt.Add(1)))
	return h
}

func firstEra(t testing.TB, g *genesis.Signed) string {
	t.Helper()
	machine, err := fsm.New(g)
	if err != nil {
		t.Fatal(err)
	}
	return machine.View().Era()
}

// deposit returns a command that is accepted once for each reference.
func (c *committee) deposit(reference string) *fsm.Command {
	return c.command(fsm.Deposit{
		ThresholdHeader: c.threshold(), Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1_000}, Reference: reference,
	}, "deposit", "alice", "bob")
}

// single returns the header of the next command on a lane of a principal's key.
func (c *committee) single(who, lane string) fsm.Header {
	c.nonces[who+lane]++
	now := time.Now().UnixMilli()
	return fsm.Header{
		Cluster: c.genesis.Cluster, Era: c.era, Lane: lane, Nonce: c.nonces[who+lane], IssuedAt: now, ExpiresAt: now + 3_600_000,
	}
}

// deposits returns n different deposits.
func (c *committee) deposits(prefix string, n int) []*fsm.Command {
	commands := make([]*fsm.Command, n)
	for i := range commands {
		commands[i] = c.deposit(fmt.Sprintf("%s %d", prefix, i))
	}
	return commands
}

// reparse returns the same command, parsed again, as another caller would have it.
func reparse(t testing.TB, cmd *fsm.Command) *fsm.Command {
	t.Helper()
	parsed, err := fsm.ParseFrame(cmd.Frame())
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

// must submits commands on a node and requires that all are accepted.
func (c *committee) must(i int, commands ...*fsm.Command) []Answer {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), testrun.Deadline(patience))
	defer cancel()
	answers, err := c.members[i].Submit(ctx, commands)
	if err != nil {
		c.t.Fatal(err)
	}
	for k, a := range answers {
		switch {
		case a.Err != nil:
			c.t.Fatalf("command %d: %v", k, a.Err)
		case a.Refusal != nil:
			c.t.Fatalf("command %d is refused on admission: %v", k, a.Refusal)
		case a.Outcome.Refusal != nil:
			c.t.Fatalf("command %d is refused: %v", k, a.Outcome.Refusal)
		}
	}
	return answers
}

// awaitAgreement waits until all running nodes have applied the same entry, and compares
// their digests.
func (c *committee) awaitAgreement() {
	c.t.Helper()
	type digest struct {
		entry uint64
		sum   [32]byte
	}
	c.eventually("all nodes have the same state", func() error {
		seen := map[int]digest{}
		var wait sync.WaitGroup
		var mu sync.Mutex
		for i, m := range c.members {
			if m == nil {
				continue
			}
			wait.Add(1)
			go func() {
				defer wait.Done()
				entry, sum, err := m.Digest(c.t.Context())
				mu.Lock()
				defer mu.Unlock()
				if err == nil {
					seen[i] = digest{entry, sum}
				}
			}()
		}
		wait.Wait()
		var first *digest
		for i, d := range seen {
			if first == nil {
				first = &d
				continue
			}
			if first.entry != d.entry {
				return fmt.Errorf("node %d is at entry %d, another at %d", i, d.entry, first.entry)
			}
			if first.sum != d.sum {
				c.t.Fatalf("at entry %d the digests differ", d.entry)
			}
		}
		return nil
	})
}

// balance returns the payer's balance on a node.
func (c *committee) balance(i int) uint64 {
	account, _ := c.members[i].View().Ledger().Account("payer/city")
	balance, _ := account.Balance()
	return balance.Lo
}

// awaitFinal waits until node i has published a checkpoint of that size.
func (c *committee) awaitFinal(i int, size uint64) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), testrun.Deadline(patience))
	defer cancel()
	if err := c.members[i].WaitFinal(ctx, size); err != nil {
		c.t.Fatal(err)
	}
}

// awaitAllFinal waits until node i has published a checkpoint over all that it has applied, except for the last cut itself.
func (c *committee) awaitAllFinal(i int) {
	c.t.Helper()
	view := c.members[i].View()
	if view.NeedsCut() {
		c.awaitFinal(i, view.Cut().Size+1)
		return
	}
	c.awaitFinal(i, view.Cut().Size)
}
