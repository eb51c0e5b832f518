package agebackup

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// state is what the next run needs.
type state struct {
	Genesis    string      `json:"genesis"`
	Recipients []string    `json:"recipients"`
	Leaves     uint64      `json:"leaves"`
	Edge       []tlog.Hash `json:"edge"`
	Parts      []part      `json:"parts"`
	Reread     int         `json:"reread"` // the part with which the next run begins to read
	// ChainEnd is that of the chain for which all leaves were checked. Releases before v1.2.0 wrote none.
	ChainEnd *backup.ChainEnd `json:"chain_end,omitempty"`
}

type part struct {
	First uint64 `json:"first"`
	Bytes int64  `json:"bytes"`
	Hash  string `json:"sha256"` // of the file
}

// A stateError reports a state from which no run can continue. The parts may be intact.
type stateError struct {
	dir string
	err error
}

func (e *stateError) Error() string {
	return fmt.Sprintf("the backup in %s is corrupt, and cannot be continued: %s: %v; make a new one in another directory, "+
		"and keep this one until then, since a recovery does not need that file", e.dir, stateName, e.err)
}

func (e *stateError) Unwrap() error { return e.err }

// readState reads the state, and makes the checks that need no other file.
func readState(dir string) (s state, edge proof.Edge, err error) {
	path := filepath.Join(dir, stateName)
	text, err := limited.ReadFile(path, maxFile)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return s, edge, err
	case errors.Is(err, fs.ErrNotExist):
		return s, edge, &stateError{dir, errors.New("it is missing")}
	case err != nil:
		return s, edge, &stateError{dir, err}
	}
	if newer := format.CheckJSON(path, text, format.First); newer != nil {
		return s, edge, newer
	}
	if err := json.Unmarshal(text, &s); err != nil {
		return s, edge, &stateError{dir, err}
	}
	if err := s.checkForm(); err != nil {
		return s, edge, &stateError{dir, err}
	}
	if edge, err = proof.NewEdge(s.Leaves, s.Edge); err != nil {
		return s, edge, &stateError{dir, err}
	}
	return s, edge, nil
}

func (s state) checkForm() error {
	if hash, err := hex.DecodeString(s.Genesis); err != nil || len(hash) != sha256.Size {
		return errors.New("it has no hash of a genesis")
	}
	recipients, err := age.ParseRecipients(strings.NewReader(strings.Join(s.Recipients, "\n")))
	if err != nil || !slices.Equal(namesOf(recipients), s.Recipients) {
		return errors.New("its list of recipients is not valid")
	}
	if !s.partsAreInOrder() {
		return errors.New("its list of parts does not fit its number of leaves")
	}
	return nil
}

// partsAreInOrder reports whether the parts begin with leaf 0, and each has a possible number of leaves.
func (s state) partsAreInOrder() bool {
	end := s.Leaves
	for _, p := range slices.Backward(s.Parts) {
		if p.First >= end || end > partEnd(p.First) {
			return false
		}
		end = p.First
	}
	return end == 0
}

// partEnd returns the size at which a part ends at the latest.
func partEnd(first uint64) uint64 { return (first/partLeaves + 1) * partLeaves }

// namesOf returns recipients as the state has them.
func namesOf(recipients []age.Recipient) (names []string) {
	for _, r := range recipients {
		names = append(names, fmt.Sprint(r))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// checkSize compares the size of a part's file with the state.
func (p part) checkSize(dir string) error {
	info, err := os.Stat(partPath(dir, p.First))
	if err != nil {
		return damaged(dir, partName(p.First), err)
	}
	if info.Size() != p.Bytes {
		return damaged(dir, partName(p.First), fmt.Errorf("it has %d bytes, and %s states %d", info.Size(), stateName, p.Bytes))
	}
	return nil
}

// checkHash compares a part's file with the state.
func (p part) checkHash(dir string) error {
	now, err := partAt(dir, p.First)
	if err == nil && now != p {
		err = fmt.Errorf("it has changed, or its hash or size in %s has", stateName)
	}
	return damaged(dir, partName(p.First), err)
}

// partAt describes the file of a part.
func partAt(dir string, first uint64) (part, error) {
	file, err := os.Open(partPath(dir, first))
	if err != nil {
		return part{}, err
	}
	defer file.Close()
	sum := sha256.New()
	size, err := io.Copy(sum, file)
	return part{first, size, hex.EncodeToString(sum.Sum(nil))}, err
}

// damaged names the file in an error of reading, and returns nil for none.
func damaged(dir, name string, err error) error {
	if err == nil || errors.Is(err, fs.ErrPermission) {
		return err
	}
	return &backup.DamagedError{Dir: dir, Err: fmt.Errorf("%s: %w", name, err)}
}
