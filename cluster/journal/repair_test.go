package journal

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openForRepair(t testing.TB, dir string) *Journal {
	t.Helper()
	j, err := openJournal(dir, tiny, writing, true)
	must(t, err)
	t.Cleanup(func() { _ = j.Close() })
	return j
}

// honest is the source of a part, with the records that fill writes.
func honest(p Part) Source {
	return func(from, to uint64) ([][]byte, error) {
		if p.Kind == PartOutcomes {
			return outcomesOf(from, to-from), nil
		}
		leaves, _ := leavesOf(from, to-from)
		return leaves, nil
	}
}

func noSource(uint64, uint64) ([][]byte, error) { return nil, errors.New("no peer has a copy") }

func allParts(j *Journal) (parts []Part) {
	for p, more := j.PartAfter(Part{}); more; p, more = j.PartAfter(p) {
		parts = append(parts, p)
	}
	return parts
}

// scrubAll does the work of a node, and returns the parts that it has repaired with a source or a rebuild.
func scrubAll(t testing.TB, j *Journal) (repaired []Part) {
	t.Helper()
	var runs []Part
	for _, p := range allParts(j) {
		if j.Check(p) == nil {
			continue
		}
		repaired = append(repaired, p)
		if p.Kind == PartIndex {
			runs = append(runs, p)
			continue
		}
		must(t, j.Repair(p, honest(p)))
	}
	if len(runs) > 0 {
		for i := range j.Size() {
			must(t, j.Put(keyOf(i), i))
		}
		must(t, j.DropRuns(runs))
	}
	return repaired
}

func change(t testing.TB, path string, edit func([]byte)) {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	edit(data)
	must(t, os.WriteFile(path, data, 0o600))
}

func copyOf(t testing.TB, dir string) string {
	t.Helper()
	to := filepath.Join(testrun.FastDir(t), "journal")
	must(t, os.CopyFS(to, os.DirFS(dir)))
	return to
}

func sameFile(t testing.TB, a, b, name string) {
	t.Helper()
	first, err := os.ReadFile(filepath.Join(a, name))
	must(t, err)
	second, err := os.ReadFile(filepath.Join(b, name))
	must(t, err)
	if !bytes.Equal(first, second) {
		t.Errorf("%s differs from the original", name)
	}
}

// Each sealed or derived file is repaired after each kind of damage, before or after the opening, and a strict opening
// accepts the result. The other files still stop the opening.
func TestEveryFileIsRepairedOrNamed(t *testing.T) {
	original := makeDamageable(t)
	damages := map[string]func(path string){
		"flipped": func(path string) { change(t, path, func(b []byte) { b[len(b)/3] ^= 4 }) },
		"version": func(path string) { change(t, path, func(b []byte) { b[7] ^= 2 }) },
		"zeroed":  func(path string) { change(t, path, func(b []byte) { clear(b) }) },
		"short":   func(path string) { must(t, os.Truncate(path, 40)) },
		"missing": func(path string) { must(t, os.Remove(path)) },
	}
	chosen := func(name string) bool {
		number, sealed := parseNumbered(filepath.Base(name), sealedSuffix)
		return !sealed || number == 2 || number == 8
	}
	for _, name := range slices.DeleteFunc(files(t, original), func(name string) bool { return !chosen(name) }) {
		for how, damage := range damages {
			if how == "version" && filepath.Ext(name) == plainSuffix {
				continue // nothing tells that from a newer release
			}
			t.Run(name+" "+how, func(t *testing.T) {
				dir := copyOf(t, original)
				damage(filepath.Join(dir, name))
				j, err := openJournal(dir, tiny, writing, true)
				if name == markName || filepath.Ext(name) == plainSuffix {
					if wantDamage(t, err, name, how); IsRepairable(err) {
						t.Errorf("it counts as repairable: %v", err)
					}
					return
				}
				must(t, err)
				scrubAll(t, j)
				if len(j.TakeRepairs()) == 0 {
					t.Error("no repair is reported")
				}
				expect(t, j, damageSize)
				mustClose(t, j)
				must(t, damaged(dir))
				if filepath.Dir(name) != indexName {
					sameFile(t, original, dir, name)
				}
			})
		}
	}
}

