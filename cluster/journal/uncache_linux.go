package journal

import (
	"os"

	"golang.org/x/sys/unix"
)

// uncache removes a range of a file from the page cache, so that the next read comes from the disk. A length of 0 means
// the rest of the file. After an error that read only comes from the cache.
func uncache(path string, offset, length int64) {
	f, err := os.Open(path)
	if err != nil {
		return
	}
	_ = unix.Fadvise(int(f.Fd()), offset, length, unix.FADV_DONTNEED)
	_ = f.Close()
}
