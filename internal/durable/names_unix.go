//go:build unix

package durable

import "os"

// Move gives a file another name, and replaces a file that has it. [SyncDir] must follow.
func Move(from, to string) error { return os.Rename(from, to) }

// SyncDir puts the new, changed and removed names in a directory on disk.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return Close(d)
}
