package logstore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// Replication reads while a snapshot deletes from the front and a new leader from the
// back. A reader gets an entry that was stored at some time, or none, and a deletion
// during its read is not reported as damage.
func TestReadersDuringDeletions(t *testing.T) {
	r := newRig(t)
	done := make(chan struct{})
	var readers sync.WaitGroup
	for seed := range uint64(4) {
		readers.Go(func() {
			random := rand.New(rand.NewPCG(seed, 1))
			for {
				select {
				case <-done:
					return
				default:
				}
				if err := readOne(r.store, random); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for term := uint64(1); term <= testrun.Size[uint64](45, 150); term++ {
		r.grow(20, term)
		first, last := r.model.ends()
		r.delete(last-term%15, last)
		r.delete(first, first+term%9)
	}
	close(done)
	readers.Wait()
	r.check()
}

func readOne(s *Store, random *rand.Rand) error {
	first, err1 := s.FirstIndex()
	last, err2 := s.LastIndex()
	if err := errors.Join(err1, err2); err != nil || last < first {
		return err
	}
	index := first + random.Uint64N(last-first+3)
	var l raft.Log
	if err := s.GetLog(index, &l); errors.Is(err, raft.ErrLogNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	if !sameEntry(l, *entries(index, 1, l.Term)[0]) {
		return fmt.Errorf("entry %d was never stored: %v", index, l)
	}
	return nil
}

// The entry is deleted between the look-up in the chain and the read from bolt. In one
// case another entry takes its place.
func TestEntryDeletedDuringRead(t *testing.T) {
	for _, again := range []bool{false, true} {
		r := newRig(t)
		r.grow(10, 1)
		bolt := r.store.bolt
		r.store.bolt = &beforeRead{bolt, func() {
			r.store.bolt = bolt
			r.delete(8, 10)
			if again {
				r.grow(3, 2)
			}
		}}
		var l raft.Log
		err := r.store.GetLog(9, &l)
		if !again && !errors.Is(err, raft.ErrLogNotFound) || again && (err != nil || l.Term != 2) {
			t.Errorf("written again %v: got %v, %v", again, l, err)
		}
		r.check()
	}
}

// A beforeRead calls a function just before it reads from bolt.
type beforeRead struct {
	backend
	first func()
}

func (b *beforeRead) GetLog(index uint64, l *raft.Log) error {
	b.first()
	return b.backend.GetLog(index, l)
}

// A stale page returns an entry that a new leader has replaced. The entry is valid, and
// was stored under this index once, but it is not the current one.
func TestStaleEntryIsNotRead(t *testing.T) {
	r := newRig(t)
	r.grow(10, 1)
	old := new(raft.Log)
	r.must(r.store.bolt.GetLog(9, old))
	r.delete(8, 10)
	r.grow(3, 2)
	r.store.bolt = &staleRead{r.store.bolt, *old}
	var l raft.Log
	if err := r.store.GetLog(9, &l); !isDamage(err) || l.Index != 0 || len(r.fails) != 1 {
		t.Errorf("got %v, %v, reported %v", l, err, r.fails)
	}
}

// A staleRead returns the same entry for every index.
type staleRead struct {
	backend
	old raft.Log
}

func (b *staleRead) GetLog(_ uint64, l *raft.Log) error {
	*l = b.old
	return nil
}

// Bolt reports a deletion that it did not make. The store stops, because its log has
// other ends than the chain.
func TestDeletionThatDidNotHappen(t *testing.T) {
	r := newRig(t)
	r.grow(10, 1)
	r.store.bolt = &interceptor{r.store.bolt, func(func() error) error { return nil }}
	if err := r.store.DeleteRange(1, 5); !isDamage(err) || !strings.Contains(err.Error(), "1 to 10, not 6 to 10") || len(r.fails) != 1 {
		t.Errorf("got %v, reported %v", err, r.fails)
	}
}

// Each write is watched from its beginning to its end. The time spent waiting for
// another writer is not watched.
func TestWritesAreWatched(t *testing.T) {
	r := newRig(t)
	r.kill()
	current, seen := "", map[string]bool{}
	config := r.config()
	config.Watch = func(operation string) func() {
		if current != "" {
			t.Errorf("%q begins during %q", operation, current)
		}
		current = operation
		return func() { current = "" }
	}
	s, err := Open(config)
	r.must(err)
	s.bolt = &interceptor{s.bolt, func(op func() error) error {
		seen[current] = true
		return op()
	}}
	for _, w := range r.writes() {
		r.must(w.do(s))
	}
	r.must(s.Close())
	if len(seen) != 3 || seen[""] || current != "" {
		t.Errorf("watched %v, not ended: %q", seen, current)
	}
}
