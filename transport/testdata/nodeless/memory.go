package nodeless

import (
	"bytes"
	"context"
	"crypto"
	"crypto/rand"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sort"
	"sync"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/inbox"
)

// Memory is a node without Raft: a state machine with its journal in memory, and a real index and inbox.
// All its leaves count as final.
type Memory struct {
	Node    // the methods that no test has needed
	Machine *fsm.Machine
	Inbox   *inbox.Inbox
	Leaves  [][]byte
	// Checkpoint returns the cosigned note of the whole journal.
	Checkpoint func() []byte
	Cosigner   crypto.Signer // of the next seal
	Awaited    uint64        // the size of the last checkpoint that a read has waited for

	founding *genesis.Signed
	view     *fsm.View
	index    *statements.Index
	refs     map[fsm.Ref][]uint64
	outcomes map[fsm.Identity]*fsm.Outcome
	readings map[string][]*fsm.Outcome // of the commands that submitted some, by market

	rootsLock sync.Mutex              // a review asks for several bundles at once
	roots     map[[2]uint64]tlog.Hash // of subtrees, by their leaves
}

// Open returns a node before its first entry, with its files in an empty directory.
func Open(g *genesis.Signed, dir string) (m *Memory, err error) {
	m = &Memory{
		founding: g, roots: map[[2]uint64]tlog.Hash{}, refs: map[fsm.Ref][]uint64{},
		outcomes: map[fsm.Identity]*fsm.Outcome{}, readings: map[string][]*fsm.Outcome{},
	}
	if m.Machine, err = fsm.New(g); err != nil {
		return nil, err
	}
	m.view = m.Machine.View()
	if m.Inbox, err = inbox.Open(filepath.Join(dir, "inbox"), slog.New(slog.DiscardHandler)); err != nil {
		return nil, err
	}
	m.index, _, err = statements.Open(filepath.Join(dir, "statements.db"), g.ClusterID())
	return m, err
}

// Close closes the index.
func (m *Memory) Close() error { return m.index.Close() }

// Apply numbers an entry, and applies its bytes.
func (m *Memory) Apply(e *fsm.Entry) (*fsm.Result, error) {
	e.Number = m.Machine.Number() + 1
	raw := e.Encode()
	e, err := fsm.DecodeEntry(raw)
	if err != nil {
		return nil, err
	}
	fsm.VerifyCommands(rand.Reader, m.Machine.Keys(), e.Commands)
	result := m.Machine.Apply(raw, e)
	m.Append(result)
	return result, nil
}

// Append adds the machine's newest result to the journal.
func (m *Memory) Append(result *fsm.Result) {
	m.view = m.Machine.View()
	m.Leaves = append(m.Leaves, result.Leaves...)
	for _, r := range result.Receipts {
		for _, ref := range r.Refs {
			m.refs[ref] = append(m.refs[ref], r.Leaf)
		}
	}
	for i := range result.Outcomes {
		o := &result.Outcomes[i]
		if !o.Unconsumed {
			m.outcomes[o.ID] = o
		}
		if market, _, submits := o.FirstReading(); submits {
			m.readings[market] = append(m.readings[market], o)
		}
	}
}

// Restart replaces the machine by one that is read from its snapshot.
func (m *Memory) Restart() error {
	var snapshot bytes.Buffer
	digest := m.view.Digest()
	if err := m.view.WriteSnapshot(&snapshot, digest); err != nil {
		return err
	}
	machine, read, err := fsm.ReadSnapshot(m.founding, &snapshot)
	if err != nil {
		return err
	}
	if read != digest {
		return errors.New("the snapshot has another state")
	}
	m.Machine, m.view = machine, machine.View()
	return nil
}

// ResetIndex empties the index, so that the next read makes it again from the journal.
func (m *Memory) ResetIndex() error { return m.index.Reset() }

// View implements [Node].
func (m *Memory) View() *fsm.View { return m.view }

// FinalSize implements [Node].
func (m *Memory) FinalSize() uint64 { return uint64(len(m.Leaves)) }

// Leaf implements [Node].
func (m *Memory) Leaf(i uint64) ([]byte, error) {
	if i >= m.FinalSize() {
		return nil, cluster.ErrNoLeaf
	}
	return m.Leaves[i], nil
}

// Refs implements [Node]. Its callers may change the list.
func (m *Memory) Refs(kind byte, key string) ([]uint64, error) {
	return slices.Clone(m.refs[fsm.Ref{Kind: kind, Key: key}]), nil
}

// Outcome implements [Node].
func (m *Memory) Outcome(id fsm.Identity) (outcome *fsm.Outcome, final bool, err error) {
	return m.outcomes[id], true, nil
}

// submitted returns the outcome of the command that submitted a reading, or nil.
func (m *Memory) submitted(market string, number uint64) *fsm.Outcome {
	list := m.readings[market]
	later := sort.Search(len(list), func(i int) bool {
		_, first, _ := list[i].FirstReading()
		return first > number
	})
	if later == 0 {
		return nil
	}
	return list[later-1]
}

// ReadingCommand implements [Node].
func (m *Memory) ReadingCommand(market string, number uint64, _ *fsm.Outcome) (*fsm.Command, *fsm.Outcome, error) {
	o := m.submitted(market, number)
	if o == nil {
		return nil, nil, nil
	}
	c, err := fsm.ParseFrame(m.Leaves[o.Leaf][1:])
	return c, o, err
}

// ReadingFrames implements [Node].
func (m *Memory) ReadingFrames(market string, numbers []uint64, yield func(first int, frame []byte) bool) error {
	var last *fsm.Outcome
	for i, number := range numbers {
		o := m.submitted(market, number)
		if o != last && !yield(i, m.Leaves[o.Leaf][1:]) {
			break
		}
		last = o
	}
	return nil
}

// Statements implements [Node].
func (m *Memory) Statements(_ context.Context, _ uint64, read func(*statements.Reader) error) error {
	at, err := m.index.Position()
	if err == nil && at.Leaves < m.FinalSize() {
		err = m.writeIndex()
	}
	if err != nil {
		return err
	}
	return m.index.Read(read)
}

func (m *Memory) writeIndex() error {
	return m.index.Write(statements.FactsOf(m.founding), func(w *statements.Writer, at statements.Position) (statements.Position, error) {
		for i := at.Leaves; i < m.FinalSize(); i++ {
			if err := w.Add(i, m.Leaves[i]); err != nil {
				return at, err
			}
		}
		return statements.Position{Leaves: m.FinalSize(), Entry: m.view.Number()}, nil
	})
}
