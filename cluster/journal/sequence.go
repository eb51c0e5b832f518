package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
)

// The kinds of sequences in segment headers.
const (
	kindLeaves   byte = 1
	kindOutcomes byte = 2
)

// A sequence is a list of records without gaps, divided into segments. There is one for
// leaves and one for outcomes.
type sequence struct {
	kind   byte
	name   string // name of the directory, also used in errors
	dir    string
	access access
	lay    layout
	codec  *codec
	cache  *blockCache
	failed *failedReads

	// count is the number of records that readers may see.
	count atomic.Uint64
	// marked is the number of records that the last mark covers. Full segments below it
	// are sealed.
	marked atomic.Uint64
	// nextSeal is the first segment that may still be plain. Only the worker that seals
	// uses it.
	nextSeal uint64

	newFiles bool // whether a file was created since the last sync; only the writer uses it

	mu       sync.RWMutex // guards the slice, not the segments in it
	segments []*segment
}

func (q *sequence) relative(number uint64, suffix string) string {
	return filepath.Join(q.name, numbered(number, suffix))
}

// at returns the segment of record i, which must be below count.
func (q *sequence) at(i uint64) *segment {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return q.segments[i/q.lay.segment]
}

func (q *sequence) all() []*segment {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return q.segments[:len(q.segments):len(q.segments)]
}

// check returns an error for records that would leave a gap or are too large.
func (q *sequence) check(first uint64, records [][]byte) error {
	if have := q.count.Load(); first > have {
		return &GapError{Sequence: q.name, Have: have, First: first}
	}
	for i, record := range records {
		if len(record) > MaxRecord {
			return &RangeError{
				Name: fmt.Sprintf("length of %s record %d", q.name, first+uint64(i)),
				Got:  uint64(len(record)), Max: MaxRecord + 1,
			}
		}
	}
	return nil
}

// append writes records behind the stored ones. The caller publishes them by raising
// count.
func (q *sequence) append(records [][]byte) error {
	at := q.count.Load()
	for len(records) > 0 {
		s, err := q.open(at)
		if err != nil {
			return fmt.Errorf("append to %s: %w", q.name, err)
		}
		n := min(uint64(len(records)), q.lay.segment-at%q.lay.segment)
		if err := s.plain.append(records[:n]); err != nil {
			return err
		}
		s.dirty = true
		records = records[n:]
		at += n
	}
	return nil
}

// open returns the segment for record i, the next one to be written, and creates it if
// necessary.
func (q *sequence) open(i uint64) (*segment, error) {
	number := i / q.lay.segment
	segments := q.all()
	if number < uint64(len(segments)) {
		return segments[number], nil
	}
	file, err := createPlain(q.access, filepath.Join(q.dir, numbered(number, plainSuffix)),
		q.relative(number, plainSuffix), q.kind, number*q.lay.segment, q.lay.segment)
	if err != nil {
		return nil, err
	}
	s := &segment{number: number, plain: file}
	q.newFiles = true
	q.mu.Lock()
	q.segments = append(q.segments, s)
	q.mu.Unlock()
	return s, nil
}

// record returns record i.
func (q *sequence) record(i uint64) ([]byte, error) {
	if count := q.count.Load(); i >= count {
		return nil, &RangeError{Name: q.name + " record", Got: i, Max: count}
	}
	b, err := q.from(i, i+1, true)
	if err != nil {
		return nil, err
	}
	return b.record(0), nil
}

// each calls fn for the records [from, to) in order. It uses the cache only for a block in whose middle it begins: a
// reader that has stopped there continues. One long pass would only evict everything else, and Verify must read the files.
func (q *sequence) each(from, to uint64, fn func(i uint64, record []byte) error) error {
	count := q.count.Load()
	if to > count || from > to {
		return &RangeError{Name: q.name + " range end", Got: max(from, to), Max: count + 1}
	}
	for i := from; i < to; {
		b, err := q.from(i, to, i%q.lay.block > 0)
		if err != nil {
			return err
		}
		for at := 0; at < len(b.spans) && i < to; at, i = at+1, i+1 {
			if err := fn(i, b.record(at)); err != nil {
				return err
			}
		}
	}
	return nil
}

