package cluster

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/internal/storagewatch"
	"github.com/tallyvault/tallyvault/cluster/raftguard"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// newGuard returns the guard that protects Raft from hostile members.
func (n *Node) newGuard() *raftguard.Guard {
	return raftguard.New(raftguard.Config{
		Cluster: n.config.Genesis.Cluster, Self: n.self.Name, Key: n.config.NodeKey,
		MaxCommandBytes: termLen + fsm.MaxEntryBytes, ElectionTimeout: n.config.RaftTimeout, IdleLimit: n.config.idleLimit(),
		Committee: n.electorate, Term: n.raftTerm, Applied: n.lastApplied, Progress: n.progress, Servers: n.servers, NeedsSnapshot: n.lacksStart,
		Excused: n.doubtsClock, SnapshotFile: n.snapshotFile, OnRefused: n.refused, OnSnapshotRefused: n.followerRefused.fire,
	})
}

// snapshotFile creates the file for an arriving snapshot. The guard passes its error to refused.
func (n *Node) snapshotFile(length int64) (*os.File, error) {
	return n.consensus.incoming.arrive(length)
}

// maxReason limits the text of a refusal in the log, in bytes. The sender chooses some of its words.
const maxReason = 200

// refused records a message of another member that the guard did not pass to Raft.
func (n *Node) refused(member string, reason error) {
	if crash, ok := errors.AsType[*raftguard.Crash](reason); ok && n.refusals.due("panic "+member, crash.Error()) > 0 {
		n.config.Logger.Error("a message to Raft caused a panic; report this fault of the program", "peer", member, "panic", crash.Cause, "stack", string(crash.Stack))
	}
	if storagefault.OfFile(reason) { // the guard writes no other file
		n.storage.Report(storagewatch.Receive, reason)
	}
	if errors.Is(reason, raftguard.ErrOtherHistory) {
		n.contradictedBy(member)
	}
	_, misconduct := errors.AsType[*raftguard.Misconduct](reason)
	n.refusedMessage(member, reason, misconduct)
}

// refusedMessage counts and logs a refused message, and names a hostile sender.
func (n *Node) refusedMessage(member string, reason error, misconduct bool) {
	level, message := slog.LevelInfo, "refused a message to Raft, as it happens around starts and elections"
	if misconduct {
		n.alarms.suspect(member)
		level, message = slog.LevelError, "refused a message to Raft that no honest program sends"
	}
	n.nodeMetrics.RaftRefused(member, misconduct)
	text := reason.Error()
	text = strings.ToValidUTF8(text[:min(len(text), maxReason)], "")
	if times := n.refusals.due(level.String()+" "+member, text); times > 0 {
		n.config.Logger.Log(context.Background(), level, message, "peer", member, "reason", text, "times", times)
	}
}

// newTransport returns the transport for a run of Raft.
func (n *Node) newTransport() raft.Transport {
	return n.guard.Transport(raft.NetworkTransportConfig{
		Stream: n.raftHeld.stream(n.port.Raft()), MaxPool: transportPool, Timeout: transportTimeout, Logger: raftLogger(n.config.Logger),
	})
}

// raftTerm returns Raft's term, also before Raft is opened.
func (n *Node) raftTerm() uint64 {
	if run := n.consensus.current.Load(); run != nil {
		return run.raft.CurrentTerm()
	}
	term, _ := n.raftStore.GetUint64(raftTerm) // a new node has none
	return term
}

// lastApplied returns the index of the last entry of Raft's log that this node has applied, or had applied when it
// last cosigned before a restart.
func (n *Node) lastApplied() uint64 { return max(n.replica.index.Load(), n.finality.signer.Applied()) }

// servers returns Raft's latest configuration. It returns false while Raft is starting.
func (n *Node) servers() (c raft.Configuration, running bool) {
	if n.consensus == nil { // in a dry run of a fresh directory
		return c, false
	}
	if run := n.consensus.current.Load(); run != nil {
		return run.raft.GetConfiguration().Configuration(), true
	}
	return c, false
}

// progress returns the number of the last log entry that an honest member is sure to have applied.
func (n *Node) progress() uint64 {
	entries := []uint64{n.View().Number()}
	for _, p := range n.monitor.list(n.members.peers()) {
		if p.Reached {
			entries = append(entries, p.Status.Entry)
		}
	}
	slices.Sort(entries)
	return entries[max(0, len(entries)-1-n.members.faulty())]
}
