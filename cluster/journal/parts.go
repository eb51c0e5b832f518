package journal

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/mod/sumdb/tlog"
)

// A PartKind names the directory of a part.
type PartKind string

// The kinds of parts. A part of leaves includes their hashes.
const (
	PartIndex    PartKind = indexName
	PartLeaves   PartKind = "leaves"
	PartOutcomes PartKind = "outcomes"
)

// A Part is the unit in which a journal is checked and repaired: a segment, or a piece of a run. Its JSON can be stored.
type Part struct {
	Kind   PartKind `json:"kind"`
	Number uint64   `json:"number"`          // of the segment or run
	Piece  uint32   `json:"piece,omitempty"` // of a run
}

// pieceBlocks is the length of a piece of a run: 4 MiB, about as much as a segment.
const pieceBlocks = 1 << 10

func (p Part) String() string { return fmt.Sprintf("%s/%s", p.Kind, numbered(p.Number, "")) }

// Compare orders parts as [Journal.PartAfter] does. The zero Part comes before all others.
func (p Part) Compare(other Part) int {
	return cmp.Or(cmp.Compare(p.Kind, other.Kind), cmp.Compare(p.Number, other.Number), cmp.Compare(p.Piece, other.Piece))
}

// segmentCount returns the number of segments with records that readers may see.
func (q *sequence) segmentCount() uint64 { return (q.count.Load() + q.lay.segment - 1) / q.lay.segment }

func (r *run) pieces() uint32 { return max(1, (r.blocks+pieceBlocks-1)/pieceBlocks) }

// PartCount returns the number of parts.
func (j *Journal) PartCount() uint64 {
	count := j.leaves.segmentCount() + j.outcomes.segmentCount()
	for _, r := range j.index.allRuns() {
		count += uint64(r.pieces())
	}
	return count
}

// PartAfter returns the first part behind p, which need not exist any more. It reports false at the end.
func (j *Journal) PartAfter(p Part) (Part, bool) {
	var later []Part
	for _, r := range j.index.allRuns() {
		next := Part{Kind: PartIndex, Number: r.number}
		if p.Kind == PartIndex && p.Number == r.number {
			next.Piece = p.Piece + 1
		}
		if next.Piece < r.pieces() {
			later = append(later, next)
		}
	}
	for _, q := range j.sequences() {
		next := Part{Kind: PartKind(q.name)}
		if p.Kind == next.Kind {
			next.Number = p.Number + 1
		}
		if next.Number < q.segmentCount() {
			later = append(later, next)
		}
	}
	later = slices.DeleteFunc(later, func(next Part) bool { return next.Compare(p) <= 0 })
	if len(later) == 0 {
		return Part{}, false
	}
	return slices.MinFunc(later, Part.Compare), true
}

// SegmentRecords returns the number of records in a full segment.
func (j *Journal) SegmentRecords() uint64 { return j.leaves.lay.segment }

// findings has what readers and repairs have found since the journal's owner last looked.
type findings struct {
	mu       sync.Mutex
	suspects map[Part]bool
	repaired map[string]bool // files, relative to the journal's directory
}

// Suspect makes [Journal.TakeSuspects] return a part.
func (j *Journal) Suspect(p Part) {
	j.findings.mu.Lock()
	defer j.findings.mu.Unlock()
	j.findings.suspects[p] = true
}

// TakeSuspects returns the parts that should be checked before all others: the opening or a read has met damage in or
// near them since the last call. It returns a corrupt run until that is dropped.
func (j *Journal) TakeSuspects() []Part {
	for _, r := range j.index.allRuns() {
		if damage := r.damage.Load(); damage != nil {
			j.Suspect(Part{Kind: PartIndex, Number: r.number, Piece: uint32(damage.Index / runBlockRows / pieceBlocks)})
		}
	}
	j.findings.mu.Lock()
	defer j.findings.mu.Unlock()
	parts := slices.SortedFunc(maps.Keys(j.findings.suspects), Part.Compare)
	clear(j.findings.suspects)
	return parts
}

func (j *Journal) recordRepair(file string) {
	j.findings.mu.Lock()
	defer j.findings.mu.Unlock()
	j.findings.repaired[file] = true
}

// TakeRepairs returns the files that were repaired since the last call, or by the opening.
func (j *Journal) TakeRepairs() []string {
	j.findings.mu.Lock()
	defer j.findings.mu.Unlock()
	files := slices.Sorted(maps.Keys(j.findings.repaired))
	clear(j.findings.repaired)
	return files
}

// suspectFile makes the part of a lost file suspect. A lost generation file needs nothing: its rows are in memory.
func (j *Journal) suspectFile(path string) {
	kind, name := PartKind(filepath.Base(filepath.Dir(path))), filepath.Base(path)
	for _, suffix := range []string{sealedSuffix, runSuffix} {
		if number, ok := parseNumbered(name, suffix); ok {
			j.Suspect(Part{Kind: kind, Number: number})
		}
	}
}

// suspectRead makes the parts suspect that can have caused a failed read.
func (j *Journal) suspectRead(r FailedRead) {
	if _, damaged := errors.AsType[*DamagedError](r.Err); !damaged || !j.repairs {
		return
	}
	kind := PartLeaves
	if r.Kind == readOutcomes {
		kind = PartOutcomes
	}
	for _, record := range r.records() {
		j.Suspect(Part{Kind: kind, Number: record / j.SegmentRecords()})
	}
}

// records returns the records that a read needs. For hashes these are leaves whose paths to the root have them.
func (r FailedRead) records() (records []uint64) {
	n := r.Numbers
	switch r.Kind {
	case readLeaves, readOutcomes:
		return n[:1]
	case readRoot, readRecordProof, readRecordsProof:
		return append([]uint64{n[0] - 1}, n[1:]...)
	case readTreeProof:
		return []uint64{n[0] - 1, n[1] - 1}
	case readHashes:
		for _, place := range n {
			records = append(records, subtreeAt(tlog.SplitStoredHashIndex(int64(place))).first())
		}
	case readTile:
		for i := range n[2] {
			records = append(records, (n[1]*tileWidth+i)<<(tileHeight*n[0]))
		}
	}
	return records
}
