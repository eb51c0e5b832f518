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

	"github.com/gofrs/flock"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/internal/smallfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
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
	chain, err := os.ReadFile(filepath.Join(path, chainName))
	if errors.Is(err, fs.ErrNotExist) {
		chain, err = json.Marshal(api.PolicyChain{Chain: string(proof.FormatChain(nil))})
	}
	if err != nil {
		return nil, err
	}
	note, err := os.ReadFile(filepath.Join(path, checkpointName))
	if err != nil {
		return nil, err
	}
	if err := a.verify(chain, note); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if a.journal, err = journal.OpenReadOnly(filepath.Join(path, journalName)); err != nil {
		return nil, err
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
	var chain json.RawMessage
	if err := node.get(ctx, "/v1/policy", nil, &chain); err != nil {
		return nil, err
	}
	a := &Archive{Genesis: s.Genesis}
	if err := a.verify(chain, source.Checkpoint()); err != nil {
		return nil, err
	}
	if other, err := ReadOldGenesis(filepath.Join(path, GenesisName)); err == nil && other.Hash != s.Genesis.Hash {
		return nil, fmt.Errorf("%s is the archive of another cluster, %+q: name a new directory", path, other.Name)
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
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
	return leaf, found, err
}

// Receipt returns a leaf with its proof as a file, and verifies it.
func (a *Archive) Receipt(leaf uint64) ([]byte, proof.Verified, error) {
	if leaf >= a.size {
		return nil, proof.Verified{}, fmt.Errorf("the archive has no leaf %d: its last one is %d", leaf, a.size-1)
	}
	text, err := a.journal.Leaf(leaf)
	if err != nil {
		return nil, proof.Verified{}, err
	}
	path, err := a.journal.ProveRecord(a.size, leaf)
	if err != nil {
		return nil, proof.Verified{}, err
	}
	file := proof.FormatProof(text, leaf, path, a.checkpoint)
	verified, err := a.history.VerifyProof(file)
	return file, verified, err
}

// CheckStopped checks that an old node does not run, and has decided nothing since the state was read.
// Otherwise the same money could be spent in both clusters.
func (d *Dir) CheckStopped(node string) error {
	g, err := ReadOldGenesis(filepath.Join(node, GenesisName))
	if err == nil && g.Hash != d.Old.Hash {
		err = fmt.Errorf("it belongs to the cluster %+q", g.Name)
	}
	if err == nil {
		_, err = os.Stat(filepath.Join(node, "raft")) // the archive has no later leaves to show
	}
	if err != nil {
		return fmt.Errorf("%s is no directory of an old node: %w", node, err)
	}
	lock := flock.New(filepath.Join(node, journalName, "lock"), flock.SetFlag(os.O_RDONLY))
	if free, err := lock.TryRLock(); err != nil || !free {
		return errors.Join(err, fmt.Errorf("the old node in %s still runs: stop all old nodes for good", node))
	}
	defer lock.Close() //nolint:errcheck // It was only read.
	j, err := journal.OpenReadOnly(filepath.Join(node, journalName))
	if err != nil {
		return err
	}
	defer j.Close() //nolint:errcheck // It was only read.
	if root, err := j.Root(min(j.Size(), d.State.Leaves)); err != nil || root != d.State.Root {
		return errors.Join(err, fmt.Errorf("the journal in %s lacks decisions that the migration has: name a node that ran until the end and was stopped in order", node))
	}
	return eachChange(j, d.State.Leaves, j.Size(), func(uint64, any) error {
		return fmt.Errorf("the old cluster went on after it was read, as %s shows. Start the old nodes, and run tallyvault migrate read again", node)
	})
}
