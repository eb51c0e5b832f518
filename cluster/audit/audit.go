package audit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"runtime"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// A Config selects the journal to audit.
type Config struct {
	Genesis *genesis.Signed
	// Dir is the directory of a journal. It is only read.
	Dir string
	// Source supplies the leaves if Dir is not used.
	Source Source
	// Checkpoint is a signed note that the journal must agree with. If it is nil and
	// Dir is set, the audit uses the note that the node keeps beside its journal, if
	// there is one.
	Checkpoint []byte
	// Progress is called from time to time with the number of leaves done and in total.
	// It may be nil.
	Progress func(done, total uint64)
	// OnApplied receives the result of each entry once all its leaves match. An error ends the audit. It may be nil.
	OnApplied func(*fsm.Machine, *fsm.Result) error
	// Resume names a file with the result that an earlier audit wrote to Save. If it exists, the audit continues
	// behind its leaves, which the checkpoint must cover.
	Resume string
	// Save, unless nil, receives the result up to the checkpoint. Keep it only if the report is clean. It contains
	// the whole state, which is as secret as the journal.
	Save io.Writer
	// OnCut is called after each cut below the checkpoint. save writes the result so far, from which Resume continues.
	// Keep it only if the checkpoint proves that root for that size. An error ends the audit. It may be nil.
	OnCut func(size uint64, root tlog.Hash, save func(io.Writer) error) error
	// Workers is the number of goroutines that verify signatures; 0 means one for each
	// core.
	Workers int
}

// A Source supplies the leaves of a journal.
type Source interface {
	// Size returns the number of leaves.
	Size() uint64
	// Leaves calls fn for the leaves [from, to) in order. If fn returns an error,
	// Leaves stops and returns it. A leaf must not change after the call.
	Leaves(from, to uint64, fn func(i uint64, leaf []byte) error) error
}

// A hashSource is a Source that also stores a hash of every leaf, independently of the
// leaf.
type hashSource interface {
	ReadHashes(indexes []int64) ([]tlog.Hash, error)
}

// Run audits a journal. It returns an error only if the audit could not be done; the
// findings are in the report.
func Run(ctx context.Context, c Config) (Report, error) {
	if c.Genesis == nil {
		return Report{}, errors.New("audit: the genesis is missing")
	}
	if err := c.Genesis.CheckSigned(); err != nil {
		return Report{}, fmt.Errorf("audit: %w", err)
	}
	if c.Workers <= 0 {
		c.Workers = runtime.GOMAXPROCS(0)
	}
	if c.Source == nil {
		j, err := journal.OpenReadOnly(c.Dir)
		if damaged, ok := errors.AsType[*journal.DamagedError](err); ok {
			return Report{FirstMismatch: &Mismatch{Leaf: damaged.Index, Reason: damaged.Error(), What: damaged.Error()}}, nil
		}
		if err != nil {
			return Report{}, fmt.Errorf("audit: %w", err)
		}
		defer func() { _ = j.Close() }()
		c.Source = j
		if err := c.findCheckpoint(); err != nil {
			return Report{}, fmt.Errorf("audit: %w", err)
		}
	}
	a, err := newAudit(c)
	if err != nil {
		return Report{}, err
	}
	if a.report.FirstMismatch == nil {
		if err := a.run(ctx); err != nil {
			return a.report, fmt.Errorf("audit: %w", err)
		}
	}
	return a.report, nil
}

// findCheckpoint reads the note that a node keeps beside its journal.
func (c *Config) findCheckpoint() error {
	if c.Checkpoint != nil {
		return nil
	}
	note, err := limited.ReadSmall(filepath.Join(filepath.Dir(filepath.Clean(c.Dir)), "checkpoint"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	c.Checkpoint = note
	return err
}
