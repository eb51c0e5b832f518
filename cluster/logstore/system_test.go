//go:build system

package logstore

import (
	"bytes"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

func TestSystemFlippedBytes(t *testing.T) {
	s := newSpecimen(t)
	f := &boltFile{file: bytes.NewReader(s.bolt), size: uint64(len(s.bolt)), progress: func(uint64, uint64) {}}
	nothing := func(boltRow) error { return nil }
	s.must(f.rows(nothing, nothing))
	stride, dense := 151, 5
	if testing.Short() || !testrun.Full() {
		stride, dense = 999, 29
	}
	for at := range s.bolt {
		// In a used page: many bytes of the header and the first elements, and of the rest
		// enough to reach every column. In an unused page: one byte.
		n, in := at/page, at%page
		used := n < 2 || n < len(f.seen) && f.seen[n]
		if !used && in != 20 || in > 80 && at%stride != 0 || in <= 80 && at%dense != 0 && n >= 2 {
			continue
		}
		s.corrupt(s.path(), at, []byte{s.bolt[at] ^ 1<<(at%8)}, "byte %d flipped", at)
		s.corrupt(s.path(), at, []byte{0xff}, "byte %d set", at)
	}
	s.done()
}
