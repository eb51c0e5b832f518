package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/durable"
)

// A Source returns the records [from, to) of another copy of the journal.
type Source func(from, to uint64) ([][]byte, error)

// ErrWrongRecords is returned by [Journal.Repair] if the source's leaves are not those of the tree.
var ErrWrongRecords = errors.New("the fetched leaves do not lead to the root of this journal")

// Repair replaces the file of a sealed segment. It keeps the blocks that are intact, and takes the others from a source.
// It proves leaves before the new file gets its name. Outcomes are not in the tree, so the caller vouches for those of
// the source. The old file moves to the directory corrupt.
//
// An error changes nothing, and does not end the writing of the journal.
func (j *Journal) Repair(p Part, source Source) error {
	q := j.sequenceOf(p)
	if q == nil || p.Number >= q.segmentCount() {
		return fmt.Errorf("repair %s: the journal has no such segment", p)
	}
	s := q.at(p.Number * q.lay.segment)
	old := s.sealedFile()
	if old == nil || j.access != writing {
		return fmt.Errorf("repair %s: it is not sealed, or the journal is not open for writing", p)
	}
	temp := old.path + tempSuffix
	defer func() { _ = os.Remove(temp) }() // after an error; otherwise the next opening does
	altered := errors.Is(old.lost, ErrAltered)
	file, fetched, err := j.rewrite(q, old, source)
	if errors.Is(err, ErrWrongRecords) && fetched < len(old.blocks) { // a block that was kept may be the wrong one
		altered = fetched == 0
		file, _, err = j.rewrite(q, q.lostFile(p.Number, err), source)
	}
	if err == nil {
		err = j.keepCorrupt(old, altered)
	}
	if err == nil {
		err = durable.Rename(temp, old.path)
	}
	if err != nil {
		return fmt.Errorf("repair %s: %w", old.name, err)
	}
	file.path = old.path
	q.replace(s, file)
	j.recordRepair(old.name)
	return nil
}

// rewrite writes a segment to the temporary file of the old one, and checks it. It returns how many blocks it has fetched.
func (j *Journal) rewrite(q *sequence, old *sealed, source Source) (file *sealed, fetched int, err error) {
	if err := os.MkdirAll(q.dir, 0o700); err != nil {
		return nil, 0, err
	}
	f, err := os.OpenFile(old.path+tempSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, 0, err
	}
	err = writeSealed(f, q.codec, q.kind, old.first, q.lay, func(b int) (block, error) {
		if intact, err := old.read(block{}, b); err == nil {
			return intact, nil
		}
		fetched++
		return fetchBlock(source, old.first+uint64(b)*q.lay.block, q.lay.block)
	})
	if err := errors.Join(err, durable.Close(f)); err != nil {
		return nil, fetched, err
	}
	file, err = j.checkSealed(q, old.first/q.lay.segment, f.Name())
	if errors.Is(err, ErrAltered) || errors.Is(err, ErrUnproven) {
		err = ErrWrongRecords
	}
	return file, fetched, err
}

func fetchBlock(source Source, first, count uint64) (b block, err error) {
	records, err := source(first, first+count)
	if err != nil {
		return block{}, err
	}
	if uint64(len(records)) != count {
		return block{}, fmt.Errorf("the source has %d of the %d records from %d on", len(records), count, first)
	}
	for _, record := range records {
		b.spans = append(b.spans, span{uint32(len(b.data)), uint32(len(b.data) + len(record))})
		b.data = append(b.data, record...)
	}
	return b, nil
}

// lostFile stands in for a sealed file of which nothing can be used.
func (q *sequence) lostFile(number uint64, damage error) *sealed {
	return &sealed{
		path: filepath.Join(q.dir, numbered(number, sealedSuffix)), name: q.relative(number, sealedSuffix),
		first: number * q.lay.segment, lost: damage,
	}
}

// replace gives a sealed segment another file.
func (q *sequence) replace(s *segment, file *sealed) {
	s.mu.Lock()
	same := slices.Equal(s.sealed.blocks, file.blocks)
	s.sealed = file
	s.mu.Unlock()
	if !same {
		blocks := q.lay.segment / q.lay.block
		q.cache.drop(q.kind, s.number*blocks, (s.number+1)*blocks)
	}
}

// The directory corrupt has up to maxKeptFiles files of each kind, so that a dying disk does not fill itself.
const (
	maxKeptFiles  = 16
	corruptSuffix = ".corrupt"
	alteredSuffix = ".altered"
)

// keepCorrupt moves a bad file to the directory corrupt, unless it is missing or there are enough. A crash may then leave
// the segment without a file, which the next opening tolerates like the bad one.
func (j *Journal) keepCorrupt(old *sealed, altered bool) error {
	suffix := corruptSuffix
	if altered {
		suffix = alteredSuffix
	}
	kept := j.keptFiles(suffix)
	if _, err := os.Lstat(old.path); errors.Is(err, fs.ErrNotExist) || len(kept) >= maxKeptFiles {
		return nil
	}
	dir := filepath.Join(j.dir, corruptName)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	segment := strings.ReplaceAll(filepath.ToSlash(strings.TrimSuffix(old.name, sealedSuffix)), "/", "-")
	for n := 1; ; n++ {
		path := filepath.Join(dir, fmt.Sprintf("%s-%d%s", segment, n, suffix))
		if !slices.Contains(kept, path) {
			return durable.Rename(old.path, path)
		}
	}
}

func (j *Journal) keptFiles(suffix string) (paths []string) {
	dir := filepath.Join(j.dir, corruptName)
	entries, _ := readDir(dir) // an unreadable directory keeps no repair from going on
	for _, e := range entries {
		if filepath.Ext(e.Name()) == suffix {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// AlteredFiles returns the replaced files that had valid checksums and wrong leaves. They stay until an operator moves them.
func (j *Journal) AlteredFiles() []string { return j.keptFiles(alteredSuffix) }

// DropRuns removes the corrupt runs of some parts. The caller has put the rows of all records again since it found the
// damage. The runs stay in the mark until those rows are durable, so no look-up ever misses a row silently.
func (j *Journal) DropRuns(parts []Part) error {
	if err := j.Sync(); err != nil {
		return err
	}
	for _, p := range parts {
		if r := j.index.runNumbered(p.Number); r != nil && r.damage.Load() != nil {
			j.index.retire([]*run{r}, nil)
			j.recordRepair(r.name)
		}
	}
	return j.Sync()
}
