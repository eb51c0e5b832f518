//go:build !linux

package logstore

import "os"

// syncData makes the content of a file durable.
func syncData(f *os.File) error { return f.Sync() }

// readFromDisk makes sure that the next reads return data that is on disk.
func readFromDisk(f *os.File) error { return f.Sync() }
