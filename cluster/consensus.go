package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/tallyvault/tallyvault/cluster/internal/storagewatch"
	"github.com/tallyvault/tallyvault/cluster/raftguard"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// A raftLog stores Raft's log, term and vote.
type raftLog interface {
	raft.LogStore
	raft.StableStore
}

// consensus opens Raft over stores that outlive it. Raft can be stopped and reopened
// within the process, with a new transport and with the state from the newest snapshot.
// That is necessary when the node's log diverged from the committee's history (see
// snapshotStore).
type consensus struct {
	log           raftLog
	snapshots     *snapshotFiles
	incoming      *incomingSnapshots
	replica       *replica
	storage       *storagefault.Set
	servers       raft.Configuration // of a new cluster; empty if the node joins one
	newConfig     func(notify chan<- bool) *raft.Config
	newTransport  func() raft.Transport // creates a transport, which Raft closes
	floor         func() uint64         // last index that may never be deleted from the end of the log
	guard         *raftguard.Guard      // nil in tests without other members
	term          func() uint64         // Raft's current term
	leaderChanged signal                // fires when this node begins to follow another leader, or none
	replayed      atomic.Uint64         // last index of the log when Raft was opened

	early earlyReplay

	reloading sync.Mutex // held while Raft's settings are read, changed and written

	mu      sync.Mutex // held while Raft is opened or stopped
	closed  bool
	current atomic.Pointer[raftRun] // nil before Raft is first opened
}

// A raftRun is Raft from its opening to its shutdown.
type raftRun struct {
	raft     *raft.Raft
	notify   chan bool       // changes of leadership
	conflict <-chan struct{} // receives a value when Raft must be reopened
	stopped  chan struct{}   // closed once Raft has stopped
	stop     func()          // ends an election under way, before Raft is stopped
	confirm  confirmLeader   // nil in tests without other members
}

// errClosed means that the node is ending, so Raft stays closed.
var errClosed = errors.New("raft is not opened again")

// open bootstraps a new node and starts Raft. Raft restores the newest snapshot before
// open returns.
func (c *consensus) open() (*raftRun, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.openLocked()
}

func (c *consensus) openLocked() (*raftRun, error) {
	if c.closed {
		return nil, errClosed
	}
	run := &raftRun{notify: make(chan bool, notifyBuffer), stopped: make(chan struct{})}
	config := c.newConfig(run.notify)
	store, err := c.openStores()
	if err != nil {
		return nil, err
	}
	logs := store.log
	transport := c.newTransport()
	if t, ok := transport.(interface{ Stop() }); ok {
		run.stop = t.Stop
	}
	if err := c.bootstrap(config, logs, store, transport); err != nil {
		return nil, errors.Join(err, closeTransport(transport))
	}
	last, err := logs.LastIndex()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read Raft's log: %w", err), closeTransport(transport))
	}
	c.replayed.Store(last) // before Raft can apply an entry
	run.conflict = store.conflict
	machine := stateMachine{replica: c.replica, snapshots: store}
	if t, ok := transport.(*raftguard.Transport); ok {
		machine.announce = t.Announce
		run.confirm = t.ConfirmLeader
	}
	reporting := storagewatch.Machine{BatchingFSM: skippingMachine{machine, &c.early}, Faults: c.storage}
	run.raft, err = raft.NewRaft(config, reporting, logs, c.log, storagewatch.Store{SnapshotStore: store, Faults: c.storage}, transport)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start Raft: %w", cmp.Or(store.restoreErr, err)), closeTransport(transport))
	}
	c.watchLeader(run.raft)
	c.current.Store(run)
	return run, nil
}

// openStores makes the log consistent with the newest snapshot, and returns both.
func (c *consensus) openStores() (*snapshotStore, error) {
	logs := &guardedLog{recentLog: &recentLog{LogStore: c.log}, floor: c.floor, term: c.term, guard: c.guard}
	if c.guard != nil {
		logs.chain = raftguard.NewChain(logs.recentLog, c.log)
	}
	store := newSnapshotStore(c.snapshots, logs, c.replica, c.incoming)
	if err := store.fitLog(); err != nil {
		return nil, err
	}
	if c.guard != nil {
		if err := errors.Join(logs.chain.Open(c.term()), store.openChain()); err != nil {
			return nil, err
		}
		c.guard.UseChain(logs.chain)
	}
	return store, nil
}

// reload changes some settings of a running Raft. The library can only replace them all.
func (c *consensus) reload(r *raft.Raft, change func(*raft.ReloadableConfig)) error {
	c.reloading.Lock()
	defer c.reloading.Unlock()
	settings := r.ReloadableConfig()
	change(&settings)
	return r.ReloadConfig(settings)
}

// watchLeader announces changes of the leader. It uses the observer's filter, which sees
// every event in order, so that no goroutine has to read a channel.
func (c *consensus) watchLeader(r *raft.Raft) {
	r.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if _, ok := o.Data.(raft.LeaderObservation); ok {
			c.leaderChanged.fire()
		}
		return false
	}))
	c.leaderChanged.fire() // the node may have followed a leader before
}

// bootstrap gives a node without history the configuration of a new cluster. Raft would take a term alone for a history,
// but a crash can leave the term without the configuration. So Raft does not see the node's term here.
func (c *consensus) bootstrap(config *raft.Config, logs raft.LogStore, snapshots raft.SnapshotStore, t raft.Transport) error {
	noTerm := raft.NewInmemStore()
	known, err := raft.HasExistingState(logs, noTerm, snapshots)
	if err != nil {
		return fmt.Errorf("check for an existing state of Raft: %w", err)
	}
	if known || len(c.servers.Servers) == 0 {
		return nil
	}
	term, err := c.log.GetUint64(raftTerm)
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return fmt.Errorf("read Raft's term: %w", err)
	}
	if term > bootstrapTerm {
		return nil // there is a committee, and its leader sends the configuration
	}
	if err := c.log.SetUint64(raftTerm, bootstrapTerm); err != nil {
		return fmt.Errorf("bootstrap Raft: %w", err)
	}
	if err := raft.BootstrapCluster(config, logs, noTerm, snapshots, t, c.servers); err != nil {
		return fmt.Errorf("bootstrap Raft: %w", err)
	}
	return nil
}

// reopen stops Raft and opens it again, with a new transport, because the old one still
// carries messages for the old run.
func (c *consensus) reopen() (*raftRun, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.stopLocked(); err != nil {
		return nil, err
	}
	return c.openLocked()
}

// close stops Raft for good.
func (c *consensus) close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return c.stopLocked()
}

func (c *consensus) stopLocked() error {
	run := c.current.Load()
	if run == nil {
		return nil
	}
	if run.stop != nil {
		run.stop()
	}
	if err := stopRaft(run.raft); err != nil {
		return err
	}
	select {
	case <-run.stopped:
	default:
		close(run.stopped)
	}
	return nil
}

func closeTransport(t raft.Transport) error {
	if t, ok := t.(raft.WithClose); ok {
		return t.Close()
	}
	return nil
}

// stateMachine is the replica as one run of Raft sees it.
type stateMachine struct {
	*replica
	snapshots *snapshotStore
	announce  func(commit uint64) // nil in tests without other members
}

var _ raft.BatchingFSM = stateMachine{}

// ApplyBatch implements raft.BatchingFSM. Raft calls it as soon as the entries are committed, so a leader first lets
// its followers apply them too.
func (s stateMachine) ApplyBatch(logs []*raft.Log) []any {
	if s.announce != nil {
		s.announce(logs[len(logs)-1].Index)
	}
	return s.replica.ApplyBatch(logs)
}
