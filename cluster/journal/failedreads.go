package journal

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/mod/sumdb/tlog"
)

// A FailedRead is a read that met damage, or that the operating system refused. Its JSON can be stored, and
// [Journal.Repeat] reads the same place again.
type FailedRead struct {
	Kind    string   `json:"kind"`
	Numbers []uint64 `json:"numbers,omitempty"` // the arguments
	Bytes   []byte   `json:"bytes,omitempty"`   // a key or a root
	File    string   `json:"file,omitempty"`    // the damaged one, relative to the journal's directory
	Err     error    `json:"-"`
}

// The kinds of reads.
const (
	readLeaves       = "leaves"
	readOutcomes     = "outcomes"
	readHashes       = "hashes"
	readIndex        = "index"
	readRoot         = "root"
	readRecordProof  = "record proof"
	readRecordsProof = "records proof"
	readTreeProof    = "tree proof"
	readTile         = "tile"
)

// Place identifies the failed reads of which one is enough to remember.
func (r FailedRead) Place() string {
	if r.File == "" {
		return r.Kind
	}
	return r.File
}

// maxFailedReads limits the places that wait for [Journal.TakeFailedReads].
const maxFailedReads = 16

// failedReads has the first failed read of each place.
type failedReads struct {
	observe func(FailedRead) // receives all of them

	mu    sync.Mutex
	reads []FailedRead
}

// add keeps a read if its error is one of the storage, and returns the error. A request beyond the end is none.
func (f *failedReads) add(r FailedRead, err error) error {
	damage, damaged := errors.AsType[*DamagedError](err)
	if damaged {
		r.File = damage.File
	} else if !isAccess(err) {
		return err
	}
	r.Err = err
	f.observe(r)
	f.mu.Lock()
	defer f.mu.Unlock()
	known := slices.ContainsFunc(f.reads, func(k FailedRead) bool { return k.Place() == r.Place() })
	if !known && len(f.reads) < maxFailedReads {
		f.reads = append(f.reads, r)
	}
	return unreadable{err}
}

// ErrUnreadable matches the error of each [FailedRead].
var ErrUnreadable = errors.New("the journal cannot be read")

// unreadable marks an error without changing its text.
type unreadable struct{ error }

func (e unreadable) Unwrap() []error { return []error{e.error, ErrUnreadable} }

// TakeFailedReads returns the reads that have failed since the last call, one for each place. It includes those
// whose caller has ignored the error.
func (j *Journal) TakeFailedReads() []FailedRead {
	j.failedReads.mu.Lock()
	defer j.failedReads.mu.Unlock()
	reads := j.failedReads.reads
	j.failedReads.reads = nil
	return reads
}

// ErrUnknownRead is returned by [Journal.Repeat] for a description that no journal has made.
var ErrUnknownRead = errors.New("the description of a failed read is invalid")

// Repeat does a failed read again.
func (j *Journal) Repeat(r FailedRead) (err error) {
	n := r.Numbers
	is := func(kind string, numbers, bytes int) bool {
		return r.Kind == kind && len(n) == numbers && len(r.Bytes) == bytes
	}
	skip := func(uint64, []byte) error { return nil }
	switch {
	case is(readLeaves, 2, 0):
		err = j.Leaves(n[0], n[1], skip)
	case is(readOutcomes, 2, 0):
		err = j.Outcomes(n[0], n[1], skip)
	case is(readHashes, len(n), 0):
		_, err = j.ReadHashes(convert[int64](n))
	case is(readIndex, 0, len(Key{})):
		_, err = j.Get(Key(r.Bytes))
	case is(readRoot, 1, tlog.HashSize):
		err = j.CheckRoot(n[0], tlog.Hash(r.Bytes))
	case is(readRecordProof, 2, 0):
		_, err = j.ProveRecord(n[0], n[1])
	case is(readRecordsProof, max(2, len(n)), 0):
		_, err = j.ProveRecords(n[0], n[1:])
	case is(readTreeProof, 2, 0):
		_, err = j.ProveTree(n[0], n[1])
	case is(readTile, 3, 0):
		_, err = j.TileData(int(n[0]), n[1], int(n[2]))
	default:
		err = fmt.Errorf("%w: %.40q", ErrUnknownRead, r.Kind)
	}
	return err
}

func convert[To, From int64 | uint64](numbers []From) []To {
	out := make([]To, len(numbers))
	for i, n := range numbers {
		out[i] = To(n)
	}
	return out
}
