package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/logstore"
	"github.com/tallyvault/tallyvault/fsm"
)

// bubble is the consensus and state machines of three nodes over an in-memory network,
// for use in a synctest bubble. No leadership runs: the test proposes the entries.
type bubble struct {
	c     *committee
	nodes []*Node

	mu     sync.Mutex
	wires  []*raft.InmemTransport
	cutOff int   // node that is cut off, or -1
	opened []int // how often Raft was opened on each node
	jumps  []int // how often each node's state was replaced
}

// logStores are the stores that a node's log can use.
var logStores = map[string]func(t *testing.T, dir string) raftLog{
	"memory": func(*testing.T, string) raftLog { return raft.NewInmemStore() },
	"bolt": func(t *testing.T, dir string) raftLog {
		path := filepath.Join(dir, "log.db")
		if err := logstore.Create(path); err != nil {
			t.Fatal(err)
		}
		store, err := logstore.Open(logstore.Config{Path: path, OnFailure: func(err error) { t.Errorf("the log failed: %v", err) }})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = store.Close() })
		return store
	},
}

// countingHost counts the snapshots that replace a node's state.
type countingHost struct {
	replicaHost
	b    *bubble
	node int
}

func (h *countingHost) stateReplaced(*fsm.View) error {
	h.b.mu.Lock()
	defer h.b.mu.Unlock()
	h.b.jumps[h.node]++
	return nil
}

func newBubble(t *testing.T, keep func(*testing.T, string) raftLog) *bubble {
	t.Helper()
	b := &bubble{c: newCommittee(t), cutOff: -1, wires: make([]*raft.InmemTransport, 3), opened: make([]int, 3), jumps: make([]int, 3)}
	ctx, cancel := context.WithCancel(context.Background())
	var wait sync.WaitGroup
	for i, g := range b.c.genesis.Nodes {
		dir := t.TempDir()
		snapshots, err := openSnapshotFiles(dir)
		if err != nil {
			t.Fatal(err)
		}
		config := b.c.config(i)
		config.SnapshotThreshold, config.TrailingLogs, config.SnapshotInterval, config.RaftTimeout = 20, 5, 5*time.Second, time.Second
		n := &Node{config: config, replica: newTestReplica(t, b.c), failed: make(chan error, 1), pending: newPendingCommands()}
		n.draining.Store(true)
		n.replica.host = &countingHost{replicaHost: n.replica.host, b: b, node: i}
		n.consensus = &consensus{
			log: keep(t, dir), snapshots: snapshots, replica: n.replica, servers: genesisServers(b.c.genesis),
			incoming: &incomingSnapshots{
				path: filepath.Join(dir, "offered.tmp"), dir: filepath.Join(dir, "refused"), leader: n.leader,
				space:   func() (uint64, error) { return snapshotSpace(dir) },
				refused: func(_ string, why error) { t.Errorf("node %d: %v", i, why) },
			},
			newConfig:    func(notify chan<- bool) *raft.Config { return raftConfig(config, g.Name, notify) },
			newTransport: func() raft.Transport { return b.connect(i, g.Name) },
		}
		in, err := n.consensus.open()
		if err != nil {
			t.Fatal(err)
		}
		n.raft.Store(in.raft)
		wait.Go(func() { n.runRaft(ctx, in) })
		b.nodes = append(b.nodes, n)
	}
	t.Cleanup(func() {
		cancel()
		for _, n := range b.nodes {
			if err := n.consensus.close(); err != nil {
				t.Error(err)
			}
		}
		wait.Wait()
		for i, n := range b.nodes {
			select {
			case err := <-n.failed:
				t.Errorf("node %d failed: %v", i, err)
			default:
			}
		}
	})
	return b
}

// connect creates a node's new transport and links it with the others.
func (b *bubble) connect(i int, name string) raft.Transport {
	_, wire := raft.NewInmemTransportWithTimeout(raft.ServerAddress(name), 500*time.Millisecond)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wires[i] = wire
	b.opened[i]++
	b.link()
	return wire
}

// link connects all nodes that are not cut off.
func (b *bubble) link() {
	for i, from := range b.wires {
		for j, to := range b.wires {
			switch {
			case i == j || from == nil || to == nil:
			case i == b.cutOff || j == b.cutOff:
				from.Disconnect(to.LocalAddr())
			default:
				from.Connect(to.LocalAddr(), to)
			}
		}
	}
}

// cut cuts one node off from the others, or heals the network if i is -1.
func (b *bubble) cut(i int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cutOff = i
	b.link()
}

// sleepInBubble lets that much of the bubble's time pass.
func sleepInBubble(d time.Duration) {
	timer := time.NewTimer(d)
	<-timer.C
}