// Any wrong hash is corrected without a peer, and makes no good segment fail its check.
func TestEveryHashIsCorrectedLocally(t *testing.T) {
	original := makeDamageable(t)
	dir := copyOf(t, original)
	j := openForRepair(t, dir)
	for place := range tlog.StoredHashCount(damageSize) {
		change(t, filepath.Join(dir, hashesName), func(b []byte) { b[place*tlog.HashSize] ^= 1 })
		for number := range j.leaves.segmentCount() {
			if err := j.Check(Part{Kind: PartLeaves, Number: number}); err != nil {
				t.Fatalf("with hash %d wrong, segment %d: %v", place, number, err)
			}
		}
		sameFile(t, original, dir, hashesName)
	}
}

// Lost segments and zeroed ranges of hashes are repaired together, also if the hashes are those of a lost segment.
func TestSegmentsAndHashesAreRepairedTogether(t *testing.T) {
	original := makeDamageable(t)
	for seed := range uint64(12) {
		draw, dir := rand.New(rand.NewPCG(seed, 0)), copyOf(t, original)
		j := openForRepair(t, dir)
		lost := draw.Uint64N(9)
		must(t, os.Remove(filepath.Join(dir, "leaves", numbered(lost, sealedSuffix))))
		change(t, filepath.Join(dir, hashesName), func(b []byte) {
			from := draw.IntN(len(b))
			clear(b[from:min(len(b), from+40*tlog.HashSize)])
		})
		p := Part{Kind: PartLeaves, Number: lost}
		if err := j.Check(p); !IsRepairable(err) {
			t.Fatalf("seed %d: %v", seed, err)
		}
		must(t, j.Repair(p, honest(p)))
		if again := scrubAll(t, j); again != nil {
			t.Errorf("seed %d: fetched %v in vain", seed, again)
		}
		sameFile(t, original, dir, hashesName)
	}
}

// A badPage is a hash file whose first page can be neither read nor partly written, as on a bad sector.
type badPage struct {
	storage
	bad, writable bool
}

func (p *badPage) ReadAt(b []byte, at int64) (int, error) {
	if p.bad && at < int64(os.Getpagesize()) {
		return 0, syscall.EIO
	}
	return p.storage.ReadAt(b, at)
}

func (p *badPage) WriteAt(b []byte, at int64) (int, error) {
	if p.bad && at < int64(os.Getpagesize()) {
		if !p.writable || at != 0 || len(b) < os.Getpagesize() {
			return 0, syscall.EIO
		}
		p.bad = false
	}
	return p.storage.WriteAt(b, at)
}

// A bad sector is written as a whole. If even that fails, the journal goes on.
func TestBadSectorOfHashes(t *testing.T) {
	j := openForRepair(t, testrun.FastDir(t))
	size := uint64(pageHashes) + 5
	fill(t, j, size)
	must(t, j.Sync())
	page := &badPage{storage: j.hashes.file, bad: true}
	j.hashes.file = page
	if err := j.Check(Part{Kind: PartLeaves}); !IsRepairable(err) {
		t.Errorf("with a sector that stays bad: %v", err)
	}
	fill(t, j, size+1)
	page.writable = true
	must(t, j.Check(Part{Kind: PartLeaves}))
	expect(t, j, size+1)
}

// The opening cannot compute lost hashes over a lost segment, and says what to do.
func TestLostHashesNeedAllSegments(t *testing.T) {
	dir, name := makeDamageable(t), filepath.Join("leaves", numbered(2, sealedSuffix))
	path := filepath.Join(dir, name)
	must(t, errors.Join(os.Remove(filepath.Join(dir, hashesName)), os.Rename(path, dir+".away")))
	_, err := openJournal(dir, tiny, writing, true)
	if err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), "copy that segment") {
		t.Fatalf("opening: %v", err)
	}
	must(t, os.Rename(dir+".away", path))
	expect(t, openForRepair(t, dir), damageSize)
}

func TestProvenTreeCorrectsItsHashes(t *testing.T) {
	dir := makeDamageable(t)
	j := openForRepair(t, dir)
	for size := uint64(2); size <= damageSize; size += 7 {
		change(t, filepath.Join(dir, hashesName), func(b []byte) { clear(b) })
		if root, err := j.ProvenTree().Root(size); err != nil || root != rootOf(size) {
			t.Fatalf("root of %d: %v", size, err)
		}
		path, err := j.ProvenTree().ProveTree(size, size/2)
		must(t, err)
		must(t, tlog.CheckTree(path, int64(size), rootOf(size), int64(size/2), rootOf(size/2)))
	}
}

