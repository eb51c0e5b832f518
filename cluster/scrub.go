package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cluster/internal/scrub"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// scrubStep is the shortest time between two parts that the scrub checks, in proportion to Raft's timeout.
const scrubStep = time.Second

// openJournal opens the node's journal, with the damage that the scrub can repair.
func (n *Node) openJournal(dryRun bool) (*journal.Journal, error) {
	return journal.OpenForNode(n.dir.journal(), journal.NodeOptions{DryRun: dryRun, ShortSegments: n.config.shortSegments})
}

func (n *Node) newScrubber() *scrub.Scrubber {
	var load loadMeter
	return scrub.New(scrub.Config{
		Journal: n.journal, Path: n.dir.scrubbed(), Step: scrubStep * n.config.timeScale(), Peers: scrubPeers{n},
		PutRows:  func(kind journal.PartKind, from, to uint64) error { return indexAgain(n.journal, kind, from, to) },
		Complete: n.replica.journalComplete, Busy: func() bool { return load.isBusy(n.replica) },
		OnAltered: func() { n.alarms.raise(AlarmJournal) },
		Clock:     n.config.Clock, Faults: n.storage, Log: n.config.Logger,
	})
}

// indexAgain puts the index rows of some records.
func indexAgain(j *journal.Journal, kind journal.PartKind, from, to uint64) error {
	if kind == journal.PartLeaves {
		return j.Leaves(from, to, func(i uint64, leaf []byte) error { return indexReceipt(j, i, leaf) })
	}
	return j.Outcomes(from, to, func(ordinal uint64, record []byte) error {
		o, err := fsm.ParseOutcome(record)
		if err != nil {
			return fmt.Errorf("outcome record %d: %w", ordinal, err)
		}
		return indexOutcome(j, o)
	})
}

// scrubPeers implements [scrub.Peers].
type scrubPeers struct{ node *Node }

func (p scrubPeers) Names() []string { return p.node.members.peers() }
func (p scrubPeers) Faulty() int     { return p.node.members.faulty() }

func (p scrubPeers) Records(ctx context.Context, peer string, kind journal.PartKind, from, to uint64) (records [][]byte, err error) {
	path := pathLeaves
	if kind == journal.PartOutcomes {
		path = pathOutcomes
	}
	ctx, cancel := transfer.WithTimeout(ctx, backfillPatience)
	defer cancel()
	for from < to {
		next, err := p.node.calls.records(ctx, peer, path, from, to, func(record []byte) error {
			records = append(records, record)
			return nil
		})
		if err != nil {
			return nil, err
		}
		if next == from {
			return nil, fmt.Errorf("its records end at %d", next)
		}
		from = next
	}
	return records, nil
}

// describeScrub adds the state of the scrub to a status.
func (n *Node) describeScrub(s *Status) {
	if n.scrubber == nil { // in a dry run
		return
	}
	status, now := n.scrubber.Status(), n.config.Clock()
	s.CorruptParts, s.UnrepairedParts, s.Repairs = status.Damaged, status.Unrepaired, status.Repairs
	s.ScrubAgeMs, s.ScrubOverdue = max(now.Sub(status.PassedAt), 0).Milliseconds(), now.After(status.DueAt)
	if !status.RepairedAt.IsZero() {
		s.RepairedAgoMs = max(now.Sub(status.RepairedAt).Milliseconds(), 1)
	}
}

// newestTail returns the leaves that the newest snapshot takes from the journal. Opening the snapshot reports all errors.
func (n *Node) newestTail() (from, to uint64) {
	kept, err := n.consensus.snapshots.List()
	if err != nil || len(kept) == 0 {
		return 0, 0
	}
	tail, err := n.consensus.snapshots.tailReference(kept[0].ID)
	if err != nil || tail == nil || tail.from > tail.to || tail.to > n.journal.Size() {
		return 0, 0
	}
	return tail.from, tail.to
}

// suspectTail makes the scrub check the tail of the newest snapshot first.
func (n *Node) suspectTail() {
	from, to := n.newestTail()
	size := n.journal.SegmentRecords()
	for number := from / size; number*size < to; number++ {
		n.journal.Suspect(journal.Part{Kind: journal.PartLeaves, Number: number})
	}
}

// tailDamage returns the repairable damage that keeps the newest snapshot from being restored, or nil.
func (n *Node) tailDamage() error {
	from, to := n.newestTail()
	if err := n.journal.Leaves(from, to, func(uint64, []byte) error { return nil }); journal.IsRepairable(err) {
		return err
	}
	return nil
}

// awaitTail waits until the newest snapshot can be restored. Raft gives up at its first attempt.
func (n *Node) awaitTail(ctx context.Context) error {
	if !await(ctx, n.scrubber.SuspectsChecked()) {
		return ctx.Err()
	}
	if n.scrubber.Status().Damaged == 0 || n.tailDamage() == nil {
		return nil
	}
	text := "for an intact copy of a segment of its journal, which its newest snapshot needs"
	n.config.Logger.Warn("this node waits " + text)
	n.waitingFor.Store(&text)
	defer n.waitingFor.Store(nil)
	for n.tailDamage() != nil {
		if !pause(ctx, scrubStep*n.config.timeScale()) {
			return ctx.Err()
		}
	}
	return nil
}
