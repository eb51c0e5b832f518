package logstore

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// lockTimeout is the time that bolt waits for its own lock. This process holds the lock
// on the mark by then, so only another program that reads bolt's file can delay it.
const lockTimeout = 2 * time.Second

// A Config sets the path of a log and the functions that observe it.
type Config struct {
	// Path is the path of bolt's file. The mark is beside it, with the suffix ".mark".
	Path string
	// OnFailure is called once, with the first error after which the store must not be
	// used. It should end the process. It runs on the goroutine that met the error,
	// which may be Raft's own, so it must not wait for Raft.
	OnFailure func(error)
	// Progress is called from time to time while Open checks the file, with the number
	// of bytes. It may be nil.
	Progress func(checked, total uint64)
	// Watch is called at the beginning of each write with a description of it, and
	// returns the function to call at the end. With it the caller can detect a write
	// that hangs. It may be nil.
	Watch func(operation string) (end func())
	// DryRun makes Open change no file and take no lock. The store then keeps all entries and
	// later writes in memory.
	DryRun bool

	// Deprecated: use OnFailure. Without it, this function is called.
	Fail func(error)
}

// Create writes the mark of a log that has never been written. It is called once in a
// node's life: a log without a mark has lost it. A second call changes nothing as long
// as nothing was written.
func Create(path string) error {
	if _, err := os.Stat(path + markSuffix); err == nil {
		return checkUnused(path)
	}
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(fmt.Errorf("create raft's log: %s exists already", path), err)
	}
	m := mark{number: 1}
	if _, err := rand.Read(m.store[:]); err != nil {
		return fmt.Errorf("create raft's log: %w", err)
	}
	m.logs = []position{{base: chainStart(m.store), tip: chainStart(m.store)}}
	var text []byte
	for range slots {
		slot, err := m.slot()
		if err != nil {
			return fmt.Errorf("create raft's log: %w", err)
		}
		text = append(text, slot...)
		m.number++
	}
	if err := durable.Replace(path+markSuffix, text, durable.Private); err != nil {
		return fmt.Errorf("create raft's log: %w", err)
	}
	return nil
}

// checkUnused returns an error if a log was written before.
func checkUnused(path string) error {
	f, m, err := openMark(path+markSuffix, false)
	if err != nil {
		return err
	}
	if !m.unused() {
		err = fmt.Errorf("create raft's log: %s exists already and is in use", path)
	}
	return errors.Join(err, f.file.Close())
}

// Open checks the whole log and opens it. It changes no file before the check has
// passed. The error is a [*DamagedError] if acknowledged data is missing or wrong, and
// [ErrLocked] while another process has the log open.
func Open(c Config) (*Store, error) {
	if c.OnFailure == nil {
		c.OnFailure = c.Fail
	}
	if c.OnFailure == nil {
		return nil, errors.New("open raft's log: Config.OnFailure is missing")
	}
	if c.Progress == nil {
		c.Progress = func(uint64, uint64) {}
	}
	if c.Watch == nil {
		c.Watch = func(string) func() { return func() {} }
	}
	if c.DryRun && isBeingWritten(c.Path) {
		return nil, ErrLocked
	}
	file, m, err := openMark(c.Path+markSuffix, c.DryRun)
	if err != nil {
		return nil, err
	}
	s, err := openChecked(c, file, m)
	if err != nil {
		return nil, errors.Join(err, file.file.Close())
	}
	return s, nil
}

func openChecked(c Config, file *markFile, m mark) (*Store, error) {
	found, err := readContent(c, m.store)
	if err != nil {
		return nil, err
	}
	if err := found.checkMark(m); err != nil {
		if d, ok := errors.AsType[*DamagedError](err); ok {
			d.Path = c.Path
		}
		return nil, err
	}
	s := &Store{path: c.Path, mark: file, id: m.store, settings: found.settings, chain: found.chain, sets: m.sets, watch: c.Watch}
	for _, have := range found.settings {
		s.sets = max(s.sets, have.set)
	}
	s.failure.report = c.OnFailure
	if c.DryRun {
		s.bolt = memoryBackend{found.memory}
		return s, nil
	}
	err = guard(func() (err error) { s.bolt, err = openBolt(c.Path); return err })
	if _, broken := errors.AsType[*panicError](err); broken {
		return nil, &DamagedError{Path: c.Path, Problem: "bolt cannot open it", Err: err}
	}
	if err != nil {
		return nil, fmt.Errorf("open raft's log %s: %w", c.Path, err)
	}
	if err := s.ready(); err != nil {
		return nil, errors.Join(err, s.bolt.Close())
	}
	if err := s.recordFiles(); err != nil {
		return nil, errors.Join(err, s.bolt.Close())
	}
	return s, nil
}

// recordFiles records which files are open. The store never replaces them.
func (s *Store) recordFiles() error {
	for _, path := range []string{s.path, s.path + markSuffix} {
		info, err := os.Stat(path)
		if err != nil {
			return fmt.Errorf("open raft's log: %w", err)
		}
		s.files = append(s.files, storagefault.File{Path: path, Open: info})
	}
	return nil
}

// Files returns the files to which the store writes.
func (s *Store) Files() []storagefault.File { return s.files }

func openBolt(path string) (backend, error) {
	store, err := raftboltdb.New(raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout: lockTimeout, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType,
		},
	})
	if err != nil {
		return nil, err // not store: a nil pointer in an interface is not nil
	}
	return store, nil
}

// ready makes the names of the files durable, checks that bolt returns the checked
// content, and writes a new mark to both slots.
func (s *Store) ready() error {
	// Bolt does not sync the name of a new log, so a power cut could remove it although its entries are on disk.
	if err := durable.SyncDir(filepath.Dir(s.path)); err != nil {
		return fmt.Errorf("sync the directory of raft's log: %w", err)
	}
	if err := s.boltAgrees(); err != nil {
		return err
	}
	if s.chain.first != 0 {
		var l raft.Log
		if err := s.read(s.chain.last, s.chain.tip, &l); err != nil {
			return err
		}
	}
	for range slots {
		if err := s.mark.write(s.state(), true); err != nil {
			return err
		}
	}
	return nil
}
