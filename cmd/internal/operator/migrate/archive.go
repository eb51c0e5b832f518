package migrate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Names in an archive. Besides the chain, the directory of an old node has the same files.
const (
	chainName      = "policy-chain.json"
	checkpointName = "checkpoint"
	journalName    = "journal"
)

// stepLeaves is the number of leaves that are verified and synced together.
const stepLeaves = 1 << 14

// Archive is the journal of an old cluster up to a cosigned checkpoint.
type Archive struct {
	Genesis *e62c18a4.Signed

	journal    *journal.Journal
	history    *proof.History
	checkpoint []byte
	size       uint64
}

// OpenArchive opens an archive, the directory of its migration or that of a stopped old node. It changes nothing.
func OpenArchive(path string) (_ *Archive, err error) {
	if _, err := os.Stat(filepath.Join(path, ArchiveName)); err == nil {
		path = filepath.Join(path, ArchiveName)
	}
	a := new(Archive)
	if a.Genesis, err = ReadOldGenesis(filepath.Join(path, GenesisName)); err != nil {
		return nil, err
	}
	chain, err := limited.ReadFile(filepath.Join(path, chainName), limited.MaxChain)
	if errors.Is(err, fs.ErrNotExist) {
		chain, err = json.Marshal(api.PolicyChain{Chain: string(proof.FormatChain(nil))})
	}
	if err != nil {
		return nil, err
	}
	note, err := limited.ReadSmall(filepath.Join(path, checkpointName))
	if err != nil {
		return nil, damaged(err)
	}
	if err := a.verify(chain, note); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if a.journal, err = journal.OpenReadOnly(filepath.Join(path, journalName)); err != nil {
		return nil, damaged(err)
	}
	return a, nil
}

// verify checks a checkpoint from the genesis on, and makes it the end of the archive.
func (a *Archive) verify(text, note []byte) (err error) {
	var chain api.PolicyChain
	if err = json.Unmarshal(text, &chain); err == nil {
		a.history, err = chain.History(committeeOf(a.Genesis))
	}
	if err != nil {
		return fmt.Errorf("the policy chain: %w", err)
	}
	checkpoint, _, err := a.history.VerifyCheckpoint(note)
	if err != nil {
		return fmt.Errorf("the checkpoint: %w", err)
	}
	a.checkpoint, a.size = note, checkpoint.Size
	return nil
}

// Close closes the archive. It drops leaves that were not verified.
func (a *Archive) Close() { _ = a.journal.Discard() } // all that counts is synced

// saveArchive copies the leaves that the archive lacks.
func saveArchive(ctx context.Context, path string, node reader, s Source) (_ *Archive, err error) {
	source, err := node.WitnessedJournal(ctx, node.timeout) // the old release has one checkpoint, at this route
	if err != nil {
		return nil, err
	}
	chain, err := get(ctx, node, api.Route[json.RawMessage](api.GetPolicy), nil)
	if err != nil {
		return nil, err
	}
	a := &Archive{Genesis: s.Genesis}
	if err := a.verify(chain, source.Checkpoint()); err != nil {
		return nil, err
	}
	if other, err := ReadOldGenesis(filepath.Join(path, GenesisName)); err == nil && other.Hash != s.Genesis.Hash {
		return nil, fmt.Errorf("%s is the archive of another cluster, %+q: name a new directory", path, other.Name)
	}
	if err := private.MkdirAll(path); err != nil {
		return nil, err
	}
	if a.journal, err = journal.Open(filepath.Join(path, journalName)); err != nil {
		return nil, err
	}
	write := func(name string, content []byte) {
		if err == nil {
			err = smallfile.Replace(filepath.Join(path, name), bytes.NewReader(content), 0o644)
		}
	}
	write(GenesisName, append(s.Genesis.Envelope.JSON(), '\n'))
	if err == nil {
		err = a.copy(source, s.Progress)
	}
	write(chainName, chain) // first, since it proves older checkpoints too
	write(checkpointName, a.checkpoint)
	if err != nil {
		a.Close()
		return nil, fmt.Errorf("saving the old journal in %s: %w", path, err)
	}
	return a, nil
}