// A replay passes a wrong hash and a lost segment of outcomes, and still notices another history.
func TestReplayPassesDamage(t *testing.T) {
	dir := makeDamageable(t)
	change(t, filepath.Join(dir, hashesName), func(b []byte) { b[tlog.StoredHashIndex(0, 20)*tlog.HashSize] ^= 1 })
	must(t, os.Remove(filepath.Join(dir, "outcomes", numbered(1, sealedSuffix))))
	j := openForRepair(t, dir)
	leaves, hashes := leavesOf(10, 30)
	must(t, errors.Join(j.Append(10, leaves, hashes), j.AppendOutcomes(10, outcomesOf(10, 30))))
	hashes[10][0] ^= 1
	if _, diverged := errors.AsType[*DivergedError](j.Append(10, leaves, hashes)); !diverged {
		t.Error("another leaf is accepted")
	}
}

func TestRepairTakesOnlyProvenLeaves(t *testing.T) {
	dir := makeDamageable(t)
	j := openForRepair(t, dir)
	for number := range uint64(9) {
		p, path := Part{Kind: PartLeaves, Number: number}, filepath.Join(dir, "leaves", numbered(number, sealedSuffix))
		must(t, os.Remove(path))
		for name, source := range map[string]Source{
			"shifted": func(from, to uint64) ([][]byte, error) { return honest(p)(from+1, to+1) },
			"short":   func(from, to uint64) ([][]byte, error) { return honest(p)(from, to-1) },
			"forged": func(from, to uint64) ([][]byte, error) {
				leaves, _ := leavesOf(from, to-from)
				leaves[number%tiny.block] = []byte("forged")
				return leaves, nil
			},
		} {
			if j.Check(p) == nil || j.Repair(p, source) == nil {
				t.Fatalf("segment %d takes %s leaves", number, name)
			}
		}
		if left, _ := filepath.Glob(path + "*"); left != nil {
			t.Fatalf("written: %v", left)
		}
		must(t, j.Repair(p, honest(p)))
	}
	expect(t, j, damageSize)
	if j.AlteredFiles() != nil {
		t.Errorf("a false source has made %v look altered", j.AlteredFiles())
	}
}

// Only the corrupt block is fetched, the others are served meanwhile, and the bad file is kept.
func TestRepairKeepsIntactBlocks(t *testing.T) {
	dir := makeDamageable(t)
	j := openForRepair(t, dir)
	p := Part{Kind: PartLeaves, Number: 3}
	for round := range maxKeptFiles + 1 {
		change(t, filepath.Join(dir, "leaves", numbered(3, sealedSuffix)), func(b []byte) { b[sealedHeaderSize+5] ^= 1 })
		if j.Check(p) == nil || j.Repair(p, noSource) == nil {
			t.Fatalf("round %d: no damage", round)
		}
		if _, err := j.Leaf(3*tiny.segment + tiny.block); err != nil {
			t.Fatalf("the next block: %v", err)
		}
		var fetched []uint64
		must(t, j.Repair(p, func(from, to uint64) ([][]byte, error) {
			fetched = append(fetched, from, to)
			return honest(p)(from, to)
		}))
		if !slices.Equal(fetched, []uint64{48, 52}) {
			t.Errorf("fetched %v", fetched)
		}
	}
	if kept := j.keptFiles(corruptSuffix); len(kept) != maxKeptFiles {
		t.Errorf("kept %v", kept)
	}
}

// alter writes a sealed segment with valid checksums and one other leaf, and the hashes over it up to a level.
func alter(t testing.TB, j *Journal, number uint64, levels int) {
	t.Helper()
	first := number * tiny.segment
	f, err := os.Create(filepath.Join(j.dir, "leaves", numbered(number, sealedSuffix)))
	must(t, err)
	must(t, writeSealed(f, j.codec, kindLeaves, first, tiny, func(b int) (block, error) {
		return fetchBlock(func(from, to uint64) ([][]byte, error) {
			leaves, _ := leavesOf(from, to-from)
			if from == first {
				leaves[0] = []byte("altered")
			}
			return leaves, nil
		}, first+uint64(b)*tiny.block, tiny.block)
	}))
	must(t, f.Close())
	hash := tlog.RecordHash([]byte("altered"))
	for level := range levels {
		at := subtree{level, first >> level}
		if level > 0 {
			left, right := at.children()
			hash = tlog.NodeHash(j.storedHash(left), j.storedHash(right))
		}
		_, err := j.hashes.file.WriteAt(hash[:], at.place()*tlog.HashSize)
		must(t, err)
	}
}

