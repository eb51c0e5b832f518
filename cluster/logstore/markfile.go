package logstore

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/internal/format"
)

const (
	markSuffix = ".mark"
	slots      = 2
	// syncAfter is the age of the newest mark on disk at which an append syncs the next
	// one.
	syncAfter = time.Second
)

// A markFile stores marks in two slots. It never overwrites the newest synced mark, so
// that mark survives a power cut during a write. Unsynced marks share the other slot.
type markFile struct {
	file     *os.File
	dryRun   bool   // the file is neither locked nor written
	number   uint64 // number of the newest mark
	safe     int    // slot of the newest synced mark
	safeLog  bool   // whether that mark records any entries
	syncedAt time.Time
}

// openMark locks a store and reads its newest valid mark. The operating system releases
// the lock when the process ends.
func openMark(path string, dryRun bool) (*markFile, mark, error) {
	if err := CheckVersion(path); err != nil {
		return nil, mark{}, err
	}
	mode, read := os.O_RDWR, lockAndRead
	if dryRun {
		mode, read = os.O_RDONLY, readNewest
	}
	f, err := os.OpenFile(path, mode, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, mark{}, &DamagedError{Path: path, Problem: "the mark is missing, and with it the record of this node's promises"}
	}
	if err != nil {
		return nil, mark{}, fmt.Errorf("open raft's log: open the mark: %w", err)
	}
	m, safe, err := read(f)
	if err != nil {
		return nil, mark{}, errors.Join(err, f.Close())
	}
	return &markFile{file: f, dryRun: dryRun, number: m.number, safe: safe}, m, nil
}

// CheckVersion returns an error if a newer release wrote the mark at a path, whose version is
// that of the whole log. It changes nothing.
//
// One newer slot is enough, since it may record a vote that the other one lacks. But beside a
// valid slot it needs its checksum: a flipped bit in the version only costs that slot.
func CheckVersion(markPath string) error {
	return format.Stream(func(path string, in io.Reader) error {
		text, _ := io.ReadAll(io.LimitReader(in, slots*slotSize))
		var newer error
		valid := false
		for slot := range slices.Chunk(text, slotSize) {
			_, damage := summedText(slot)
			err := format.CheckHeader(path, slot, markPrefix, format.First)
			if damage == nil && err != nil {
				return err
			}
			newer, valid = cmp.Or(newer, err), valid || damage == nil
		}
		if valid {
			return nil
		}
		return newer
	})(markPath)
}

func lockAndRead(f *os.File) (newest mark, slot int, err error) {
	err = lock(f)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return mark{}, 0, ErrLocked
	}
	if err != nil {
		return mark{}, 0, fmt.Errorf("open raft's log: lock the mark: %w", err)
	}
	return readNewest(f)
}

// readNewest returns the newest valid mark, and its slot.
func readNewest(f *os.File) (newest mark, slot int, err error) {
	if err := readFromDisk(f); err != nil {
		return mark{}, 0, fmt.Errorf("open raft's log: sync the mark: %w", err)
	}
	var errs []error
	buffer := make([]byte, slotSize)
	for i := range slots {
		n, err := f.ReadAt(buffer, int64(i)*slotSize)
		if err == nil || errors.Is(err, io.EOF) {
			var m mark
			if m, err = parseMark(buffer[:n]); err == nil && m.number > newest.number {
				newest, slot = m, i
			}
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("slot %d: %w", i, err))
		}
	}
	if newest.number == 0 {
		return mark{}, 0, &DamagedError{Path: f.Name(), Problem: "it has no valid mark", Err: errors.Join(errs...)}
	}
	return newest, slot, nil
}

// write stores m as the newest mark. Without a sync the mark survives the end of the
// process, but not a power cut.
func (f *markFile) write(m mark, sync bool) error {
	m.number = f.number + 1
	slot, err := m.slot()
	if err != nil || f.dryRun {
		return err
	}
	at := (f.safe + 1) % slots
	if _, err := f.file.WriteAt(slot, int64(at)*slotSize); err != nil {
		return fmt.Errorf("write the mark of raft's log: %w", err)
	}
	f.number = m.number
	if !sync {
		return nil
	}
	if err := syncData(f.file); err != nil {
		return fmt.Errorf("sync the mark of raft's log: %w", err)
	}
	f.safe, f.safeLog, f.syncedAt = at, m.logs[len(m.logs)-1].last != 0, time.Now()
	return nil
}

// due reports whether the next append must sync the mark. It must after syncAfter, and
// if the mark on disk records no entries: so the loss of the whole log is always
// detected.
func (f *markFile) due() bool { return !f.safeLog || time.Since(f.syncedAt) >= syncAfter }
