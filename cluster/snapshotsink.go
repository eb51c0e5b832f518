package cluster

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
)

// A snapshotSink receives one snapshot: either this node's own, which its writer marks,
// or one from the leader. The leader's waits in a separate file until it is verified,
// because Raft deletes older snapshots before it reads the new one.
type snapshotSink struct {
	raft.SnapshotSink
	store       *snapshotStore
	index, term uint64
	servers     []raft.Server
	own         bool
	incoming    *incomingSnapshot // nil before the first byte
	done        bool
}

// Write implements raft.SnapshotSink.
func (k *snapshotSink) Write(b []byte) (int, error) {
	if k.own {
		return k.SnapshotSink.Write(b)
	}
	if k.incoming == nil {
		var err error
		if k.incoming, err = k.store.incoming.create(k.index, k.term); err != nil {
			return 0, err
		}
	}
	return k.incoming.Write(b)
}

// Close implements raft.SnapshotSink: it makes the snapshot durable and the newest. It
// may be called twice.
func (k *snapshotSink) Close() error {
	if k.done {
		return nil
	}
	k.done = true
	if k.own {
		if err := k.finish(); err != nil {
			return err
		}
		if isLong(k.store.replica.journal) {
			if err := k.store.log.dropFirstEntry(k.index); err != nil {
				return err
			}
		}
		return k.store.log.trim(k.index, trailingBytes)
	}
	x, err := k.verify()
	if err != nil {
		return errors.Join(k.store.incoming.refuse(k.incoming, err), k.SnapshotSink.Cancel())
	}
	err = k.incoming.copyTo(k.SnapshotSink)
	k.store.incoming.discard(k.incoming)
	if err != nil {
		return errors.Join(err, k.SnapshotSink.Cancel())
	}
	if err := k.finish(); err != nil {
		return err
	}
	k.store.rememberVerified(k.ID(), x)
	fit, err := compareLog(k.store.log, k.index, k.term)
	switch {
	case err != nil:
		return err
	case fit == logBehind, fit == logDisconnected:
		return k.store.dropEntries(fit, k.index)
	case fit == logDiverged:
		k.store.log.diverged.Store(true)
		return nil
	}
	return k.store.log.chain.FollowSnapshot(k.index)
}

// finish makes the snapshot the newest, for the log too. Raft compacts the log next.
func (k *snapshotSink) finish() error {
	if err := k.store.finish(k.SnapshotSink); err != nil {
		return err
	}
	k.store.log.snapshotEnd.Store(k.index)
	return nil
}

// verify verifies the received snapshot.
func (k *snapshotSink) verify() (*restoredState, error) {
	if k.incoming == nil {
		return nil, &snapshot.Error{Part: snapshot.PartHead, Err: errors.New("it is empty")}
	}
	if applied := k.store.replica.index.Load(); k.index < applied {
		err := fmt.Errorf("it ends with entry %d of Raft's log, but entry %d is applied here", k.index, applied)
		return nil, &snapshot.Error{Part: snapshot.PartHistory, Err: err}
	}
	source, err := k.incoming.reader()
	if err != nil {
		return nil, err
	}
	x, err := k.store.replica.readSnapshot(source, true)
	if err != nil {
		return nil, err
	}
	if err := checkServers(x.machine.View(), k.servers); err != nil {
		return nil, &snapshot.Error{Part: snapshot.PartHead, Err: err}
	}
	if err := k.store.replica.host.checkPlace(place{k.index, k.term, x.machine.View().TreeSize()}); err != nil {
		return nil, err
	}
	return x, nil
}

// checkServers compares the configuration of Raft that comes with a snapshot with the members in its state. Every active
// member has a vote: see withActiveVoters. Otherwise a hostile leader could take it from one node after the other, and
// nobody would request votes any more. While a node is replaced, the old one may still have its vote.
func checkServers(view *fsm.View, servers []raft.Server) error {
	if err := checkServerNames(view, servers); err != nil {
		return err
	}
	voters := map[string]bool{}
	for _, s := range servers {
		voters[string(s.ID)] = s.Suffrage == raft.Voter
	}
	missing, extra := 0, 0
	for _, m := range view.Members() {
		switch active := m.Standing() == fsm.Active; {
		case active && !voters[m.Name]:
			missing++
		case !active && voters[m.Name]:
			extra++
		}
	}
	if missing > 0 || extra > 1 {
		return fmt.Errorf("its configuration of Raft leaves out %d members, and has %d others", missing, extra)
	}
	return nil
}

// checkServerNames is the part of checkServers that holds for the snapshots of all releases. It finds damage in the
// description of a node's own snapshot, which has no checksum.
func checkServerNames(view *fsm.View, servers []raft.Server) error {
	if len(servers) == 0 {
		return errors.New("its configuration of Raft is empty")
	}
	for _, s := range servers {
		if _, known := view.MemberNamed(string(s.ID)); !known || string(s.Address) != string(s.ID) {
			return fmt.Errorf("its configuration of Raft contains %s at %s, which is not a member", s.ID, s.Address)
		}
	}
	return nil
}

// Cancel implements raft.SnapshotSink.
func (k *snapshotSink) Cancel() error {
	k.done = true
	k.store.incoming.discard(k.incoming)
	return k.SnapshotSink.Cancel()
}