func TestAlteredLeavesAreEvidence(t *testing.T) {
	original := makeDamageable(t)
	for _, levels := range []int{0, 1, 5, 7} {
		t.Run(fmt.Sprint(levels, " levels of hashes"), func(t *testing.T) {
			dir := copyOf(t, original)
			j := openForRepair(t, dir)
			alter(t, j, 2, levels)
			mustClose(t, j)
			j = openForRepair(t, dir)
			p := Part{Kind: PartLeaves, Number: 2}
			_, _ = j.Leaf(32) // into the cache
			err := j.Check(p)
			if _, unread := j.Leaf(32); errors.Is(err, ErrAltered) && unread == nil {
				t.Error("an altered leaf is still served")
			}
			if !IsRepairable(err) {
				t.Fatalf("check: %v", err)
			}
			must(t, j.Repair(p, honest(p)))
			expect(t, j, damageSize)
			if len(j.AlteredFiles()) != 1 {
				t.Errorf("evidence: %v", j.AlteredFiles())
			}
		})
	}
}

// A copy in the place of a lost segment is used without a restart, unless it is of another journal.
func TestCheckAcceptsACopy(t *testing.T) {
	original := makeDamageable(t)
	dir, name := copyOf(t, original), filepath.Join("leaves", numbered(2, sealedSuffix))
	must(t, os.Remove(filepath.Join(dir, name)))
	j, p := openForRepair(t, dir), Part{Kind: PartLeaves, Number: 2}
	if suspects := j.TakeSuspects(); !slices.Equal(suspects, []Part{p}) {
		t.Errorf("suspects: %v", suspects)
	}
	alter(t, j, 2, 0)
	if err := j.Check(p); !errors.Is(err, ErrAltered) {
		t.Errorf("a wrong copy: %v", err)
	}
	data, err := os.ReadFile(filepath.Join(original, name))
	must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, name), data, 0o600), j.Check(p)))
	expect(t, j, damageSize)
}

// Until the rebuild, no look-up says "none", also after further writes, merges and openings.
func TestLostIndexRowsAreNeverMissedSilently(t *testing.T) {
	original := makeDamageable(t)
	for _, name := range files(t, original) {
		if filepath.Dir(name) != indexName {
			continue
		}
		dir := copyOf(t, original)
		must(t, os.Remove(filepath.Join(dir, name)))
		for size := uint64(damageSize); size < 3*damageSize; size += damageSize {
			j := openForRepair(t, dir)
			fill(t, j, size+damageSize)
			finishBackground(t, j)
			if _, err := j.Get(keyOf(1 << 40)); !errors.Is(err, ErrUnreadable) {
				t.Fatalf("without %s: %v", name, err)
			}
			mustClose(t, j)
		}
		if _, err := open(dir, tiny, writing); err == nil {
			t.Errorf("a strict opening passes without %s", name)
		}
		j := openForRepair(t, dir)
		scrubAll(t, j)
		expect(t, j, 3*damageSize)
	}
}

func TestMergePassesACorruptRun(t *testing.T) {
	dir := makeDamageable(t)
	j := openForRepair(t, dir)
	for _, r := range j.index.allRuns() {
		change(t, r.path, func(b []byte) { b[runHeaderSize+30] ^= 1 })
	}
	fill(t, j, 4*damageSize)
	finishBackground(t, j)
	if !slices.ContainsFunc(j.TakeSuspects(), func(p Part) bool { return p.Kind == PartIndex }) {
		t.Error("no merge has met the damage")
	}
}