// copy appends leaves step by step, and syncs those that have the cosigned root.
func (a *Archive) copy(source *client.Journal, progress func(done, total uint64)) error {
	for at := min(a.journal.Size(), a.size); ; {
		want, err := source.Root(at)
		if err != nil {
			return err
		}
		if got, err := a.journal.Root(at); err != nil || got != want {
			return errors.Join(err, fmt.Errorf("its first %d leaves do not have the root that the committee has signed: try another node with --api, and else a new directory", at))
		}
		if err := a.journal.Sync(); err != nil || at == a.size {
			return err
		}
		var leaves [][]byte
		var hashes []tlog.Hash
		if err := source.Leaves(at, min(a.size, at+stepLeaves), func(_ uint64, leaf []byte) error {
			leaves, hashes = append(leaves, leaf), append(hashes, tlog.RecordHash(leaf))
			return nil
		}); err != nil {
			return err
		}
		if err := a.journal.Append(at, leaves, hashes); err != nil {
			return err
		}
		at += uint64(len(leaves))
		progress(at, a.size)
	}
}

// eachChange calls fn for the commands and decisions among the leaves [from, to): with nil, or with the receipt.
// A resting cluster writes only the others, which are headers and cuts.
func eachChange(j *journal.Journal, from, to uint64, fn func(leaf uint64, receipt any) error) error {
	return j.Leaves(from, to, func(i uint64, leaf []byte) (err error) {
		var kind string
		var receipt any
		if len(leaf) > 0 && leaf[0] == fsm.LeafReceipt {
			kind, receipt, err = e62c18a4.ParseReceipt(leaf)
		}
		if err == nil && kind != fsm.KindCut && len(leaf) > 0 && leaf[0] != fsm.LeafHeader {
			err = fn(i, receipt)
		}
		if err != nil {
			return fmt.Errorf("leaf %d of the old journal: %w", i, err)
		}
		return nil
	})
}

// Find returns the leaf of the newest receipt that matches.
func (a *Archive) Find(matches func(receipt any) bool) (leaf uint64, found bool, err error) {
	err = eachChange(a.journal, 0, a.size, func(i uint64, receipt any) error {
		if matches(receipt) {
			leaf, found = i, true
		}
		return nil
	})
	return leaf, found, damaged(err)
}

// Receipt returns a leaf with its proof as a file, and verifies it.
func (a *Archive) Receipt(leaf uint64) ([]byte, proof.Verified, error) {
	if leaf >= a.size {
		return nil, proof.Verified{}, fmt.Errorf("the archive has no leaf %d: its last one is %d", leaf, a.size-1)
	}
	text, err := a.journal.Leaf(leaf)
	if err != nil {
		return nil, proof.Verified{}, damaged(err)
	}
	path, err := a.journal.ProveRecord(a.size, leaf)
	if err != nil {
		return nil, proof.Verified{}, damaged(err)
	}
	file := proof.FormatProof(text, leaf, path, a.checkpoint)
	verified, err := a.history.VerifyProof(file)
	return file, verified, damaged(err)
}

// CheckArchive reads the whole archive, and checks that it has the journal up to the state.
func (d *Dir) CheckArchive(progress func(done, total uint64)) error {
	a, err := OpenArchive(d.Path)
	if err != nil {
		return err
	}
	defer a.Close()
	if err := a.journal.Verify(progress); err != nil {
		return damaged(err)
	}
	if _, _, err := a.Receipt(a.size - 1); err != nil { // its proof binds all leaves to the checkpoint
		return err
	}
	if root, err := a.journal.Root(d.State.Leaves); err != nil || root != d.State.Root || a.size < d.State.Leaves {
		return damaged(errors.New("it lacks the decisions that led to the state"))
	}
	return nil
}

// damaged gives an error of the archive its next step. That of a node's journal does not apply.
func damaged(err error) error {
	if err == nil || format.IsNewer(err) {
		return err
	}
	cause := err.Error()
	if j, ok := errors.AsType[*journal.DamagedError](err); ok {
		cause = j.File + ": " + j.Problem
	}
	return fmt.Errorf("the archive is corrupt or incomplete: %s. Copy it again from somebody who has it, and keep the directories of the old nodes until then", cause)
}
