package diskspace

import (
	"fmt"
	"syscall"

	"github.com/tallyvault/tallyvault/internal/testdisk"
)

// Of returns the file system and the free space of a directory.
// Tests replace the free space with the variable TALLYVAULT_TEST_FREE_SPACE, in percent.
func Of(dir string) (Space, error) {
	var stat syscall.Statfs_t
	if err := syscall.Statfs(dir, &stat); err != nil {
		return Space{}, fmt.Errorf("read the free space of %s: %w", dir, err)
	}
	s := typeOf(uint32(stat.Type))
	s.Free, s.Total = stat.Bavail*uint64(stat.Bsize), stat.Blocks*uint64(stat.Bsize)
	if free, given := testdisk.Free(); given {
		s.Free, s.Total = free, testdisk.Total
	}
	return s, nil
}
