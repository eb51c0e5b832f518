//go:build !linux

package doctor

import (
	"errors"
	"os"
)

// createUnnamed is possible on Linux only.
func createUnnamed(string) (*os.File, error) { return nil, errors.ErrUnsupported }
