package cluster

import (
	"errors"
	"fmt"
	"io"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// missingRecords are the records that a journal lacks up to a state: leaves from
// firstLeaf on and outcomes from firstOutcome on, as far as they have been fetched. edge
// and chain cover them.
type missingRecords struct {
	journal      *journal.Journal
	target       *fsm.View
	firstLeaf    uint64
	firstOutcome uint64
	edge         proof.Edge
	chain        [32]byte
	leaves       *staging
	outcomes     *staging
}

// newMissingRecords starts at the end of the journal. The caller must call remove.
func newMissingRecords(j *journal.Journal, target *fsm.View, path string) (_ *missingRecords, err error) {
	m := &missingRecords{journal: j, target: target, firstLeaf: j.Size(), firstOutcome: j.OutcomeCount()}
	if m.edge, err = journalEdge(j); err != nil {
		return nil, err
	}
	if m.chain, err = journalChain(j); err != nil {
		return nil, err
	}
	if m.leaves, err = createStaging(path + ".leaves"); err != nil {
		return nil, err
	}
	if m.outcomes, err = createStaging(path + ".outcomes"); err != nil {
		m.leaves.remove()
		return nil, err
	}
	return m, nil
}

func (m *missingRecords) remove() {
	m.leaves.remove()
	m.outcomes.remove()
}

// journalEdge returns the tree edge of the journal: the hashes on the right border of its
// Merkle tree.
func journalEdge(j *journal.Journal) (proof.Edge, error) {
	size := j.Size()
	var indexes []int64
	for level := 62; level >= 0; level-- {
		if size>>level&1 == 1 {
			indexes = append(indexes, tlog.StoredHashIndex(level, int64(size>>level)-1))
		}
	}
	hashes, err := j.ReadHashes(indexes)
	if err != nil {
		return proof.Edge{}, fmt.Errorf("read the journal's edge: %w", err)
	}
	return proof.NewEdge(size, hashes)
}

// journalChain computes the outcome chain over the journal's outcomes.
func journalChain(j *journal.Journal) ([32]byte, error) {
	var chain [32]byte
	err := j.Outcomes(0, j.OutcomeCount(), func(_ uint64, record []byte) error {
		o, err := fsm.ParseOutcome(record)
		if err != nil {
			return err
		}
		chain = o.Link(chain)
		return nil
	})
	if err != nil {
		return chain, fmt.Errorf("read the journal's outcomes: %w", err)
	}
	return chain, nil
}

func (m *missingRecords) addLeaf(leaf []byte) error {
	m.edge.Append(tlog.RecordHash(leaf))
	return m.leaves.put(leaf)
}

func (m *missingRecords) addOutcome(record []byte) error {
	o, err := fsm.ParseOutcome(record)
	if err != nil {
		return err
	}
	if want := m.firstOutcome + m.outcomes.count; o.Ordinal != want {
		return fmt.Errorf("outcome %d came instead of %d", o.Ordinal, want)
	}
	m.chain = o.Link(m.chain)
	return m.outcomes.put(record)
}

// check verifies the fetched records against the restored state.
func (m *missingRecords) check() error {
	if m.edge.Root() != m.target.Root() {
		return errors.New("the leaves do not produce the root of the restored state")
	}
	if m.chain != m.target.OutcomeChain() {
		return errors.New("the outcomes do not produce the outcome chain of the restored state")
	}
	return m.matchOutcomes()
}

// matchOutcomes checks that there is one outcome for each command leaf, in the same
// order.
func (m *missingRecords) matchOutcomes() error {
	next, err := m.outcomes.records()
	if err != nil {
		return err
	}
	pair := func(i uint64, leaf []byte) error {
		id, ok := leafIdentity(leaf)
		if !ok {
			return nil
		}
		record, err := next()
		if err != nil {
			return fmt.Errorf("the outcome of the command at leaf %d is missing: %w", i, err)
		}
		o, err := fsm.ParseOutcome(record)
		if err == nil && (o.Leaf != i || o.ID != id) {
			err = fmt.Errorf("outcome %d does not belong to the command at leaf %d", o.Ordinal, i)
		}
		return err
	}
	// The journal may end with commands whose outcomes it lacks.
	from, err := m.firstWithoutOutcome()
	if err != nil {
		return err
	}
	if err := m.journal.Leaves(from, m.firstLeaf, pair); err != nil {
		return err
	}
	err = m.leaves.each(func(n uint64, leaf []byte) error { return pair(m.firstLeaf+n, leaf) })
	if err != nil {
		return err
	}
	if _, err := next(); !errors.Is(err, io.EOF) {
		return errors.New("there are more outcomes than commands")
	}
	return nil
}

// firstWithoutOutcome returns the number of the leaf after the last command with an
// outcome in the journal.
func (m *missingRecords) firstWithoutOutcome() (uint64, error) {
	if m.firstOutcome == 0 {
		return 0, nil
	}
	o, err := readOutcome(m.journal, m.firstOutcome-1)
	if err != nil {
		return 0, err
	}
	return o.Leaf + 1, nil
}

// leafIdentity returns the identity of the command in a leaf, if there is one.
func leafIdentity(leaf []byte) (fsm.Identity, bool) {
	if len(leaf) == 0 || leaf[0] != fsm.LeafCommand {
		return fsm.Identity{}, false
	}
	c, err := fsm.ParseFrame(leaf[1:])
	if err != nil {
		return fsm.Identity{}, false
	}
	return c.Identity(), true
}

// write appends the verified records to the journal. After a crash in between, the
// journal has a prefix of them, and the next backfill continues from there. So the index
// rows of a record are written before the record itself.
func (m *missingRecords) write() error {
	err := m.leaves.each(func(n uint64, leaf []byte) error {
		i := m.firstLeaf + n
		if err := indexReceipt(m.journal, i, leaf); err != nil {
			return err
		}
		return m.journal.Append(i, [][]byte{leaf}, []tlog.Hash{tlog.RecordHash(leaf)})
	})
	if err != nil {
		return err
	}
	return m.outcomes.each(func(n uint64, record []byte) error {
		o, err := fsm.ParseOutcome(record)
		if err != nil {
			return err
		}
		if err := indexOutcome(m.journal, o); err != nil {
			return err
		}
		return m.journal.AppendOutcomes(m.firstOutcome+n, [][]byte{record})
	})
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
