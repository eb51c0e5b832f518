package logstore

import (
	"bytes"
	"os"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// A memoryBackend takes the place of bolt in a dry run. Bolt would lock its file, and so keep the node from starting.
type memoryBackend struct{ *raft.InmemStore }

func (memoryBackend) Stats() bbolt.Stats { return bbolt.Stats{} }
func (memoryBackend) Close() error       { return nil }

// keepEntry stores a checked row of the log, with its seal, if this is a dry run.
func (c *content) keepEntry(row []byte) error {
	if c.memory == nil {
		return nil
	}
	l := new(raft.Log)
	if err := c.decode(bytes.Clone(row), l); err != nil {
		return err
	}
	return c.memory.StoreLog(l)
}

// isBeingWritten reports whether another process writes the log, so that its pages cannot be checked. If the file was
// removed or emptied meanwhile, the check can still report that.
func isBeingWritten(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Size() > 0 && InUse(path)
}
