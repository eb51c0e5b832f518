//go:build !linux

package diskspace

import (
	"fmt"
	"os"
)

// Of returns an unknown file system, since there is no portable way to read it.
func Of(dir string) (Space, error) {
	if _, err := os.Stat(dir); err != nil {
		return Space{}, fmt.Errorf("read the free space of %s: %w", dir, err)
	}
	return Space{FileSystem: "unknown"}, nil
}
