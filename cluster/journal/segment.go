package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"sync"
)

// A segment holds a fixed number of records of a sequence, first in a plain file
// and later in a sealed one.
type segment struct {
	number uint64
	dirty  bool // written since the last sync; only the writer uses it

	// mu guards the change from plain to sealed. A reader holds it while it reads the
	// plain file, so that the file is not closed meanwhile.
	mu     sync.RWMutex
	plain  *plain
	sealed *sealed
}

// maxPlainRead is the number of bytes that are read from a plain segment at a time.
const maxPlainRead = 128 << 10

// readPlain returns records from lo on, before hi, if the segment is plain. It returns at least one, and no more than
// fit maxPlainRead, because a reader may stop at any of them.
func (s *segment) readPlain(lo, hi int) (b block, plain bool, err error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.plain == nil {
		return block{}, false, nil
	}
	fitting := sort.Search(hi-lo, func(n int) bool { return s.plain.end(lo+n)-s.plain.end(lo-1) > maxPlainRead })
	b, err = s.plain.read(block{}, lo, lo+max(fitting, 1))
	return b, true, err
}

// readSealed returns block b of a segment that is no longer plain.
func (s *segment) readSealed(b int) (block, error) {
	file := s.sealedFile()
	if file == nil {
		return block{}, ErrClosed
	}
	return file.read(block{}, b)
}

// sealedFile returns nil while the segment is plain.
func (s *segment) sealedFile() *sealed {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.sealed
}

// hasSealedFile reports whether the segment is sealed, and its file could be opened.
func (s *segment) hasSealedFile() bool {
	file := s.sealedFile()
	return file != nil && file.lost == nil
}

func (s *segment) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.plain == nil {
		return nil
	}
	err := s.plain.file.Close()
	s.plain = nil
	return err
}

// seal replaces a full plain segment by a sealed one. A crash between the steps leaves
// the plain file, perhaps with a temporary or a complete sealed file beside it; Open
// handles each case. The sealed file is read back and compared before the plain file is
// removed, because from then on it is the only copy on this node.
func (q *sequence) seal(s *segment) error {
	// Only this goroutine changes s.plain, so it may read it without the lock.
	path := filepath.Join(q.dir, numbered(s.number, sealedSuffix))
	f, err := os.OpenFile(path+tempSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return fmt.Errorf("seal segment: %w", err)
	}
	first := s.number * q.lay.segment
	var plain block // reused for each block: separate ones would be megabytes of garbage
	readPlain := func(b int) (block, error) {
		lo := b * int(q.lay.block)
		var err error
		plain, err = s.plain.read(plain, lo, lo+int(q.lay.block))
		return plain, err
	}
	if err := writeSealed(f, q.codec, q.kind, first, q.lay, readPlain); err != nil {
		f.Close()
		return fmt.Errorf("seal segment: %w", err)
	}
	if err := commitFile(f, path); err != nil {
		return fmt.Errorf("seal segment: %w", err)
	}
	file, err := openSealed(path, q.relative(s.number, sealedSuffix), q.kind, first, q.lay, q.codec)
	if err != nil {
		return fmt.Errorf("seal segment: %w", err)
	}
	if err := q.compare(file, readPlain); err != nil {
		return fmt.Errorf("seal segment: %w", err)
	}
	s.mu.Lock()
	old := s.plain.file
	s.plain, s.sealed = nil, file
	s.mu.Unlock()
	if err := old.Close(); err != nil {
		return fmt.Errorf("seal segment: %w", err)
	}
	if err := removeReplaced(filepath.Join(q.dir, numbered(s.number, plainSuffix))); err != nil {
		return fmt.Errorf("seal segment: %w", err)
	}
	return nil
}

func (q *sequence) compare(file *sealed, readPlain func(b int) (block, error)) error {
	var got block
	for b := range int(q.lay.segment / q.lay.block) {
		want, err := readPlain(b)
		if err != nil {
			return err
		}
		if got, err = file.read(got, b); err != nil {
			return err
		}
		yield()
		for i := range want.spans {
			if string(got.record(i)) != string(want.record(i)) {
				return file.damaged(b, "the block differs from the records that were written", nil)
			}
		}
	}
	return nil
}
