package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/dryrun"
	"github.com/tallyvault/tallyvault/internal/durable"
)

// Open opens a journal for writing, and creates one if dir is empty or absent. It
// restores the state of the last mark; see Recovery in the package documentation.
// Damage below the mark is a [*DamagedError]. If another process has the journal open
// for writing, the error is [ErrLocked].
func Open(dir string) (*Journal, error) { return open(dir, production, writing) }

// OpenReadOnly opens a journal up to its last mark and changes nothing in it. Another
// process may write to the journal at the same time; its later marks are not seen.
func OpenReadOnly(dir string) (*Journal, error) {
	// While this opens the runs that the mark names, a writer may replace the mark and
	// remove them. The next try then reads the new mark.
	const tries = 5
	for try := 1; ; try++ {
		j, err := open(dir, production, reading)
		if err == nil || try == tries || !errors.Is(err, fs.ErrNotExist) {
			return j, err
		}
	}
}

// NodeOptions are the settings of [OpenForNode].
type NodeOptions struct {
	// DryRun makes all checks, but changes nothing in the journal and takes no lock. Appends are compared with the stored
	// records as usual. New records and corrected hashes stay in memory. Put and Sync have no effect.
	DryRun bool
	// ShortSegments is for simulations, which have few records. No other function can open such a journal.
	ShortSegments bool
}

// OpenForNode is [Open] for a node, which can repair its journal; see Repair in the package documentation. It
// tolerates a corrupt or missing sealed segment or file of the index, and corrects the hashes that it needs.
func OpenForNode(dir string, o NodeOptions) (*Journal, error) {
	lay, how := production, writing
	if o.ShortSegments {
		lay = simulated
	}
	if o.DryRun {
		how = dryRunning
	}
	return openJournal(dir, lay, how, true)
}

func open(dir string, lay layout, how access) (*Journal, error) {
	return openJournal(dir, lay, how, false)
}

func openJournal(dir string, lay layout, how access, repairs bool) (_ *Journal, err error) {
	codec, err := newCodec()
	if err != nil {
		return nil, err
	}
	j := &Journal{dir: dir, access: how, repairs: repairs, codec: codec}
	j.findings.suspects, j.findings.repaired = map[Part]bool{}, map[string]bool{}
	j.failedReads.observe = j.suspectRead
	cache := newBlockCache(lay.cacheBytes)
	j.leaves = &sequence{kind: kindLeaves, name: "leaves", lay: lay, codec: codec, cache: cache}
	j.outcomes = &sequence{kind: kindOutcomes, name: "outcomes", lay: lay, codec: codec, cache: cache}
	for _, q := range j.sequences() {
		q.dir, q.access = filepath.Join(dir, q.name), how
		q.failed = &j.failedReads
	}
	j.index = newIndex(filepath.Join(dir, indexName), lay, &j.failure)
	j.index.repairs = repairs
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("open journal: %w", err), j.release())
		}
	}()
	if err := j.claim(); err != nil {
		return nil, err
	}
	if err := j.load(); err != nil {
		return nil, err
	}
	if how == reading {
		return j, nil
	}
	if err := j.verifyNewest(); err != nil {
		return nil, err
	}
	if err := j.findLeftovers(); err != nil {
		return nil, err
	}
	if how == dryRunning {
		return j, nil
	}
	for _, path := range j.leftovers {
		if err := os.Remove(path); err != nil {
			return nil, err
		}
	}
	j.startWorkers()
	return j, nil
}

func (j *Journal) sequences() []*sequence { return []*sequence{j.leaves, j.outcomes} }

// claim locks the journal and makes sure that there is a mark.
func (j *Journal) claim() error {
	if err := CheckVersions(j.dir); err != nil {
		return err
	}
	if j.access == reading {
		_, exists, err := readMark(j.dir)
		if err == nil && !exists {
			err = fmt.Errorf("there is no journal in %s: %w", j.dir, fs.ErrNotExist)
		}
		return err
	}
	for _, d := range []string{j.dir, j.leaves.dir, j.outcomes.dir, j.index.dir} {
		if err := (dryrun.Disk{Dry: j.access == dryRunning}).MkdirAll(d); err != nil {
			return err
		}
	}
	if j.access == dryRunning {
		return nil
	}
	var err error
	if j.lock, err = lockDir(j.dir); err != nil {
		return err
	}
	_, exists, err := readMark(j.dir)
	if err != nil || exists {
		return err
	}
	// The empty mark comes before every other file. From here on a journal without a
	// mark is damaged.
	if err := durable.Replace(filepath.Join(j.dir, markName), emptyMark().format(), durable.Private); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(j.dir))
}

func emptyMark() mark {
	var empty proof.Edge
	return mark{root: empty.Root()}
}