// leader waits until a node other than not leads and has applied its log.
func (b *bubble) leader(t *testing.T, not int) int {
	t.Helper()
	for range 600 {
		for i, n := range b.nodes {
			if r := n.raft.Load(); i != not && r.State() == raft.Leader && r.Barrier(time.Second).Error() == nil {
				return i
			}
		}
		sleepInBubble(100 * time.Millisecond)
	}
	t.Fatal("there is no leader")
	return -1
}

// propose gives a node's Raft entries that follow its state.
func (b *bubble) propose(i int, prefix string, count int) []raft.ApplyFuture {
	n := b.nodes[i]
	r, number := n.raft.Load(), n.replica.view.Load().Number()
	futures := make([]raft.ApplyFuture, count)
	for k := range futures {
		e := &fsm.Entry{
			Number: number + 1 + uint64(k), At: time.Now().UnixMilli(),
			Commands: []*fsm.Command{b.c.deposit(fmt.Sprintf("%s %d", prefix, k))},
		}
		futures[k] = r.Apply(logData(r.CurrentTerm(), e.Encode()), 0)
	}
	return futures
}

// commit proposes entries and requires that they are accepted.
func (b *bubble) commit(t *testing.T, i int, prefix string, count int) {
	t.Helper()
	for _, f := range b.propose(i, prefix, count) {
		if err := f.Error(); err != nil {
			t.Fatal(err)
		}
		if r, ok := f.Response().(*fsm.Result); !ok || r.Refused || r.Outcomes[0].Refusal != nil {
			t.Fatalf("%s: %+v", prefix, f.Response())
		}
	}
}

// agree waits until all nodes have the same state.
func (b *bubble) agree(t *testing.T) {
	t.Helper()
	var err error
	for range 600 {
		err = nil
		leader := b.nodes[b.leader(t, -1)].View()
		for i, n := range b.nodes {
			if v := n.View(); v.Number() != leader.Number() || v.Digest() != leader.Digest() {
				err = fmt.Errorf("node %d is at entry %d, the leader at %d", i, v.Number(), leader.Number())
			}
		}
		if err == nil {
			return
		}
		sleepInBubble(100 * time.Millisecond)
	}
	t.Fatal(err)
}

func (b *bubble) restored(i int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.jumps[i]
}

// termOf returns the term of a node's log entry, or 0 if it has none at that index.
func (b *bubble) termOf(t *testing.T, i int, index uint64) uint64 {
	t.Helper()
	var l raft.Log
	err := b.nodes[i].consensus.log.GetLog(index, &l)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		t.Fatal(err)
	}
	return l.Term
}

// After a crash between writing the snapshot and dropping the log, both are on disk. The
// next start drops the log.
func TestConflictingTailAfterCrash(t *testing.T) {
	for name, keep := range logStores {
		t.Run(name, func(t *testing.T) {
			for _, tc := range []struct {
				name        string
				from, to    uint64
				term        uint64
				index, of   uint64 // of the snapshot
				first, last uint64 // entries that remain
				refused     bool
			}{
				{"another history past the snapshot", 1, 40, 3, 30, 4, 0, 0, false},
				{"another history before the snapshot", 1, 20, 3, 30, 4, 0, 0, false},
				{"the same history past the snapshot", 1, 40, 4, 30, 4, 1, 40, false},
				{"right behind the snapshot", 31, 40, 4, 30, 4, 31, 40, false},
				{"a snapshot is missing", 32, 40, 4, 30, 4, 32, 40, true},
			} {
				log := keep(t, t.TempDir())
				for i := tc.from; i <= tc.to; i++ {
					if err := log.StoreLog(&raft.Log{Index: i, Term: tc.term, Type: raft.LogNoop}); err != nil {
						t.Fatal(err)
					}
				}
				inner, err := openSnapshotFiles(t.TempDir())
				if err != nil {
					t.Fatal(err)
				}
				_, wire := raft.NewInmemTransport("")
				sink, err := inner.Create(1, tc.index, tc.of, raft.Configuration{}, 1, wire)
				if err != nil {
					t.Fatal(err)
				}
				if err := sink.Close(); err != nil {
					t.Fatal(err)
				}
				store := newSnapshotStore(inner, &guardedLog{recentLog: &recentLog{LogStore: log}}, nil, nil)
				if err := store.fitLog(); (err != nil) != tc.refused {
					t.Errorf("%s: %v", tc.name, err)
				}
				first, _ := log.FirstIndex()
				last, _ := log.LastIndex()
				if first != tc.first || last != tc.last {
					t.Errorf("%s: the log holds entries %d to %d, want %d to %d", tc.name, first, last, tc.first, tc.last)
				}
			}
		})
	}
}
