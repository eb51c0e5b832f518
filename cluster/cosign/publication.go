package cosign

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// A FinalCheckpoint is a checkpoint whose note meets the policy: enough nodes cosigned
// it.
type FinalCheckpoint struct {
	proof.Checkpoint
	Note      []byte
	Cosigners []string // short names, in the order of the policy
}

// A Publication holds the newest final checkpoint of this node.
type Publication struct {
	writing sync.Mutex // readers do not wait for the disk
	file    *durable.Rewriter
	unsaved bool // the file lacks cosignatures of newest

	mu     sync.Mutex
	newest FinalCheckpoint
	moved  chan struct{} // closed and replaced at each change
}

// OpenPublication reads the file of an earlier run, if there is one. A note that does
// not meet the policy of its size is an error, since only damage or a file of another
// cluster explains it.
func OpenPublication(path string, policyAt func(size uint64) proof.Policy) (*Publication, error) {
	p := &Publication{file: durable.NewRewriter(path), moved: make(chan struct{})}
	note, err := limited.ReadSmall(path)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the newest final checkpoint: %w", err)
	}
	if p.newest, err = VerifyCheckpoint(policyAt, note); err != nil {
		return nil, fmt.Errorf("read the newest final checkpoint: %s is corrupt or belongs to another cluster: %w; "+
			"this file holds only public data: remove just this file, and the node fetches the next checkpoint from its peers", path, err)
	}
	return p, nil
}

// VerifyCheckpoint verifies a checkpoint note under the policy of its size.
func VerifyCheckpoint(policyAt func(size uint64) proof.Policy, note []byte) (FinalCheckpoint, error) {
	claimed, err := proof.ReadCheckpoint(note)
	if err != nil {
		return FinalCheckpoint{}, err
	}
	cp, names, err := proof.VerifyCheckpoint(policyAt(claimed.Size), note)
	if err != nil {
		return FinalCheckpoint{}, err
	}
	return FinalCheckpoint{cp, note, names}, nil
}

// A ValidCosignature is a cosignature that was verified, with its cosigner.
type ValidCosignature struct {
	Witness     proof.Witness
	Cosignature proof.Cosignature
}

// ValidCosignatures returns the checkpoint of a note and the valid cosignatures on it
// by cosigners in the policy of its size. The note need not meet the policy; other
// signatures on it are ignored.
func ValidCosignatures(policyAt func(size uint64) proof.Policy, note []byte) (proof.Checkpoint, []ValidCosignature) {
	text, lines, _ := strings.Cut(string(note), "\n\n")
	cp, err := proof.ParseCheckpoint(text + "\n")
	if err != nil {
		return proof.Checkpoint{}, nil
	}
	policy := policyAt(cp.Size)
	if cp.Origin != policy.Origin {
		return proof.Checkpoint{}, nil
	}
	var signed []ValidCosignature
	for line := range strings.Lines(lines) {
		c, err := proof.ParseCosignature(line)
		if err != nil {
			continue
		}
		for _, w := range policy.Witnesses {
			if w.KeyName == c.Name && c.Verify(w.Key, cp) {
				signed = append(signed, ValidCosignature{w, c})
			}
		}
	}
	return cp, signed
}

// Newest returns the newest final checkpoint. Its Note is nil if there is none yet.
func (p *Publication) Newest() FinalCheckpoint {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.newest
}

// Changed returns a channel that is closed when Newest changes. Call it before Newest,
// so that no change is missed.
func (p *Publication) Changed() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.moved
}

// Publish stores a final checkpoint if it is newer than the current one, and reports
// whether it did. Another root at the same size is an error: some nodes cosigned both.
func (p *Publication) Publish(n FinalCheckpoint) (bool, error) {
	news, err := p.Advance(n)
	if err != nil {
		return false, err
	}
	return news, p.Flush()
}

// Advance is like Publish, but further cosignatures of the current checkpoint reach the file only with
// [Publication.Flush]. The checkpoint is final without them, and the next one usually follows within a second.
func (p *Publication) Advance(n FinalCheckpoint) (bool, error) {
	p.writing.Lock()
	defer p.writing.Unlock()
	old := p.Newest()
	switch {
	case n.Size < old.Size, n.Size == old.Size && n.Root == old.Root && len(n.Cosigners) <= len(old.Cosigners):
		return false, nil
	case n.Size == old.Size && n.Root != old.Root:
		return false, fmt.Errorf("publish a checkpoint: two checkpoints of size %d with different roots meet the policy", n.Size)
	}
	if n.Size == old.Size {
		p.unsaved = true
	} else if err := p.save(n); err != nil {
		return false, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.newest = n
	close(p.moved)
	p.moved = make(chan struct{})
	return true, nil
}

// Flush writes the cosignatures that the file lacks.
func (p *Publication) Flush() error {
	p.writing.Lock()
	defer p.writing.Unlock()
	if !p.unsaved {
		return nil
	}
	return p.save(p.Newest())
}

// save writes the file. The caller holds writing.
func (p *Publication) save(n FinalCheckpoint) error {
	if err := p.file.Write(n.Note); err != nil {
		return err
	}
	p.unsaved = false
	return nil
}
