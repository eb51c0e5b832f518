package journal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/internal/durable"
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

// Names of files and directories within a journal.
const (
	lockName      = "lock"
	markName      = "mark"
	hashesName    = "hashes"
	indexName     = "index"
	plainSuffix   = ".plain"
	sealedSuffix  = ".sealed"
	runSuffix     = ".run"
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