// from returns record i and some that follow it in its block. The caller needs none from record to on. With useCache, a
// decompressed block comes from the cache, or stays there.
func (q *sequence) from(i, to uint64, useCache bool) (block, error) {
	s, inSegment, inBlock := q.at(i), i%q.lay.segment, i%q.lay.block
	to = min(to, i-inBlock+q.lay.block)
	if b, plain, err := s.readPlain(int(inSegment), int(inSegment+to-i)); plain {
		return b, q.readFailed(i, to, err)
	}
	id := blockID{q.kind, i / q.lay.block}
	b, cached := q.cache.get(id)
	if !cached || !useCache {
		var err error
		if b, err = s.readSealed(int(inSegment / q.lay.block)); err != nil {
			return block{}, q.readFailed(i, to, err)
		}
		if useCache {
			q.cache.put(id, b)
		}
	}
	b.spans = b.spans[inBlock:]
	return b, nil
}

// readFailed records the error of a read of the records [from, to), if there is one, and returns it.
func (q *sequence) readFailed(from, to uint64, err error) error {
	if err == nil {
		return nil
	}
	return q.failed.add(FailedRead{Kind: q.name, Numbers: []uint64{from, to}}, err)
}

// takeDirty returns the files that a sync must flush, and whether the directory needs a
// sync too. The caller holds the writer's lock.
func (q *sequence) takeDirty() (files []storage, dir bool) {
	for _, s := range q.all() {
		// A dirty segment is above the mark, so nothing seals it meanwhile.
		if s.dirty {
			files = append(files, s.plain.file)
			s.dirty = false
		}
	}
	dir, q.newFiles = q.newFiles, false
	return files, dir
}

// sealNext seals the next full segment below the mark. It reports false if there is
// none.
func (q *sequence) sealNext() (bool, error) {
	for (q.nextSeal+1)*q.lay.segment <= q.marked.Load() {
		s := q.at(q.nextSeal * q.lay.segment)
		q.nextSeal++
		s.mu.RLock()
		plain := s.plain != nil
		s.mu.RUnlock()
		if plain {
			return true, q.seal(s)
		}
	}
	return false, nil
}

func (q *sequence) close() error {
	var errs []error
	for _, s := range q.all() {
		errs = append(errs, s.close())
	}
	return errors.Join(errs...)
}

// loadSegment opens a segment of which the mark covers want records.
func (q *sequence) loadSegment(number uint64, want int) (*segment, error) {
	s := &segment{number: number}
	// A writer may seal the segment between the first two tries of a read-only journal.
	// So this tries the sealed file again if the plain one is gone.
	for _, suffix := range []string{sealedSuffix, plainSuffix, sealedSuffix} {
		path, name := filepath.Join(q.dir, numbered(number, suffix)), q.relative(number, suffix)
		var err error
		if suffix == sealedSuffix {
			s.sealed, err = openSealed(path, name, q.kind, number*q.lay.segment, q.lay, q.codec)
		} else {
			s.plain, err = q.loadPlain(path, name, number, want)
		}
		if err == nil {
			return s, nil
		}
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if suffix == sealedSuffix {
			err = asDamage(err, name, number*q.lay.segment)
		}
		return nil, err
	}
	suffix := plainSuffix
	if uint64(want) == q.lay.segment {
		suffix = sealedSuffix
	}
	return nil, &DamagedError{File: q.relative(number, suffix), Problem: "the segment has neither a plain nor a sealed file", Index: number * q.lay.segment}
}

func (q *sequence) loadPlain(path, name string, number uint64, want int) (*plain, error) {
	f, err := q.access.openFile(path, 0)
	if err != nil {
		return nil, err
	}
	p, err := openPlain(f, name, q.kind, number*q.lay.segment, q.lay.segment, want)
	if err == nil {
		err = f.Truncate(p.end(want - 1))
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return p, nil
}

// leftovers returns the files that a crash left: temporary files, plain segments
// beyond the mark, and plain files of segments that are sealed.
func (q *sequence) leftovers() (paths []string, err error) {
	entries, err := readDir(q.dir)
	if err != nil {
		return nil, err
	}
	count := q.marked.Load()
	known := (count + q.lay.segment - 1) / q.lay.segment
	for _, e := range entries {
		plain, isPlain := parseNumbered(e.Name(), plainSuffix)
		sealed, isSealed := parseNumbered(e.Name(), sealedSuffix)
		_, isTemp := parseNumbered(e.Name(), sealedSuffix+tempSuffix)
		switch {
		case isSealed && (sealed+1)*q.lay.segment > count:
			problem := "it is older than " + filepath.Join(q.name, e.Name()) + "; if you have copied that file there yourself, just remove it again"
			return nil, &DamagedError{File: markName, Problem: problem, Index: count}
		case isTemp, isPlain && plain >= known, isPlain && q.segments[plain].hasSealedFile():
			paths = append(paths, filepath.Join(q.dir, e.Name()))
		}
	}
	return paths, nil
}
