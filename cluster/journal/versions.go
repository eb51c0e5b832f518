package journal

import (
	"io"
	"os"

	"github.com/tallyvault/tallyvault/internal/format"
)

// CheckVersions returns an error if a newer release wrote a file of the journal in dir. It
// changes nothing. The version of the mark covers the files that have no header.
func CheckVersions(dir string) error {
	return format.CheckDir(dir, []format.Files{
		{Pattern: markName, Check: format.Prefixed("tallyvault-journal-mark ", format.First)},
		{Pattern: "*/*" + plainSuffix, Check: format.Prefixed("TVPLAIN", format.First)},
		{Pattern: "*/*" + sealedSuffix, Check: unlessFlipped(format.Prefixed("TVSEAL", format.First), isSealedWithOtherMagic)},
		{Pattern: "*/*" + runSuffix, Check: unlessFlipped(format.Prefixed("TVINDEX", format.First), isRunWithOtherMagic)},
	}...)
}

// unlessFlipped passes a file whose checksum is right with this release's magic. A flipped bit has then changed its
// version, which is damage like any other.
func unlessFlipped(check format.Check, flipped func(f *os.File, size int64) bool) format.Check {
	return func(path string) error {
		newer := check(path)
		if newer == nil {
			return nil
		}
		f, err := os.Open(path)
		if err != nil {
			return newer
		}
		defer func() { _ = f.Close() }()
		if size, err := f.Seek(0, io.SeekEnd); err == nil && flipped(f, size) {
			return nil
		}
		return newer
	}
}

func isSealedWithOtherMagic(f *os.File, size int64) bool {
	footer := readRange(f, size-sealedFooterSize, size)
	if footer == nil {
		return false
	}
	sumAt := size - sealedFooterSize + 12
	return hasChecksum(f, sealedMagic, sealedHeaderSize, int64(order.Uint64(footer)), sumAt)
}

func isRunWithOtherMagic(f *os.File, size int64) bool {
	header := readRange(f, 0, runHeaderSize)
	if header == nil {
		return false
	}
	blocksEnd := runHeaderSize + int64(order.Uint32(header[20:]))*runBlockSize
	return hasChecksum(f, runMagic, runHeaderSize, blocksEnd, size-4)
}

// hasChecksum reports whether the checksum at sumAt covers the header with that magic, and the bytes [from, sumAt).
func hasChecksum(f *os.File, magic string, headerSize, from, sumAt int64) bool {
	header, tail := readRange(f, 0, headerSize), readRange(f, from, sumAt+4)
	if header == nil || len(tail) < 4 {
		return false
	}
	copy(header, magic)
	end := len(tail) - 4
	return order.Uint32(tail[end:]) == checksum(header, tail[:end])
}

// readRange returns the bytes [from, to) of a file, or nil if it does not have them.
func readRange(f *os.File, from, to int64) []byte {
	if from < 0 || to < from {
		return nil
	}
	data := make([]byte, to-from)
	if _, err := f.ReadAt(data, from); err != nil {
		return nil
	}
	return data
}