// After a restart, the scrub checks only the pieces that it has saved. So a failed look-up must name the right one.
func TestSuspectOfALongRunIsItsCorruptPiece(t *testing.T) {
	const corruptBlock = pieceBlocks + 1
	var rows []row
	for i := range uint64((corruptBlock + 2) * runBlockRows) {
		rows = append(rows, row{benchKey(i), i})
	}
	rows = sortedRows(rows)
	path := filepath.Join(testrun.FastDir(t), "run")
	written, err := writeRun(path, "run", 1, 0, uint64(len(rows)), sliceRows(rows))
	must(t, err)
	must(t, written.close())
	change(t, path, func(b []byte) { b[runHeaderSize+corruptBlock*runBlockSize] ^= 1 })
	start := func() *Journal {
		r, err := openRun(path, filepath.Join(indexName, numbered(1, runSuffix)), 1)
		must(t, err)
		j := openForRepair(t, testrun.FastDir(t))
		j.index.retire(nil, r)
		return j
	}

	j := start()
	if _, err := j.Get(rows[corruptBlock*runBlockRows+5].key); !errors.Is(err, ErrUnreadable) {
		t.Fatalf("a look-up in the corrupt block: %v", err)
	}
	suspects := j.TakeSuspects()
	if !slices.Equal(suspects, []Part{{Kind: PartIndex, Number: 1, Piece: 1}}) {
		t.Fatalf("suspects: %#v", suspects)
	}
	restarted := start()
	must(t, restarted.Check(Part{Kind: PartIndex, Number: 1}))
	if err := restarted.Check(suspects[0]); !IsRepairable(err) {
		t.Errorf("the suspect after a restart: %v", err)
	}
}

// A failed read names the segments whose check repairs it.
func TestFailedReadsMakeSuspects(t *testing.T) {
	dir := copyOf(t, makeDamageable(t))
	j := openForRepair(t, dir)
	reads := map[string]func() error{
		"proof":  func() error { _, err := j.ProveRecord(100, 7); return err },
		"proofs": func() error { _, err := j.ProveRecords(100, []uint64{7, 70}); return err },
		"tree":   func() error { _, err := j.ProveTree(100, 37); return err },
		"root":   func() error { return j.CheckRoot(100, rootOf(100)) },
		"tile":   func() error { _, err := j.TileData(0, 0, 140); return err },
	}
	for name, read := range reads {
		failures := 0
		for place := range tlog.StoredHashCount(damageSize) {
			flip := func() { change(t, filepath.Join(dir, hashesName), func(b []byte) { b[place*tlog.HashSize] ^= 1 }) }
			if flip(); read() == nil {
				flip()
				continue
			}
			failures++
			for _, p := range j.TakeSuspects() {
				must(t, j.Check(p))
			}
			if err := read(); err != nil {
				t.Fatalf("%s with hash %d wrong: %v", name, place, err)
			}
		}
		if failures == 0 {
			t.Errorf("%s never fails", name)
		}
	}
}

// A slowFile holds up the read of the first segment's hashes, as a weak sector does.
type slowFile struct {
	storage
	reading, resume chan struct{}
}

func (f slowFile) ReadAt(b []byte, at int64) (int, error) {
	if at == 0 && len(b) == int(tlog.StoredHashCount(int64(tiny.segment)))*tlog.HashSize {
		close(f.reading)
		<-f.resume
	}
	return f.storage.ReadAt(b, at)
}

// Cosigning needs the root, and must not wait for the scrub.
func TestRootDoesNotWaitForACheck(t *testing.T) {
	j := openForRepair(t, makeDamageable(t))
	slow := slowFile{j.hashes.file, make(chan struct{}), make(chan struct{})}
	j.hashes.file = slow
	checked, rooted := make(chan error), make(chan error, 1)
	go func() { checked <- j.Check(Part{Kind: PartLeaves}) }()
	select {
	case <-slow.reading:
	case err := <-checked:
		t.Fatalf("the check has not read the segment's hashes: %v", err)
	}
	go func() {
		_, err := j.ProvenTree().Root(j.Size())
		rooted <- err
	}()
	var err error
	select {
	case err = <-rooted:
	case <-time.After(time.Minute):
		err = errors.New("the root waits for the check")
	}
	close(slow.resume)
	must(t, errors.Join(err, <-checked))
}

// A dry run corrects hashes in memory alone.
func TestDryRunOfANodeRepairsNothing(t *testing.T) {
	dir := makeDamageable(t)
	change(t, filepath.Join(dir, hashesName), func(b []byte) { clear(b[len(b)/2:]) })
	must(t, os.Truncate(filepath.Join(dir, hashesName), 9_000))
	before := copyOf(t, dir)
	j, err := openJournal(dir, tiny, dryRunning, true)
	must(t, err)
	if root, err := j.ProvenTree().Root(131); err != nil || root != rootOf(131) {
		t.Errorf("root: %v", err)
	}
	mustClose(t, j)
	sameFile(t, before, dir, hashesName)
}
