package cluster

import (
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/coding"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// Roles in a Status.
const (
	RoleLeader    = "leader"
	RoleFollower  = "follower"
	RoleCandidate = "candidate"
	RoleStopped   = "stopped"
)

// Status is the condition of a node. Peers receive everything except Peers and OnlyCalling.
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
	// VotesOnly reports that a gap or damage in its journal is the only reason. The node votes and cosigns.
	VotesOnly bool `json:"votes_only,omitempty"`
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
	// Fork describes the two histories that this node knows of. Peers find them themselves.
	Fork error `json:"-"`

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

	// CorruptParts is the number of parts of the journal that have failed their check, and UnrepairedParts the number of
	// those whose repair has failed. Repairs counts the files that were repaired since the start. RepairedAgoMs is the time
	// since the last repair, and 0 if there was none.
	CorruptParts    int    `json:"corrupt_parts,omitempty"`
	UnrepairedParts int    `json:"unrepaired_parts,omitempty"`
	Repairs         uint64 `json:"repairs,omitempty"`
	RepairedAgoMs   int64  `json:"repaired_ago_ms,omitempty"`
	// ScrubAgeMs is the time since the scrub ended its last full pass, or began its first.
	ScrubAgeMs   int64 `json:"scrub_age_ms,omitempty"`
	ScrubOverdue bool  `json:"scrub_overdue,omitempty"`

	// Links says whether the node's calls reach each peer.
	Links map[string]bool `json:"links,omitempty"`

	// OnlyCalling are the active members that call this node, and that it does not reach.
	OnlyCalling []string     `json:"only_calling,omitempty"`
	Peers       []PeerStatus `json:"peers,omitempty"`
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
	s.OnlyCalling = n.onlyCalling()
	return s
}

// ownStatus returns the status that this node sends to its peers. It takes no lock that is held during a write of the
// journal or a checkpoint, because a node on a slow disk must be able to report that it is behind.
func (n *Node) ownStatus() Status {
	final := n.FinalSize() // before the view, which then contains it
	v := n.View()
	s := Status{
		Node: n.self.Name, Version: n.config.Version, Role: RoleStopped, Entry: v.Number(), Height: v.Height(), Now: v.Now(),
		Rules: v.Rules(), Release: v.Release(), KnownRules: fsm.NewestRules().Number, TreeSize: v.TreeSize(), FinalSize: final, ReceiptsReady: n.replica.journalComplete(),
		AppliedIndex: n.replica.index.Load(), Alarms: slices.Clone(v.Alarms()), LocalAlarms: n.alarms.list(), Suspects: n.alarms.suspects(),
		ClockErrorMs: n.ClockError().Milliseconds(), BackupAt: n.backupAt.Load(), LastTickMs: -1,
	}
	next, _ := fsm.RulesNumbered(v.Rules() + 1)
	s.NextRelease = next.Release
	s.Links = linksTo(n.monitor.list(n.members.peers()))
	space := n.Space()
	s.DiskFree, s.DiskTotal = space.Free, space.Total
	if last := n.lastTick.Load(); last != 0 {
		s.LastTickMs = time.Since(time.Unix(0, last)).Milliseconds()
	}
	if !s.ReceiptsReady {
		s.MissingLeaves = s.TreeSize - min(s.TreeSize, n.journal.Size())
	}
	s.Fork = cmp.Or(n.finality.forkError(), n.contradiction().description)
	n.describeRaft(&s)
	n.describeStorage(&s)
	n.describeScrub(&s)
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

const (
	// statusesPerStream is the length of a stream. It lasts about a minute on an idle node.
	statusesPerStream = 64
	// checksPerStatus is after how many checks a node sends its status although it has no news.
	checksPerStatus = 4
)

// serveStatus sends this node's status. A caller that names an interval gets a stream, as long as its own status arrives
// here. So a peer counts as alive only while the link works in both directions.
func (n *Node) serveStatus(w http.ResponseWriter, r *http.Request) error {
	n.callers.record(peer.Caller(r.Context()))
	if r.FormValue("every_ms") == "" || !n.hearsCaller(r.Context()) {
		return writeJSON(w, n.ownStatus())
	}
	ms, err := strconv.ParseUint(r.FormValue("every_ms"), 10, 16)
	if err != nil {
		return fmt.Errorf("every_ms: %w", err)
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(n.monitor.serving, cancel)()
	// Each stream holds a packer of almost a megabyte, and a member needs only its newest.
	if earlier := n.shareOf(r).endStream.Swap(&cancel); earlier != nil {
		(*earlier)()
	}
	// After an error the answer has begun, and the caller notices that it is cut short.
	_ = n.streamStatus(ctx, w, max(time.Duration(ms)*time.Millisecond, statusEvery))
	return nil
}

// streamStatus sends lines of JSON. Unlike a [coding.Stream], its packer refers to earlier pieces, and so needs only a
// few bytes for a status.
func (n *Node) streamStatus(ctx context.Context, w http.ResponseWriter, every time.Duration) error {
	w.Header().Set("Content-Encoding", coding.Gzip)
	packer, status := gzip.NewWriter(w), n.ownStatus()
	for left := statusesPerStream - 1; ; left-- {
		if err := json.NewEncoder(packer).Encode(status); err != nil {
			return err
		}
		if left == 0 {
			return packer.Close()
		}
		if err := errors.Join(packer.Flush(), http.NewResponseController(w).Flush()); err != nil {
			return err
		}
		status = n.awaitNews(ctx, status, every)
		if ctx.Err() != nil || !n.hearsCaller(ctx) {
			return packer.Close()
		}
	}
}

// hearsCaller reports whether the peer that has made a call is still a member, and sends its status.
func (n *Node) hearsCaller(ctx context.Context) bool {
	caller := peer.Caller(ctx)
	return n.members.mayCall(caller) && n.monitor.heardWithin(caller, statusTimeout)
}

// awaitNews returns this node's status as soon as it has news for peers, or after some checks without any.
func (n *Node) awaitNews(ctx context.Context, sent Status, every time.Duration) Status {
	status := sent
	for range checksPerStatus {
		if !pause(ctx, every) {
			break
		}
		if status = n.ownStatus(); status.news() != sent.news() || !maps.Equal(status.Links, sent.Links) {
			break
		}
	}
	return status
}

// statusNews is the part of a status on which peers act at once.
type statusNews struct {
	entry, term  uint64
	role, leader string
	ready        bool
}

func (s Status) news() statusNews {
	return statusNews{entry: s.Entry, term: s.Term, role: s.Role, leader: s.Leader, ready: len(s.NotReady) == 0}
}
