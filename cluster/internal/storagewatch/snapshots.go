package storagewatch

import (
	"context"
	"errors"
	"io"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// The operations on snapshots. Raft repeats each of them while it is needed.
var (
	create = storagefault.Operation{Part: storagefault.TakenSnapshot, Name: "create"}
	take   = storagefault.Operation{Part: storagefault.TakenSnapshot, Name: "write"}
	list   = storagefault.Operation{Part: storagefault.StoredSnapshot, Name: "list"}
	open   = storagefault.Operation{Part: storagefault.StoredSnapshot, Name: "open"}
	// Receive is the storing of a leader's snapshot.
	Receive = storagefault.Operation{Part: storagefault.ReceivedSnapshot}
)

// completed ends all faults of snapshots: the node has a new one, and needs neither an older one nor the leader's.
func completed(faults *storagefault.Set) {
	for _, op := range []storagefault.Operation{create, take, list, open, Receive} {
		faults.Report(op, nil)
	}
}

// Store is a store of snapshots that reports its errors.
type Store struct {
	raft.SnapshotStore
	Faults *storagefault.Set
}

// Create implements raft.SnapshotStore. Its fault ends with a complete snapshot.
func (s Store) Create(
	version raft.SnapshotVersion, index, term uint64, servers raft.Configuration, serversIndex uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	inner, err := s.SnapshotStore.Create(version, index, term, servers, serversIndex, t)
	if err != nil {
		s.Faults.Report(create, err)
		return nil, err
	}
	return &sink{SnapshotSink: inner, faults: s.Faults}, nil
}

// List implements raft.SnapshotStore.
func (s Store) List() ([]*raft.SnapshotMeta, error) {
	kept, err := s.SnapshotStore.List()
	s.Faults.Report(list, err)
	return kept, err
}

// Open implements raft.SnapshotStore. It is no fault if a newer snapshot has just replaced the wanted one.
func (s Store) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, source, err := s.SnapshotStore.Open(id)
	if err == nil || !s.replaced(id) {
		s.Faults.Report(open, err)
	}
	return meta, source, err
}

func (s Store) replaced(id string) bool {
	kept, err := s.SnapshotStore.List()
	return err == nil && len(kept) > 0 && kept[0].ID != id
}

// A sink reports the errors of a snapshot from the leader. The node's own snapshots bypass its Write.
type sink struct {
	raft.SnapshotSink
	faults *storagefault.Set
}

// Write implements raft.SnapshotSink. A snapshot that is too long is no fault of the storage.
func (k *sink) Write(b []byte) (int, error) {
	n, err := k.SnapshotSink.Write(b)
	if storagefault.OfFile(err) {
		k.faults.Report(Receive, err)
	}
	return n, err
}

// Close implements raft.SnapshotSink. A snapshot that fails its verification is a fault of the leader.
func (k *sink) Close() error {
	err := k.SnapshotSink.Close()
	switch {
	case err == nil:
		completed(k.faults)
	case storagefault.OfFile(err):
		k.faults.Report(Receive, err)
	}
	return err
}

// Machine is a state machine that reports the errors of its snapshots. It needs a [Store].
type Machine struct {
	raft.BatchingFSM
	Faults *storagefault.Set
}

// Snapshot implements raft.FSM. Its own errors only postpone a snapshot.
func (m Machine) Snapshot() (raft.FSMSnapshot, error) {
	taken, err := m.BatchingFSM.Snapshot()
	if err != nil {
		return nil, err
	}
	return ownSnapshot{taken, m.Faults}, nil
}

type ownSnapshot struct {
	raft.FSMSnapshot
	faults *storagefault.Set
}

// Persist implements raft.FSMSnapshot.
func (s ownSnapshot) Persist(to raft.SnapshotSink) error {
	err := s.FSMSnapshot.Persist(to.(*sink).SnapshotSink)
	if err != nil && !errors.Is(err, context.Canceled) { // a node that stops gives up its snapshot
		s.faults.Report(take, err)
	}
	return err
}
