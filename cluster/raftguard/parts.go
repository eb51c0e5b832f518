package raftguard

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A snapshot travels in parts, so that it continues after a broken connection. Each part is a message of the library that
// announces a snapshot, with a mark. The answer states how many bytes the follower has stored. An empty part at the beginning
// only requests that number; an empty part at the end makes the follower install the snapshot.

// partMark begins the additions. The field has a list of MessagePack otherwise, and no node has such a name.
const partMark = "\x00part"

// keepPartsFor is how long a follower keeps an unfinished snapshot. Its sender gives up earlier.
const keepPartsFor = resumeFor + time.Minute

// A part is the place of a message's bytes in a snapshot.
type part struct {
	Transfer       [16]byte // chosen by the sender
	Offset, Length int64    // Length is that of the whole snapshot
}

func newPart(length int64) part {
	p := part{Length: length}
	_, _ = rand.Read(p.Transfer[:]) // it never fails
	return p
}

// marked returns the mark, followed by a value of a fixed size.
func marked[T part | int64](value T) []byte {
	b, _ := binary.Append([]byte(partMark), binary.BigEndian, value) // both types have a fixed size
	return b
}

// unmarked reads the result of marked.
func unmarked[T part | int64](b []byte) (value T, ok bool) {
	rest, ok := bytes.CutPrefix(b, []byte(partMark))
	if !ok {
		return value, false
	}
	_, err := binary.Decode(rest, binary.BigEndian, &value)
	return value, err == nil
}

var errSuperseded = errors.New("a newer snapshot arrives, or a newer part of it")

// An arrival is a snapshot on its way into a file. There is one at a time: the next one comes from a newer leader, or from
// the same one after it has given up.
type arrival struct {
	from   string
	whole  part // at offset 0
	file   *os.File
	expiry *time.Timer

	installing atomic.Bool
	installed  chan struct{}     // closed when answer is set
	answer     *raft.RPCResponse // of Raft; nil if it has stopped

	mu      sync.Mutex
	stored  int64
	writers int // so far; only the last one may write, because the connection of an earlier one may be frozen
}

// arrivalOf returns the arrival to which a part belongs. A new one replaces the last.
func (t *Transport) arrivalOf(from string, p part) (*arrival, error) {
	p.Offset = 0
	t.mu.Lock()
	defer t.mu.Unlock()
	if a := t.arriving; a != nil && a.from == from && a.whole == p {
		return a, nil
	}
	if t.arriving != nil {
		t.arriving.close()
		t.arriving = nil
	}
	file, err := t.guard.SnapshotFile(p.Length)
	if err != nil {
		return nil, err
	}
	a := &arrival{from: from, whole: p, file: file, installed: make(chan struct{})}
	a.expiry = time.AfterFunc(keepPartsFor, func() { t.discard(a) })
	t.arriving = a
	return a, nil
}

func (a *arrival) close() {
	a.expiry.Stop()
	_ = a.file.Close() // it has no name, so this frees its space
}

// discard ends an arrival, unless a newer one has.
func (t *Transport) discard(a *arrival) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a != nil && a == t.arriving {
		a.close()
		t.arriving = nil
	}
}

// store writes a part if it continues the stored bytes, and returns their number. They stay after an error.
func (a *arrival) store(offset, size int64, source io.Reader) (stored int64, err error) {
	a.mu.Lock()
	a.writers++
	w := partWriter{a, a.writers}
	stored = a.stored
	a.mu.Unlock()
	if offset != stored || size > a.whole.Length-stored {
		_, err = io.Copy(io.Discard, source)
		return stored, err
	}
	n, err := io.Copy(w, source)
	if err == nil && n < size {
		err = io.ErrUnexpectedEOF
	}
	if errors.Is(err, os.ErrClosed) {
		err = errSuperseded
	}
	if err != nil {
		return 0, fmt.Errorf("receive a snapshot: %w", err)
	}
	return stored + n, nil
}

// A partWriter appends to an arrival.
type partWriter struct {
	arrival *arrival
	number  int
}

// Write implements io.Writer.
func (w partWriter) Write(b []byte) (int, error) {
	a := w.arrival
	a.mu.Lock()
	defer a.mu.Unlock()
	if w.number != a.writers {
		return 0, errSuperseded
	}
	n, err := a.file.WriteAt(b, a.stored)
	a.stored += int64(n)
	a.expiry.Reset(keepPartsFor)
	return n, err
}
