package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/internal/scrub"
	"github.com/tallyvault/tallyvault/cluster/internal/storagewatch"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// A dry run is a start that changes no file. New opens the same parts as always, and each keeps its writes in memory.
// DryRun then takes the steps of Run that need no peer. Repairs go to the log, as in a real start.
// Damage with which the node starts goes there as an error.

// maxDryRunLeaves limits the leaves that a dry run reads again, so that it takes seconds for a journal of any size.
const maxDryRunLeaves = 1 << 20

// maxDryRunParts limits the damaged parts of the journal that a dry run checks and reports.
const maxDryRunParts = 16

// A DryRunReport describes a directory that has passed [Node.DryRun].
type DryRunReport struct {
	// Fresh reports that no node has used the directory.
	Fresh bool
	// Entry and Leaves describe the state at the end of Raft's log. They are 0 while another process runs the node.
	Entry, Leaves uint64
	// Unchecked names the parts that the dry run has left out, each with the reason.
	Unchecked []string
}

// errDryRun refuses to run a node that cannot write.
var errDryRun = errors.New("a node that was opened for a dry run cannot take part")

// DryRun takes the place of Run for a node with [Config.DryRun]. It restores the newest snapshot, replays Raft's log
// against the journal, and checks the next signature and the books. It returns the error that would end Run, and uses no
// network. Close must follow.
func (n *Node) DryRun(ctx context.Context) (DryRunReport, error) {
	if !n.config.DryRun {
		return DryRunReport{}, errors.New("the node was not opened for a dry run")
	}
	report := DryRunReport{Fresh: n.fresh}
	if n.fresh {
		return report, nil
	}
	var err error
	switch damage := n.tailDamage(); {
	case damage != nil:
		n.config.Logger.Error("the newest snapshot needs a corrupt segment of the journal, so a start first fetches that from a peer", "error", damage)
		report.Unchecked = append(report.Unchecked, "the newest snapshot and the replay of Raft's log, because they need that segment")
	case n.raftStore == nil:
		report.Unchecked = append(report.Unchecked, "the entries of Raft's log, their replay and the index of statements, because the node runs",
			"older records of the journal, because the node runs; an audit reads them all (runbooks/alarms.md#audit-the-journal)")
		err = n.readNewestSnapshot()
	default:
		err = n.dryStart(ctx, &report)
	}
	if err == nil {
		n.repeatFailedReads()
		n.reportJournalDamage()
	}
	return report, err
}

// repeatFailedReads logs the reads of the journal that have failed on the node and still fail. Such a node is not ready.
func (n *Node) repeatFailedReads() {
	reads := storagewatch.Reads{Journal: n.journal, Path: n.dir.unreadable()}
	for _, err := range reads.StillFailing(n.raftStore == nil) {
		n.config.Logger.Error("a part of the journal cannot be read, so the node is not ready", "error", err)
	}
}

// reportJournalDamage logs the damage that the opening or the node's scrub has found, and the repairs that a start makes.
func (n *Node) reportJournalDamage() {
	parts := append(n.journal.TakeSuspects(), scrub.Saved(n.dir.scrubbed())...)
	slices.SortFunc(parts, journal.Part.Compare)
	parts = slices.Compact(parts)
	for _, p := range parts[:min(len(parts), maxDryRunParts)] {
		if err := n.journal.Check(p); err != nil {
			n.config.Logger.Error("a part of the journal has failed its check", "part", p.String(), "error", err)
		}
	}
	for _, file := range n.journal.TakeRepairs() {
		n.config.Logger.Warn("computing corrupt or missing hashes of the journal again", "file", file)
	}
}

// KnownMembers returns the active and joining members, as far as this node knows them. A joining node without a
// member list returns the nodes from which it requests one.
func (n *Node) KnownMembers() []genesis.Node { return n.members.current() }

// readNewestSnapshot checks the files of the newest snapshot. Restoring it would take as much memory as the running node has.
func (n *Node) readNewestSnapshot() error {
	store := newSnapshotStore(n.consensus.snapshots, nil, n.replica, nil)
	kept, err := store.List()
	if err != nil || len(kept) == 0 {
		return err
	}
	_, source, err := store.Open(kept[0].ID)
	if err != nil {
		return &DamagedSnapshotError{store.path(kept[0].ID), err}
	}
	return source.Close()
}

// dryStart applies everything that Raft would, and then does the first work of the node's goroutines.
func (n *Node) dryStart(ctx context.Context, report *DryRunReport) error {
	defer n.replica.digests.wait()
	store, err := n.consensus.openStores()
	if err != nil {
		return err
	}
	err = store.replay(func(uint64, uint64) error {
		select {
		case err := <-n.failed:
			return err
		default:
			return ctx.Err()
		}
	})
	if err != nil {
		return err
	}
	view := n.View()
	report.Entry, report.Leaves = view.Number(), view.TreeSize()
	if removed := removalFrom(view.Members(), n.self.Name); removed != nil {
		return removed
	}
	if !n.replica.journalComplete() {
		n.config.Logger.Info("fetching the missing end of the journal from peers", "first", n.journal.Size())
		return nil
	}
	if cut := view.Cut(); cut.Size > 0 {
		err := n.finality.signer.Check(n.finality.checkpoint(cut), n.journal.ProvenTree())
		if err != nil && !errors.Is(err, cosign.ErrOlder) {
			return err
		}
	}
	return n.dryAudit(ctx, view, report)
}

