//go:build !linux

package diskspace

import (
	"fmt"
	"os"

	"github.com/tallyvault/tallyvault/internal/testdisk"
)

// Of returns an unknown file system, since there is no portable way to read it.
// Tests give it free space with the variable TALLYVAULT_TEST_FREE_SPACE, in percent.
func Of(dir string) (Space, error) {
	if _, err := os.Stat(dir); err != nil {
		return Space{}, fmt.Errorf("read the free space of %s: %w", dir, err)
	}
	s := Space{FileSystem: "unknown"}
	if free, given := testdisk.Free(); given {
		s.Free, s.Total = free, testdisk.Total
	}
	return s, nil
}
