package cluster

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// Roles in a Status.
const (
	RoleLeader    = "leader"
	RoleFollower  = "follower"
	RoleCandidate = "candidate"
	RoleStopped   = "stopped"
)

// Status is the condition of a node. Peers receive everything except Peers.
type Status struct {
	Node    string `json:"node"`
	Version string `json:"version"`
	Role    string `json:"role"`
	Leader  string `json:"leader"` // "" if unknown
	Term    uint64 `json:"term"`

	// These are Raft's indices. AppliedIndex is the last one that the state machine has
	// applied, which may be far behind the index that Raft calls applied.
	LogIndex     uint64 `json:"log_index"`
	CommitIndex  uint64 `json:"commit_index"`
	AppliedIndex uint64 `json:"applied_index"`

	Entry  uint64 `json:"entry"` // number of the last applied entry
	Height uint64 `json:"height"`
	// Rules is the number of the active rules, and Release the first release that knows them, if
	// they were activated. KnownRules are the newest rules that the node's program knows, and
	// NextRelease the first release with the rules after the active ones, if it knows those.
	Rules       uint32 `json:"rules"`
	Release     string `json:"release,omitempty"`
	KnownRules  uint32 `json:"known_rules"`
	NextRelease string `json:"next_release,omitempty"`
	Now         int64  `json:"now"` // replicated time, unix ms
	TreeSize    uint64 `json:"tree_size"`
	FinalSize   uint64 `json:"final_size"`
	// Lag is how many committed entries the state machine has not applied yet, also those that have not arrived here.
	// LagMs is the replicated time that they span. Behind reports that this is too much for a ready node.
	Lag    uint64 `json:"lag"`
	LagMs  int64  `json:"lag_ms,omitempty"`
	Behind bool   `json:"behind,omitempty"`
	// NotReady has the reasons of [Node.Ready].
	NotReady []string `json:"not_ready,omitempty"`
	// LastTickMs is the time since the last tick was applied here, or -1 before the
	// first.
	LastTickMs int64 `json:"last_tick_ms"`

	// ReceiptsReady reports whether the journal is complete, so that proofs can be
	// served.
	ReceiptsReady bool     `json:"receipts_ready"`
	MissingLeaves uint64   `json:"missing_leaves,omitempty"` // of TreeSize, while it is not
	Alarms        []string `json:"alarms"`                   // replicated, the same on all nodes
	LocalAlarms   []string `json:"local_alarms"`             // of this node alone
	// Suspects are the members that AlarmHostile is about.
	Suspects []string `json:"suspects,omitempty"`

	// ClockErrorMs is the node's clock minus the committee's time. The disk is that of the
	// node's directory; a total of 0 means that its size is unknown.
	ClockErrorMs int64  `json:"clock_error_ms"`
	DiskFree     uint64 `json:"disk_free"`
	DiskTotal    uint64 `json:"disk_total"`
	// BackupAt is when a backup of the journal was last reported to this node, in unix ms; 0 if never.
	BackupAt int64 `json:"backup_at"`

	// Faults are the errors of storage that the node has survived.
	Faults []storagefault.Fault `json:"faults,omitempty"`
	// SnapshotOffered is the length in bytes of a snapshot that the node has just refused, as the leader states it.
	// SnapshotRoom is the length that the free disk space allowed.
	SnapshotOffered uint64 `json:"snapshot_offered,omitempty"`
	SnapshotRoom    uint64 `json:"snapshot_room,omitempty"`
	// SnapshotLag is the number of applied entries that no snapshot covers. SnapshotOverdueMs is the time for which
	// a snapshot has been due, and 0 until that is too long.
	SnapshotLag       uint64 `json:"snapshot_lag,omitempty"`
	SnapshotOverdueMs int64  `json:"snapshot_overdue_ms,omitempty"`
	// AuditLag is the number of leaves that the node's auditor has not compared with the ledger, and AuditLateMs the time
	// by which it is late.
	AuditLag     uint64 `json:"audit_lag,omitempty"`
	AuditLateMs  int64  `json:"audit_late_ms,omitempty"`
	AuditStopped bool   `json:"audit_stopped,omitempty"`

	Peers []PeerStatus `json:"peers,omitempty"`
}

// PeerStatus is the last status that a peer sent.
type PeerStatus struct {
	Name string        `json:"name"`
	Seen bool          `json:"seen"`   // whether the peer has ever answered
	Ago  time.Duration `json:"ago_ns"` // time since its last answer
	// Reached says that the answer is so new that the peer counts as running. How new depends on
	// Raft's timeout.
	Reached bool   `json:"reached"`
	Status  Status `json:"status"`
}

// Status returns the status of this node and the last status of its peers.
func (n *Node) Status() Status {
	s := n.ownStatus()
	s.Peers = n.monitor.list(n.members.peers())
	return s
}

// ownStatus returns the status that this node sends to its peers. It takes no lock that is held during a write of the
// journal or a checkpoint, because a node on a slow disk must be able to report that it is behind.
func (n *Node) ownStatus() Status {
	final := n.FinalSize() // before the view, which then contains it
	v := n.View()
	s := Status{
		Node: n.self.Name, Version: n.config.Version, Role: RoleStopped, Entry: v.Number(), Height: v.Height(), Now: v.Now(),
		Rules: v.Rules(), Release: v.Release(), KnownRules: fsm.NewestRules().Number, TreeSize: v.TreeSize(), FinalSize: final, ReceiptsReady: !n.replica.hasGap.Load(),
		AppliedIndex: n.replica.index.Load(), Alarms: slices.Clone(v.Alarms()), LocalAlarms: n.alarms.list(), Suspects: n.alarms.suspects(),
		ClockErrorMs: n.ClockError().Milliseconds(), BackupAt: n.backupAt.Load(), LastTickMs: -1,
	}
	next, _ := fsm.RulesNumbered(v.Rules() + 1)
	s.NextRelease = next.Release
	space := n.Space()
	s.DiskFree, s.DiskTotal = space.Free, space.Total
	if last := n.lastTick.Load(); last != 0 {
		s.LastTickMs = time.Since(time.Unix(0, last)).Milliseconds()
	}
	if !s.ReceiptsReady {
		s.MissingLeaves = s.TreeSize - min(s.TreeSize, n.journal.Size())
	}
	n.describeRaft(&s)
	n.describeStorage(&s)
	n.auditor.describe(&s)
	n.judgeReadiness(&s)
	return s
}

// describeRaft adds the node's role and Raft's figures to a status.
func (n *Node) describeRaft(s *Status) {
	r := n.raft.Load()
	if r == nil {
		return
	}
	s.Leader, s.Term = n.leader(), r.CurrentTerm()
	s.LogIndex, s.CommitIndex = r.LastIndex(), r.CommitIndex()
	select {
	case <-n.raftStopped: // a heartbeat during the shutdown can set the library's state back to follower
		return
	default:
	}
	switch r.State() {
	case raft.Leader:
		s.Role = RoleLeader
	case raft.Follower:
		s.Role = RoleFollower
	case raft.Candidate:
		s.Role = RoleCandidate
	case raft.Shutdown:
	}
}
