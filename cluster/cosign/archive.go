package cosign

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// maxKept limits the number of evidence files about one node. One file convicts a node,
// and a node that signs many false checkpoints must not fill this node's disk.
const maxKept = 8

// An Archive is the directory in which a node keeps evidence.
type Archive struct {
	dir string

	mu    sync.Mutex
	files map[string]bool     // file names
	kept  map[string]int      // number of files, by accused node
	open  map[string]Evidence // evidence without a final checkpoint, by file name
}

const evidenceSuffix = ".json"

// OpenArchive reads the evidence in dir. The directory need not exist. Evidence without
// a final checkpoint is completed later, by [Archive.Complete].
func OpenArchive(dir string) (*Archive, error) {
	a := &Archive{dir: dir, files: map[string]bool{}, kept: map[string]int{}, open: map[string]Evidence{}}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read evidence: %w", err)
	}
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != evidenceSuffix {
			continue
		}
		data, err := limited.ReadSmall(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, fmt.Errorf("read evidence: %w", err)
		}
		a.files[entry.Name()] = true
		e, err := ParseEvidence(data)
		if err != nil {
			continue // a file that an operator put here, or one of an older version
		}
		a.kept[e.Node]++
		if e.Final == nil {
			a.open[entry.Name()] = e
		}
	}
	return a, nil
}

// Len returns the number of files.
func (a *Archive) Len() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.files)
}

// Keep writes evidence to a file and returns its path. The file is named after node,
// size and root, so the same evidence is written once. Keep returns an error if there
// are eight files about the node already.
func (a *Archive) Keep(e Evidence) (string, error) {
	e = e.synced()
	a.mu.Lock()
	defer a.mu.Unlock()
	name := fmt.Sprintf("%s-%d-%s%s", e.Node, e.Signed.Size, hex.EncodeToString(e.Signed.Root[:8]), evidenceSuffix)
	path := filepath.Join(a.dir, name)
	if a.files[name] {
		return path, nil
	}
	if a.kept[e.Node] >= maxKept {
		return "", fmt.Errorf("keep evidence: %s has the limit of %d files about %s", a.dir, maxKept, e.Node)
	}
	if err := os.MkdirAll(a.dir, 0o700); err != nil {
		return "", fmt.Errorf("keep evidence: %w", err)
	}
	if err := write(path, e); err != nil {
		return "", err
	}
	a.files[name] = true
	a.kept[e.Node]++
	if e.Final == nil {
		a.open[name] = e
	}
	return path, nil
}

func write(path string, e Evidence) error {
	data, err := e.Format()
	if err == nil {
		err = durable.Replace(path, data, durable.Private)
	}
	if err != nil {
		return fmt.Errorf("keep evidence: %w", err)
	}
	return nil
}

// Complete adds a final checkpoint to all evidence that still needs one and is not
// larger.
func (a *Archive) Complete(n FinalCheckpoint, tree Tree) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, e := range a.open {
		if n.Size < e.Computed.Size {
			continue
		}
		path, err := tree.ProveTree(n.Size, e.Computed.Size)
		if err != nil {
			return fmt.Errorf("complete evidence: %w", err)
		}
		e.Final, e.Path = n.Note, path
		if err := write(filepath.Join(a.dir, name), e); err != nil {
			return err
		}
		delete(a.open, name)
	}
	return nil
}
