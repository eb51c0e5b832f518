package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/durable"
)

// A node's own snapshots do not repeat the leaves of their tail, which are in its
// journal: under load that would be hundreds of megabytes every half minute. Such a file
// ends with a reference to the leaves instead. When it is opened, to be restored or sent,
// the leaves take the place of the reference. Snapshots from other nodes contain their
// leaves.
//
//	from, to   the tail's leaves, u64 each, big-endian
//	mark       the eight bytes of tailReferenceMark
//
// A complete snapshot ends with an empty block, four zero bytes, so no file can be both.
//
// Nor do they repeat an image, which changes about once an hour. It is a file beside the state, named
// by its digest and followed by its CRC-32C, and the next snapshot with that image has a hard link to it. So
// the image goes with the last snapshot that needs it. Under rules 1 it stays in the state, where the
// release before can read it.
const (
	imagePrefix       = "image-"
	tailReferenceMark = "TVLEAVES"
	tailReferenceSize = 16 + len(tailReferenceMark)
)

// writeWithTailReference writes a snapshot with a reference in place of its tail.
// before writes the part before it.
func writeWithTailReference(w io.Writer, s *snapshot.Snapshot, before func(*snapshot.Snapshot, io.Writer) error) error {
	if err := before(s, w); err != nil {
		return err
	}
	from, to := s.Tail()
	end := binary.BigEndian.AppendUint64(make([]byte, 0, tailReferenceSize), from)
	end = binary.BigEndian.AppendUint64(end, to)
	_, err := w.Write(append(end, tailReferenceMark...))
	return err
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// writeImage puts the image of a base into the directory of an unfinished snapshot.
func (s *snapshotFiles) writeImage(id string, base snapshot.Base, stopping *atomic.Bool) error {
	name := fmt.Sprintf("%s%x", imagePrefix, base.Digest)
	path := filepath.Join(s.path(id)+unfinishedTrail, name)
	kept, _ := fs.Glob(os.DirFS(s.path("")), "*[0-9]/"+name) // the pattern is valid, and leaves out unfinished snapshots
	for _, other := range kept {
		if old, _, damage := openImage(filepath.Dir(s.path(other))); damage == nil && old.Close() == nil && os.Link(s.path(other), path) == nil {
			return durable.SyncDir(filepath.Dir(path))
		}
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	sum := crc32.New(castagnoli)
	if err = base.View.WriteSnapshot(yieldingWriter{io.MultiWriter(&syncingFile{file: f}, sum), stopping}, base.Digest); err == nil {
		_, err = f.Write(sum.Sum(nil))
	}
	return errors.Join(err, durable.Close(f), durable.SyncDir(filepath.Dir(path)))
}

// syncEvery is the number of bytes of an image between two syncs.
const syncEvery = 8 << 20

// A syncingFile syncs while it is written. One sync of a whole large image would keep those of the Raft log waiting.
type syncingFile struct {
	file     *os.File
	unsynced int
}

func (f *syncingFile) Write(b []byte) (int, error) {
	n, err := f.file.Write(b)
	if f.unsynced += n; err != nil || f.unsynced < syncEvery {
		return n, err
	}
	f.unsynced = 0
	return n, f.file.Sync()
}

// openImage opens the image in the directory of a snapshot, and returns its length. A damaged one must not reach a follower, which
// would take it for a lie.
func openImage(dir string) (*os.File, int64, error) {
	names, _ := fs.Glob(os.DirFS(dir), imagePrefix+"*") // the pattern is valid
	if len(names) != 1 {
		return nil, 0, errors.New("its image is missing")
	}
	f, err := os.Open(filepath.Join(dir, names[0]))
	if err != nil {
		return nil, 0, err
	}
	length, err := f.Seek(-crc32.Size, io.SeekEnd)
	stated, sum := make([]byte, crc32.Size), crc32.New(castagnoli)
	if err == nil {
		_, err = io.ReadFull(f, stated)
	}
	if err == nil {
		_, err = io.Copy(sum, io.NewSectionReader(f, 0, length))
	}
	if err != nil || !bytes.Equal(stated, sum.Sum(nil)) {
		return nil, 0, errors.Join(errors.New("the checksum of its image is wrong"), err, f.Close())
	}
	return f, length, nil
}

// A tailReference is the reference at the end of a snapshot's file.
type tailReference struct {
	base     int64 // length of the file before the reference
	from, to uint64
}

// tailReference reads the reference at the end of a snapshot's file, or returns nil if
// the snapshot is complete.
func (s *snapshotFiles) tailReference(id string) (*tailReference, error) {
	f, err := os.Open(s.state(id))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readTailReference(f)
}

func readTailReference(f *os.File) (*tailReference, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	base := info.Size() - int64(tailReferenceSize)
	if base < 0 {
		return nil, nil //nolint:nilnil // too short for either: reading it says what is wrong
	}
	var end [tailReferenceSize]byte
	if _, err := f.ReadAt(end[:], base); err != nil {
		return nil, err
	}
	if string(end[16:]) != tailReferenceMark {
		return nil, nil //nolint:nilnil // it is whole
	}
	return &tailReference{base, binary.BigEndian.Uint64(end[:]), binary.BigEndian.Uint64(end[8:])}, nil
}

// completeTail replaces the reference at the end of a snapshot by the leaves, and puts its image back.
func (s *snapshotStore) completeTail(meta *raft.SnapshotMeta, source io.ReadCloser) (*raft.SnapshotMeta, io.ReadCloser, error) {
	b, err := s.tailReference(meta.ID)
	if err != nil {
		return nil, nil, errors.Join(err, source.Close())
	}
	if b == nil {
		return meta, source, nil
	}
	leaves := &leafReader{journal: s.replica.journal, next: b.from, end: b.to}
	length, err := leaves.length()
	if err != nil {
		err = fmt.Errorf("the journal does not hold its tail, the leaves %d to %d: %w", b.from, b.to, err)
		return nil, nil, errors.Join(err, source.Close())
	}
	whole := *meta
	whole.Size = b.base + length
	opened := &completedSnapshot{files: []io.Closer{source}}
	front, err := snapshot.Rejoin(io.LimitReader(source, b.base), func() (io.Reader, error) {
		image, size, err := openImage(s.path(meta.ID))
		if err == nil {
			whole.Size, opened.files = whole.Size+size, append(opened.files, image)
		}
		return io.NewSectionReader(image, 0, size), err
	})
	if err != nil {
		return nil, nil, errors.Join(err, opened.Close())
	}
	opened.Reader = io.MultiReader(front, leaves)
	return &whole, opened, nil
}

// A completedSnapshot reads as if it contained its image and its tail.
type completedSnapshot struct {
	io.Reader
	files []io.Closer
}

// Close implements io.Closer.
func (c *completedSnapshot) Close() (err error) {
	for _, f := range c.files {
		err = errors.Join(err, f.Close())
	}
	return err
}

// A leafReader reads leaves of the journal in the format of a snapshot's tail.
type leafReader struct {
	journal   *journal.Journal
	next, end uint64
	atEnd     bool // the buffer contains, or contained, the empty block at the end
	buffer    bytes.Buffer
}

// leavesAtOnce is how many leaves are read together: one block of a sealed segment.
const leavesAtOnce = 256

// length returns the number of bytes to read.
func (r *leafReader) length() (int64, error) {
	if r.end < r.next || r.end > r.journal.Size() {
		return 0, fmt.Errorf("it has %d leaves", r.journal.Size())
	}
	total := int64(blockHead)
	err := r.journal.Leaves(r.next, r.end, func(_ uint64, leaf []byte) error {
		total += blockHead + int64(len(leaf))
		return nil
	})
	return total, err
}

// blockHead is the overhead of a block.
const blockHead = 4

// Read implements io.Reader.
func (r *leafReader) Read(b []byte) (int, error) {
	if r.buffer.Len() == 0 {
		if r.atEnd {
			return 0, io.EOF
		}
		if err := r.fillBuffer(); err != nil {
			return 0, err
		}
	}
	return r.buffer.Read(b)
}

// fillBuffer reads the next leaves, or the end, into the buffer.
func (r *leafReader) fillBuffer() error {
	r.buffer.Reset()
	to := min(r.end, (r.next/leavesAtOnce+1)*leavesAtOnce)
	err := r.journal.Leaves(r.next, to, func(_ uint64, leaf []byte) error { return fsm.WriteBlock(&r.buffer, leaf) })
	if r.next = to; err == nil && r.next == r.end {
		r.atEnd = true
		err = fsm.WriteBlock(&r.buffer, nil)
	}
	if err != nil {
		return errors.Join(errors.New("read the leaves of a snapshot's tail"), err)
	}
	return nil
}
