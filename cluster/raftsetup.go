package cluster

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/logstore"
	"github.com/tallyvault/tallyvault/cluster/raftguard"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/dryrun"
)

const (
	// maxAppendEntries limits the entries in one message to a follower and in one batch
	// of Apply.
	maxAppendEntries = 64
	// keptSnapshots is how many snapshots are kept on disk.
	keptSnapshots = 2
	// transportPool and transportTimeout are the number of pooled connections and the
	// timeout for each peer.
	transportPool    = 3
	transportTimeout = 10 * time.Second
)

// openLog opens Raft's log, term and vote. It refuses a log that has lost or changed
// anything it acknowledged. The first failed write ends the node.
func (n *Node) openLog() (*logstore.Store, error) {
	return logstore.Open(logstore.Config{
		Path: n.dir.raftLog(), Watch: n.disk.begin, DryRun: n.config.DryRun,
		OnFailure: func(err error) {
			// This is logged at once, because Raft panics when it cannot save its term.
			n.config.Logger.Error("could not write Raft's log; the node ends", "error", err)
			n.fail(err)
		},
	})
}

// raftConfig derives all of Raft's settings from the node's.
func raftConfig(c Config, self string, notify chan<- bool) *raft.Config {
	r := raft.DefaultConfig()
	r.LocalID = raft.ServerID(self)
	r.Logger = raftLogger(c.Logger)
	r.NotifyCh = notify
	r.NoLegacyTelemetry = true
	r.MaxAppendEntries = maxAppendEntries
	silence := raftguard.SilenceLimit(c.RaftTimeout)
	r.HeartbeatTimeout, r.ElectionTimeout = silence, silence
	r.LeaderLeaseTimeout = silence // no read relies on the lease
	r.CommitTimeout = max(c.RaftTimeout/20, time.Millisecond)
	r.SnapshotThreshold, r.SnapshotInterval = c.SnapshotThreshold, c.SnapshotInterval
	if c.TrailingLogs > 0 {
		r.TrailingLogs = c.TrailingLogs
	}
	return r
}

// genesisServers returns the initial configuration of a cluster, which is the same on all
// nodes. The address of a server is its name; the peer port finds the network address.
func genesisServers(g *genesis.Signed) raft.Configuration {
	var out raft.Configuration
	for _, n := range g.Nodes {
		out.Servers = append(out.Servers, raft.Server{ID: raft.ServerID(n.Name), Address: raft.ServerAddress(n.Name)})
	}
	return out
}

// openSnapshots opens Raft's snapshots, and removes those that a crash left unfinished.
func (n *Node) openSnapshots() (*snapshotFiles, error) {
	s, err := inspectSnapshotFiles(n.dir.raft())
	if err != nil {
		return nil, err
	}
	if unfinished := s.unfinished(); len(unfinished) > 0 && n.raftStore != nil {
		n.config.Logger.Info("removing snapshots that a crash left unfinished", "names", unfinished)
	}
	if n.config.DryRun {
		return s, dryrun.Disk{Dry: true}.MkdirAll(s.dir)
	}
	return s, s.cleanUp()
}

// newConsensus prepares the stores, settings and transport for Raft.
func (n *Node) newConsensus() (*consensus, error) {
	snapshots, err := n.openSnapshots()
	if err != nil {
		return nil, err
	}
	c := &consensus{
		log: n.raftStore, snapshots: snapshots, replica: n.replica, storage: n.storage,
		incoming: &incomingSnapshots{
			path: n.dir.incoming(), dir: n.dir.refused(), leader: n.leader, clock: n.config.Clock,
			space: func() (uint64, error) { return snapshotSpace(n.config.Dir) }, refused: n.snapshotRefused,
		},
		newConfig:    func(notify chan<- bool) *raft.Config { return raftConfig(n.config, n.self.Name, notify) },
		newTransport: n.newTransport, floor: n.lastApplied, guard: n.guard, term: n.raftTerm,
	}
	kept, err := c.incoming.refusedFiles()
	if err != nil {
		return nil, err
	}
	if len(kept) > 0 {
		// These were refused before a restart. An operator must look at them and move
		// them away.
		n.alarms.raise(AlarmSnapshot)
	}
	// A joining node gets Raft's configuration from the leader that admits it.
	if n.config.Join == nil {
		c.servers = genesisServers(n.config.Genesis)
	}
	return c, nil
}
