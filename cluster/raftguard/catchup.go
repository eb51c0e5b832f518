package raftguard

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

const (
	// A message of entries should take messageTakes on the link to its follower, and may have leastEntriesBytes on any.
	messageTakes      = 4 * time.Second
	leastEntriesBytes = 128 << 10
	// keepLogFor is how long a leader keeps entries for a follower that is behind and stores none.
	keepLogFor = time.Minute
)

// deliveries has what a leader knows about the way to each follower. The zero value is ready.
type deliveries struct {
	mu        sync.Mutex
	followers map[string]*delivery
}

// A delivery is the state of one follower.
type delivery struct {
	portion transfer.Portion // bytes of entries in a message
	kept    *keptLog         // nil unless it has received a snapshot
}

// A keptLog is the part of the log that a follower needs after a snapshot. Without it, a follower whose snapshot takes longer
// than the leader needs for the next one would receive snapshots for ever. It remains after the follower has all entries,
// because its line may still carry the journal, and break again. Each stored entry renews it.
type keptLog struct {
	term    uint64
	from    uint64    // the last entry that the follower has
	until   time.Time // zero while the snapshot is under way
	current bool      // the follower has all committed entries
}

// update calls f with the state of a follower, under the lock.
func (d *deliveries) update(follower string, f func(*delivery)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.followers == nil {
		d.followers = map[string]*delivery{}
	}
	if d.followers[follower] == nil {
		d.followers[follower] = &delivery{portion: transfer.Portion{Least: leastEntriesBytes, Most: peer.MaxEntriesBytes, Takes: messageTakes}}
	}
	f(d.followers[follower])
}

// entriesBytes returns how many bytes of entries the next message to a follower may have.
func (d *deliveries) entriesBytes(follower string) (bytes int) {
	d.update(follower, func(x *delivery) { bytes = x.portion.Size() })
	return bytes
}

// answered records the end of a message that was sent at a time.
func (d *deliveries) answered(follower string, m *raft.AppendEntriesRequest, sent time.Time, stored bool) {
	d.update(follower, func(x *delivery) {
		if !stored {
			x.portion.Failed()
			return
		}
		x.portion.Done(bytesOf(m), time.Since(sent))
		if last := m.PrevLogEntry + uint64(len(m.Entries)); x.kept != nil && last > x.kept.from {
			x.kept = &keptLog{term: m.Term, from: last, until: time.Now().Add(keepLogFor), current: last >= m.LeaderCommitIndex}
		}
	})
}

// bytesOf returns the length of the entries in a message.
func bytesOf(m *raft.AppendEntriesRequest) (bytes int) {
	for _, l := range m.Entries {
		bytes += len(l.Data)
	}
	return bytes
}

// stopped records that a follower does not run. If it had all entries, it is like any other stopped node from then on.
func (d *deliveries) stopped(follower string) {
	d.update(follower, func(x *delivery) {
		if x.kept != nil && x.kept.current {
			x.kept = nil
		}
	})
}

// keepLog keeps the entries after a snapshot. The caller reports the end of the snapshot to the returned function.
func (d *deliveries) keepLog(follower string, m *raft.InstallSnapshotRequest) (ended func(installed bool)) {
	d.update(follower, func(x *delivery) { x.kept = &keptLog{term: m.Term, from: m.LastLogIndex} })
	return func(installed bool) {
		d.update(follower, func(x *delivery) {
			x.kept = nil
			if installed {
				x.kept = &keptLog{term: m.Term, from: m.LastLogIndex, until: time.Now().Add(keepLogFor)}
			}
		})
	}
}

// FirstNeeded returns the first entry of the log that a follower needs after a snapshot from this node, if there is one.
// A hostile follower may need its entries for ever.
func (g *Guard) FirstNeeded() (index uint64, needed bool) {
	term := g.Term()
	g.deliveries.mu.Lock()
	defer g.deliveries.mu.Unlock()
	for _, x := range g.deliveries.followers {
		if x.kept.applies(term) && (!needed || x.kept.from < index) {
			index, needed = x.kept.from, true
		}
	}
	return index, needed
}

func (k *keptLog) applies(term uint64) bool {
	if k == nil || k.term != term {
		return false
	}
	return k.until.IsZero() || time.Now().Before(k.until)
}
