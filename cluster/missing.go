package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
)

// keptEvery is the number of fetched records after which the journal is synced. That of a segment lets it seal each one.
const keptEvery = 1 << 14

// keptAfter is the time after which it is synced on a slow link, where those records take minutes.
const keptAfter = 5 * time.Second

// A recordSource is the journal of a peer. Nothing that it returns is believed.
type recordSource interface {
	// records returns the first leaves or outcomes of a range, at least one.
	records(path string, from, to uint64) ([][]byte, error)
	continues(size, old uint64) (tlog.TreeProof, error)
}

// missingRecords fills a journal up to a state, piece by piece. It writes a piece only when it is verified, because a
// journal never removes anything, and what it has written stays after an error.
type missingRecords struct {
	journal *journal.Journal
	checked fsm.OutcomeCheck // stands behind outcomes that are in the journal
	synced  time.Time
}

// kept returns the number of records in the journal.
func (m *missingRecords) kept() uint64 { return m.journal.Size() + m.journal.OutcomeCount() }

// An ownError is no fault of a peer.
type ownError struct{ error }

func (e ownError) Unwrap() error { return e.error }

func own(err error) error {
	if err == nil {
		return nil
	}
	return ownError{err}
}

// fetch fetches the leaves that the journal lacks, and then the outcomes.
func (m *missingRecords) fetch(from recordSource, target *fsm.View) error {
	for m.journal.Size() < target.TreeSize() {
		if err := m.fetchLeaves(from, target); err != nil {
			return fmt.Errorf("fetch leaves: %w", err)
		}
	}
	if err := m.fetchOutcomes(from, target); err != nil {
		return fmt.Errorf("fetch outcomes: %w", err)
	}
	return nil
}

// fetchLeaves fetches the next leaves, with a proof that the target's tree continues them.
func (m *missingRecords) fetchLeaves(from recordSource, target *fsm.View) error {
	edge := m.journal.Edge()
	first := edge.Size()
	leaves, err := from.records(pathLeaves, first, target.TreeSize())
	if err != nil {
		return err
	}
	hashes := make([]tlog.Hash, len(leaves))
	for i, leaf := range leaves {
		hashes[i] = tlog.RecordHash(leaf)
		edge.Append(hashes[i])
	}
	var path tlog.TreeProof
	if edge.Size() < target.TreeSize() {
		if path, err = from.continues(target.TreeSize(), edge.Size()); err != nil {
			return err
		}
	}
	if tlog.CheckTree(path, int64(target.TreeSize()), target.Root(), int64(edge.Size()), edge.Root()) != nil {
		return fmt.Errorf("the leaves %d to %d do not produce the root of the restored state", first, edge.Size())
	}
	for i, leaf := range leaves { // the rows come first: no later attempt returns to a leaf that is written
		if err := indexReceipt(m.journal, first+uint64(i), leaf); err != nil {
			return own(err)
		}
	}
	return own(m.keep(m.journal.Append(first, leaves, hashes), first, edge.Size()))
}

// keep syncs the journal if a write without an error has completed a segment, or the last sync was long ago.
func (m *missingRecords) keep(err error, from, to uint64) error {
	if err != nil {
		return err
	}
	if from/keptEvery == to/keptEvery && time.Since(m.synced) < keptAfter {
		return nil
	}
	m.synced = time.Now()
	return m.journal.Sync()
}

// fetchOutcomes reads the journal's leaves with their outcomes, and fetches those that it lacks. It writes them at
// each cut, whose receipt proves them, and at the end, where the state does.
func (m *missingRecords) fetchOutcomes(from recordSource, target *fsm.View) error {
	if m.journal.OutcomeCount() >= target.Commands() {
		return nil
	}
	check := m.checked
	var fetched, unproven [][]byte
	var wrong error
	next := func() (record []byte, err error) {
		if check.Commands < m.journal.OutcomeCount() {
			record, err = m.journal.Outcome(check.Commands)
			return record, own(err)
		}
		if len(fetched) == 0 {
			if fetched, err = from.records(pathOutcomes, check.Commands, target.Commands()); err != nil {
				return nil, err
			}
		}
		record, fetched = fetched[0], fetched[1:]
		unproven = append(unproven, record)
		return record, nil
	}
	err := m.journal.Leaves(check.Leaves, target.TreeSize(), func(_ uint64, leaf []byte) error {
		var record []byte
		if leaf[0] == fsm.LeafCommand {
			record, wrong = next()
		}
		proven := false
		if wrong == nil {
			proven, wrong = check.Add(leaf, record)
		}
		if proven {
			wrong, unproven = m.writeOutcomes(unproven, check), nil
		}
		return wrong
	})
	switch {
	case err != nil:
		return cmp.Or(wrong, own(err))
	case check != target.OutcomeCheck():
		return errors.New("the outcomes do not produce the outcome chain of the restored state")
	}
	return m.writeOutcomes(unproven, check)
}

// writeOutcomes appends the outcomes that a check has proven, each after its rows in the index.
func (m *missingRecords) writeOutcomes(records [][]byte, proven fsm.OutcomeCheck) error {
	for _, record := range records {
		o, _ := fsm.ParseOutcome(record) // the check has parsed it
		if err := indexOutcome(m.journal, o); err != nil {
			return own(err)
		}
	}
	m.checked = proven
	first := m.journal.OutcomeCount()
	return own(m.keep(m.journal.AppendOutcomes(first, records), first, first+uint64(len(records))))
}

// indexReceipt indexes a receipt leaf by the objects that it is about.
func indexReceipt(j *journal.Journal, i uint64, leaf []byte) error {
	if len(leaf) == 0 || leaf[0] != fsm.LeafReceipt {
		return nil
	}
	_, body, err := fsm.ParseReceipt(leaf)
	if err != nil {
		return fmt.Errorf("leaf %d: %w", i, err)
	}
	return indexRefs(j, i, fsm.RefsOf(body))
}