// load opens the files up to the mark.
func (j *Journal) load() error {
	m, exists, err := readMark(j.dir)
	if err != nil {
		return err
	}
	if !exists { // in a dry run
		m = emptyMark()
	}
	j.setMark(m)
	if err := j.loadSequence(j.leaves, j.marked.leaves); err != nil {
		return err
	}
	if err := j.loadSequence(j.outcomes, j.marked.outcomes); err != nil {
		return err
	}
	if err := j.loadHashes(); err != nil {
		return err
	}
	return j.index.load(j.marked)
}

// loadSequence opens the segments of the first count records.
func (j *Journal) loadSequence(q *sequence, count uint64) error {
	for number := range (count + q.lay.segment - 1) / q.lay.segment {
		want := min(q.lay.segment, count-number*q.lay.segment)
		s, err := q.loadSegment(number, int(want))
		if j.tolerates(err) {
			s, err = &segment{number: number, sealed: q.lostFile(number, err)}, nil
			j.Suspect(Part{Kind: PartKind(q.name), Number: number})
		}
		if err != nil {
			return err
		}
		q.segments = append(q.segments, s)
	}
	q.count.Store(count)
	q.marked.Store(count)
	return nil
}

// tolerates reports whether an error is damage that the owner of this journal repairs.
func (j *Journal) tolerates(err error) bool { return j.repairs && IsRepairable(err) }

// loadHashes opens the hash file, cuts it at the mark, and reads the tree edge: the
// hashes on the right border of the tree. Their root must be the root in the mark.
func (j *Journal) loadHashes() error {
	path := filepath.Join(j.dir, hashesName)
	flag := 0
	if j.marked.leaves == 0 || j.repairs {
		flag = os.O_CREATE
	}
	f, err := j.access.openFile(path, flag)
	if err != nil {
		return (&DamagedError{File: hashesName, Problem: "the file cannot be opened", Err: err}).orAccess()
	}
	j.hashes = &hashFile{file: f}
	if flag != 0 && j.access == writing {
		// The file's name must be durable before a mark counts its first hash.
		if err := durable.SyncDir(j.dir); err != nil {
			return err
		}
	}
	var have int64
	if info, err := os.Stat(path); err == nil {
		have = info.Size()
	} else if flag == 0 {
		return err
	}
	size := tlog.StoredHashCount(int64(j.marked.leaves)) * tlog.HashSize
	if have < size && j.repairs {
		if err := j.extendHashes(have); err != nil {
			return err
		}
	} else if have < size {
		_, leaf := tlog.SplitStoredHashIndex(have / tlog.HashSize)
		return &DamagedError{File: hashesName, Problem: "the file ends before the mark", Index: uint64(leaf)}
	}
	j.tornTail = have > size
	if err := f.Truncate(size); err != nil {
		return err
	}
	err = j.loadEdge()
	if j.tolerates(err) {
		return j.repairEdge()
	}
	return err
}

func (j *Journal) loadEdge() error {
	hashes, err := j.hashes.read(edgeIndexes(j.marked.leaves))
	if err != nil {
		return err
	}
	if j.edge, err = proof.NewEdge(j.marked.leaves, hashes); err != nil {
		return &DamagedError{File: markName, Problem: "the size of the tree is invalid", Err: err}
	}
	if j.edge.Root() != j.marked.root {
		return &DamagedError{File: hashesName, Problem: "the tree edge has another root than the mark", Index: j.marked.leaves}
	}
	return nil
}

// edgeIndexes returns the stored indexes of the full subtrees on the right border of a
// tree of size leaves, from left to right.
func edgeIndexes(size uint64) []int64 {
	var indexes []int64
	for level := 62; level >= 0; level-- {
		if size>>level&1 == 1 {
			indexes = append(indexes, tlog.StoredHashIndex(level, int64(size>>level)-1))
		}
	}
	return indexes
}

// verifyNewest compares the leaves of the last segment with their stored hashes, which have no checksum. A replay and the
// next signatures need these hashes, so their damage would end the node soon, with an error that names no file.
func (j *Journal) verifyNewest() error {
	size := j.Size()
	_, err := j.verifySegment(size-size%j.leaves.lay.segment, size)
	if j.tolerates(err) {
		return j.checkPlain(j.leaves, size/j.leaves.lay.segment)
	}
	return err
}

// findLeftovers lists the files that the mark does not cover.
func (j *Journal) findLeftovers() error {
	for _, q := range j.sequences() {
		paths, err := q.leftovers()
		if err != nil {
			return err
		}
		j.leftovers = append(j.leftovers, paths...)
	}
	paths, err := j.index.leftovers(j.marked)
	j.leftovers = append(j.leftovers, paths...)
	return err
}

// Recovered reports whether the opening found leaves or files beyond the mark, as a crash leaves them. [Open] removes them.
func (j *Journal) Recovered() bool { return j.tornTail || len(j.leftovers) > 0 }

// readDir lists a directory of the journal. A dry run has not created a missing one.
func readDir(dir string) ([]os.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}
