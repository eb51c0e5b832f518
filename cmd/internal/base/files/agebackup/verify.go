package agebackup

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"filippo.io/age"

	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// CheckFiles makes the checks that need no identity: it compares each part with its hash in the state.
func CheckFiles(dir string, progress func(done, total uint64)) error {
	s, _, err := readState(dir)
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, proofName)); errors.Is(err, fs.ErrNotExist) {
		return neverCompleted(dir)
	}
	for _, p := range s.Parts {
		progress(p.First, s.Leaves)
		if err := p.checkHash(dir); err != nil {
			return err
		}
	}
	return nil
}

// VerifyLeaves reads all leaves, and compares their root with the checkpoint. A copy needs no more.
func (b *Backup) VerifyLeaves(progress func(done, total uint64)) error {
	return b.verifyLeaves(progress, func(uint64, []byte) error { return nil })
}

func (b *Backup) verifyLeaves(progress func(done, total uint64), check func(i uint64, leaf []byte) error) error {
	b.read = proof.Edge{}
	err := b.Leaves(0, b.Size(), func(i uint64, leaf []byte) error {
		if i%progressLeaves == 0 {
			progress(i, b.Size())
		}
		return check(i, leaf)
	})
	if err == nil && b.read.Root() != b.Content.Verified.Root {
		err = damaged(b.dir, partsName, errors.New("its leaves do not have the root in its checkpoint"))
	}
	return err
}

// Verify checks all files: the leaves, the policy chain, and that the next run can continue them from the state.
func (b *Backup) Verify(progress func(done, total uint64)) (backup.Report, error) {
	end, err := b.Content.ChainEnd()
	if err != nil {
		return backup.Report{}, err
	}
	if err := b.verifyLeaves(progress, end.Check); err != nil {
		return backup.Report{}, err
	}
	// A run writes the state before the proof, which Open has read. So one that runs now causes no false alarm.
	s, edge, err := readState(b.dir)
	if err != nil {
		return backup.Report{}, err
	}
	if err := b.compareOwner(s); err != nil {
		return backup.Report{}, &stateError{b.dir, err}
	}
	if err := b.compareParts(s, edge); err != nil {
		return backup.Report{}, err
	}
	c := b.Content
	return backup.Report{Genesis: c.Genesis, Checkpoint: c.Verified, Cosigners: c.Cosigners, SignedAt: c.SignedAt(), Leaves: s.Leaves}, nil
}

// compareOwner compares the cluster and the recipients in the state with those of the proof.
func (b *Backup) compareOwner(s state) error {
	if s.Genesis != hex.EncodeToString(b.Content.Genesis.Hash[:]) {
		return errors.New("it names another cluster than the parts")
	}
	if !b.isEncryptedFor(s.Recipients) {
		return errors.New("it names other recipients than those for which the backup is encrypted")
	}
	return nil
}

// isEncryptedFor compares recipients with those in the proof. Releases before v1.2.0 wrote none there, so only the
// identities can be compared then.
func (b *Backup) isEncryptedFor(recipients []string) bool {
	if b.recipients != nil {
		return slices.Equal(b.recipients, recipients)
	}
	return slices.ContainsFunc(b.identities, func(identity age.Identity) bool {
		return slices.Contains(recipients, recipientOf(identity))
	})
}

// compareParts compares the state with the parts, whose leaves under the checkpoint were just read. After an
// interrupted run, the state has later ones too.
func (b *Backup) compareParts(s state, edge proof.Edge) error {
	for _, p := range s.Parts {
		if err := p.checkHash(b.dir); err != nil {
			return err
		}
	}
	if s.Leaves < b.Size() {
		return fmt.Errorf("the backup in %s has an old %s, which covers %d of its %d leaves: "+
			"run backup save against an up-to-date node, which copies the others again; a recovery does not need that file", b.dir, stateName, s.Leaves, b.Size())
	}
	root, err := b.Root(s.Leaves)
	if err != nil {
		return err
	}
	if root != edge.Root() {
		return &stateError{b.dir, errors.New("its edge is not that of the leaves")}
	}
	if !slices.EqualFunc(s.Parts, b.firsts, func(p part, first uint64) bool { return p.First == first }) {
		return &stateError{b.dir, errors.New("it does not list the parts that have the leaves")}
	}
	return nil
}
