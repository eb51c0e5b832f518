package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/mod/sumdb/tlog"
)

// ErrAltered is the cause of damage that no fault of a disk explains: leaves with valid checksums are not those of the tree.
var ErrAltered = errors.New("the file was altered")

// Check reads a part from the disk, past all caches, and returns a [*DamagedError] if it is corrupt or missing. It proves
// leaves against the tree's edge in memory, and then corrects their hashes and those on their path to the root. A sealed
// file that passes is used from then on, so an operator can put a copy in the place of a lost one. A part that does
// not exist passes.
//
// The journal must come from [OpenForNode]. Only one goroutine may call Check, [Journal.Repair] and [Journal.DropRuns].
func (j *Journal) Check(p Part) error {
	if p.Kind == PartIndex {
		return j.index.check(p)
	}
	q := j.sequenceOf(p)
	if q == nil || p.Number >= q.segmentCount() {
		return nil
	}
	s := q.at(p.Number * q.lay.segment)
	if s.sealedFile() == nil {
		return j.checkPlain(q, p.Number)
	}
	path := filepath.Join(q.dir, numbered(p.Number, sealedSuffix))
	file, err := j.checkSealed(q, p.Number, path)
	switch {
	case err == nil:
		q.replace(s, file)
	case errors.Is(err, ErrAltered):
		q.replace(s, q.lostFile(p.Number, err)) // no read would notice
	}
	return err
}

// LeafDiffers returns the error for a leaf that was read without one, and does not have its hash. It makes the segment suspect.
func (j *Journal) LeafDiffers(i uint64) error {
	number := i / j.SegmentRecords()
	j.Suspect(Part{Kind: PartLeaves, Number: number})
	suffix := plainSuffix
	if j.leaves.at(i).sealedFile() != nil {
		suffix = sealedSuffix
	}
	return unreadable{&DamagedError{File: j.leaves.relative(number, suffix), Problem: "a leaf differs from its hash", Index: i}}
}

func (j *Journal) sequenceOf(p Part) *sequence {
	for _, q := range j.sequences() {
		if q.name == string(p.Kind) {
			return q
		}
	}
	return nil
}

// checkSealed opens a file with the records of a full segment, and checks all of them.
func (j *Journal) checkSealed(q *sequence, number uint64, path string) (*sealed, error) {
	// The second call keeps a pass over the journal from filling the cache.
	uncache(path, 0, 0)
	defer uncache(path, 0, 0)
	first, name := number*q.lay.segment, q.relative(number, sealedSuffix)
	file, err := openSealed(path, name, q.kind, first, q.lay, q.codec)
	if err != nil {
		return nil, asDamage(err, name, first)
	}
	var hashes []tlog.Hash
	var records block
	for b := range file.blocks {
		if records, err = file.read(records, b); err != nil {
			return nil, err
		}
		if q == j.leaves {
			for i := range records.spans {
				hashes = append(hashes, tlog.RecordHash(records.record(i)))
			}
		}
		yield()
	}
	return file, j.proveLeaves(name, first, hashes)
}

// checkPlain checks a segment that is not sealed yet.
func (j *Journal) checkPlain(q *sequence, number uint64) error {
	first := number * q.lay.segment
	var hashes []tlog.Hash
	err := q.each(first, min(first+q.lay.segment, q.count.Load()), func(_ uint64, record []byte) error {
		if q == j.leaves {
			hashes = append(hashes, tlog.RecordHash(record))
		}
		return nil
	})
	if err != nil {
		return err
	}
	return j.proveLeaves(q.relative(number, plainSuffix), first, hashes)
}

// asDamage turns the error of opening a file into damage, unless it is a matter of access.
func asDamage(err error, name string, first uint64) error {
	if _, damaged := errors.AsType[*DamagedError](err); damaged || isAccess(err) {
		return err
	}
	if errors.Is(err, fs.ErrNotExist) {
		return &DamagedError{File: name, Problem: "the file is missing", Index: first, Err: err}
	}
	return &DamagedError{File: name, Problem: "the file cannot be opened", Index: first, Err: err}
}

// check checks a piece of a run. A run that was corrupt once stays so.
func (ix *index) check(p Part) error {
	r := ix.runNumbered(p.Number)
	if r == nil {
		return nil
	}
	if damage := r.damage.Load(); damage != nil {
		return damage
	}
	err := r.checkPiece(p.Piece)
	if err == nil || ix.runNumbered(p.Number) == nil { // a merge may have removed the file
		return nil
	}
	return r.remember(asDamage(err, r.name, 0))
}

// checkPiece reads the file at the run's path, which the next opening needs. The first piece includes header and filter.
func (r *run) checkPiece(piece uint32) error {
	f, err := os.Open(r.path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	stored := &run{file: f, name: r.name, first: r.first}
	from := min(piece*pieceBlocks, r.blocks)
	blocks := min(pieceBlocks, r.blocks-from)
	uncache(r.path, int64(from)*runBlockSize, int64(blocks+1)*runBlockSize)
	if piece == 0 {
		uncache(r.path, int64(r.blocks)*runBlockSize, 0)
		if err := stored.load(); err != nil {
			return err
		}
		if stored.sum != r.sum {
			return r.damaged(0, "another run is in its place", nil)
		}
	}
	_, err = stored.readBlocks(nil, from, blocks)
	return err
}