// dryAudit reads the leaves that the auditor reads after a start. The auditor waits for the repair of an unreadable one.
func (n *Node) dryAudit(ctx context.Context, view *fsm.View, report *DryRunReport) error {
	a := n.auditor
	a.checkBooks(a.load(), view)
	var err error
	if view.TreeSize() <= a.read+maxDryRunLeaves {
		err = a.compare(ctx, view)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if _, unread := errors.AsType[*unreadableError](err); !unread {
		a.onCompared(err)
	}
	if view.TreeSize() > maxDryRunLeaves {
		report.Unchecked = append(report.Unchecked, "older records of the journal, because it is long; an audit reads them all (runbooks/alarms.md#audit-the-journal)")
	} else if err := n.journal.Verify(nil); err != nil {
		n.config.Logger.Error("reads that need a part of the journal will fail", "error", err)
	}
	return nil
}

// A dryHost is a node that answers nobody and asks nobody.
type dryHost struct{ *Node }

func (dryHost) entryApplied(*appliedEntry) {}

func (dryHost) fetchProof(uint64, uint64, func(tlog.TreeProof) error) error { return errNoPeers }

// A noListener is the socket of a peer port that only dials.
type noListener struct{}

func (noListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (noListener) Close() error              { return nil }
func (noListener) Addr() net.Addr            { return &net.TCPAddr{} }

// AskPeers sends the questions of a starting node to its peers, once. It may follow [Node.DryRun].
// It returns an error if the answers would end the node: its directory is emptied or an old copy, or it was
// replaced. A fork is an error too. If too few peers answer, it returns what the node would wait for.
func (n *Node) AskPeers(ctx context.Context) (waitsFor string, err error) {
	if n.members.lacksSelf() {
		if waitsFor, err := n.requestAdmission(ctx); waitsFor != "" || err != nil {
			return waitsFor, err
		}
	}
	if !n.fresh && (n.raftStore == nil || n.finality.hasForked()) {
		return "", n.finality.forkError() // the node has called them itself
	}
	if e := n.findNewerEra(ctx); e != nil {
		return "", n.removedByEra(e)
	}
	if removed := n.reportedRemoval(ctx); removed != nil {
		return "", removed
	}
	isNew, err := n.isNew()
	switch {
	case err != nil:
		return "", err
	case isNew && n.config.Join != nil:
		return "", nil
	case isNew:
		allowed, waiting, err := n.requestFirstStart(ctx)
		if allowed || err != nil {
			return "", err
		}
		return "permission to start, from " + strings.Join(waiting, ", "), nil
	}
	confirmed := 0
	for _, r := range callAll(ctx, n.members.peers(), n.members.faulty(), n.requestSigned) {
		if r.err != nil {
			continue
		}
		n.compareHistory(ctx, r.answer.historyReport)
		if err := cmp.Or(n.finality.forkError(), n.checkSigned(r.peer, r.answer.cosignatureAnswer)); err != nil {
			return "", err
		}
		confirmed++
	}
	if confirmed < n.raftHeld.needed {
		return "its peers to confirm that its data directory is not an old copy", nil
	}
	return "", nil
}

// replay restores the newest snapshot and applies the whole log, committed or not, as Raft does on a node that is elected.
// It calls applied after each batch, and stops at its error.
func (s *snapshotStore) replay(applied func(index, last uint64) error) error {
	next, err := s.restoreNewest()
	if err != nil {
		return err
	}
	last, err := s.log.LastIndex()
	if err != nil {
		return fmt.Errorf("read Raft's log: %w", err)
	}
	for next <= last {
		var batch []*raft.Log
		for ; next <= last && len(batch) < maxAppendEntries; next++ {
			l := new(raft.Log)
			if err := s.log.GetLog(next, l); err != nil {
				return fmt.Errorf("read entry %d of Raft's log: %w", next, err)
			}
			batch = append(batch, l)
		}
		s.replica.ApplyBatch(batch)
		if err := applied(next-1, last); err != nil {
			return err
		}
	}
	return nil
}

// restoreNewest installs the newest snapshot, if there is one, and returns the index of the next entry in the log.
func (s *snapshotStore) restoreNewest() (next uint64, err error) {
	kept, err := s.List()
	if err != nil || len(kept) == 0 {
		return 1, err
	}
	_, source, err := s.Open(kept[0].ID)
	if err != nil {
		return 0, s.restoreErr
	}
	defer func() { _ = source.Close() }()
	if err := (stateMachine{replica: s.replica, snapshots: s}).Restore(source); err != nil {
		return 0, s.restoreErr
	}
	return kept[0].Index + 1, nil
}
