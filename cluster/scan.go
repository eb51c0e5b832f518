package cluster

import (
	"errors"
	"fmt"
	"sort"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
)

// A Scan reads the journal's leaves in order, each command with its outcome. Leaves and
// outcomes are two sequences in the same order, so a scan finds its position in the
// outcomes once, by binary search, and counts from there on. It holds no resources and
// must be used by one goroutine.
type Scan struct {
	journal *journal.Journal
	leaf    uint64 // the next one
	ordinal uint64 // of the first command at or after it
}

// A ScannedLeaf is valid only during the call that receives it.
type ScannedLeaf struct {
	Leaf uint64
	Text []byte

	journal *journal.Journal
	ordinal uint64
}

// readOutcome reads an outcome that must be in the journal.
func readOutcome(j *journal.Journal, ordinal uint64) (*fsm.Outcome, error) {
	record, err := j.Outcome(ordinal)
	if err != nil {
		return nil, err
	}
	return fsm.ParseOutcome(record)
}

// Outcome returns the outcome of the command in this leaf.
func (s ScannedLeaf) Outcome() (*fsm.Outcome, error) {
	o, err := readOutcome(s.journal, s.ordinal)
	if err != nil {
		return nil, fmt.Errorf("outcome of the command in leaf %d: %w", s.Leaf, err)
	}
	if o.Leaf != s.Leaf {
		return nil, fmt.Errorf("outcome %d belongs to leaf %d, not to the command in leaf %d", s.ordinal, o.Leaf, s.Leaf)
	}
	return o, nil
}

// ScanLimit returns the number of leaves that a scan can read with their outcomes. It
// drops to 0 while this node fetches missing parts of its journal.
func (n *Node) ScanLimit() uint64 {
	// The view comes first: if the journal is complete afterwards, it holds all leaves of
	// that view.
	size := n.View().TreeSize()
	if !n.replica.journalComplete() {
		return 0
	}
	return size
}

// Scan starts a scan at a leaf below ScanLimit, or at ScanLimit itself. The outcome of a
// later leaf cannot be located yet.
func (n *Node) Scan(from uint64) (*Scan, error) {
	var failed error
	ordinal := sort.Search(int(n.journal.OutcomeCount()), func(i int) bool {
		o, err := readOutcome(n.journal, uint64(i))
		failed = errors.Join(failed, err)
		return err != nil || o.Leaf >= from
	})
	if failed != nil {
		return nil, fmt.Errorf("find the outcomes from leaf %d on: %w", from, failed)
	}
	return &Scan{journal: n.journal, leaf: from, ordinal: uint64(ordinal)}, nil
}

// Position returns the number of the next leaf.
func (s *Scan) Position() uint64 { return s.leaf }

// Read calls fn for the leaves up to end, which must not exceed ScanLimit, until fn
// returns more == false.
func (s *Scan) Read(end uint64, fn func(ScannedLeaf) (more bool, err error)) error {
	err := s.journal.Leaves(s.leaf, end, func(i uint64, text []byte) error {
		more, err := fn(ScannedLeaf{Leaf: i, Text: text, journal: s.journal, ordinal: s.ordinal})
		if err != nil {
			return err
		}
		s.leaf = i + 1
		if len(text) > 0 && text[0] == fsm.LeafCommand {
			s.ordinal++
		}
		if !more {
			return errStopReading
		}
		return nil
	})
	if errors.Is(err, errStopReading) {
		return nil
	}
	return err
}
