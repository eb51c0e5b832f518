//go:build !linux

package durable

import "errors"

// overwrite refuses, because this system does not report whether a file is open elsewhere.
func overwrite(string, []byte) error { return errors.ErrUnsupported }

// exchange refuses, because a spare that is never overwritten saves nothing.
func exchange(string, string) error { return errors.ErrUnsupported }
