package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// MaxRecord is the largest size of a leaf and of an outcome record, in bytes. The
// length prefix in an entry bundle has two bytes.
const MaxRecord = 65_535

// A layout sets the sizes that decide where a record is stored. All files of a journal
// have the same layout. Only tests use another than production, to reach every boundary
// with few records.
type layout struct {
	segment    uint64 // records per segment, a power of two
	block      uint64 // records per compressed block, a divisor of segment
	generation int    // index rows held in memory before they are written as a run
	fanout     int    // runs of one level that are merged into one of the next
	waiting    int    // full generations that may wait to be written
	cacheBytes int    // decompressed blocks kept in memory
}

var production = layout{
	segment:    16_384,
	block:      256,
	generation: 65_536,
	fanout:     4,
	waiting:    8,
	cacheBytes: 32 << 20,
}

// simulated is the layout of [NodeOptions.ShortSegments].
var simulated = layout{segment: 64, block: 16, generation: 64, fanout: 4, waiting: 8, cacheBytes: 16 << 10}

// Names of files and directories within a journal.
const (
	lockName      = "lock"
	markName      = "mark"
	hashesName    = "hashes"
	indexName     = "index"
	plainSuffix   = ".plain"
	sealedSuffix  = ".sealed"
	runSuffix     = ".run"
	corruptName   = "corrupt"
	genSuffix     = ".gen"
	tempSuffix    = durable.TempSuffix
	numberedWidth = 10
)

func numbered(n uint64, suffix string) string {
	return fmt.Sprintf("%0*d%s", numberedWidth, n, suffix)
}

// parseNumbered is the inverse of numbered. It reports false for any other name.
func parseNumbered(name, suffix string) (uint64, bool) {
	digits, ok := strings.CutSuffix(name, suffix)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	return n, err == nil && numbered(n, suffix) == name
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(parts ...[]byte) uint32 {
	sum := uint32(0)
	for _, p := range parts {
		sum = crc32.Update(sum, castagnoli, p)
	}
	return sum
}

// order is the byte order of all files.
var order = binary.BigEndian

// commitFile syncs and closes a temporary file, and renames it to path.
func commitFile(f *os.File, path string) error {
	if err := durable.Close(f); err != nil {
		return err
	}
	return durable.Rename(f.Name(), path)
}

// removeReplaced removes a file whose content is in another one by now. So it is no loss if somebody has deleted it.
func removeReplaced(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// setMark records the newest mark on disk.
func (j *Journal) setMark(m mark) {
	var paths []string
	for _, r := range m.runs {
		paths = append(paths, filepath.Join(j.index.dir, numbered(r.number, runSuffix)))
	}
	if m.generation != "" {
		paths = append(paths, filepath.Join(j.index.dir, m.generation))
	}
	j.marked = m
	j.markedFiles.Store(&paths)
}

// Files returns the files that the next [Open] needs. The journal removes a file only after it has left this list.
func (j *Journal) Files() []storagefault.File {
	files := []storagefault.File{{Path: filepath.Join(j.dir, markName)}, writtenFile(j.hashes.file)}
	var repair func(path string)
	if j.repairs {
		repair = j.suspectFile
	}
	for _, path := range *j.markedFiles.Load() {
		files = append(files, storagefault.File{Path: path, Repair: repair})
	}
	for _, r := range j.index.allRuns() { // the next mark names them
		files = append(files, storagefault.File{Path: r.path, Repair: repair})
	}
	for _, q := range j.sequences() {
		for _, s := range q.all() {
			files = s.appendFile(files, repair)
		}
	}
	return files
}

// appendFile adds the file of a segment to a list, unless the segment is closed.
func (s *segment) appendFile(files []storagefault.File, repair func(path string)) []storagefault.File {
	s.mu.RLock()
	defer s.mu.RUnlock()
	switch {
	case s.plain != nil:
		return append(files, writtenFile(s.plain.file))
	case s.sealed != nil:
		return append(files, storagefault.File{Path: s.sealed.path, Archived: true, Repair: repair})
	}
	return files
}

func writtenFile(s storage) storagefault.File {
	written := storagefault.File{Path: s.Name()}
	if f, ok := s.(*os.File); ok {
		written.Open, _ = f.Stat() // after an error, the path alone is checked
	}
	return written
}
