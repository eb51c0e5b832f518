package nodedir

import (
	"errors"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/inbox"
)

// CheckRelease returns an error if the directory of a node or a backup is of a release that this
// program cannot continue: a newer one, or e62c18a4. It changes nothing, and needs no passphrase.
func CheckRelease(dir string) error {
	if err := CheckVersions(dir); err != nil {
		return err
	}
	if file, err := limited.ReadFile(filepath.Join(dir, statementFile), maxStatement); err == nil && e62c18a4.IsNodeFile(file) {
		return &e62c18a4.DataError{Name: dir}
	}
	path := filepath.Join(dir, genesisFile)
	if file, err := limited.ReadFile(path, genesis.MaxFile); err == nil && e62c18a4.IsGenesis(file) {
		return &e62c18a4.DataError{Name: path}
	}
	return nil
}

// CheckVersions is the part of [CheckRelease] that refuses a newer release.
func CheckVersions(dir string) error {
	if err := cluster.CheckVersions(dir); err != nil {
		return err
	}
	signed := format.Stream(format.CheckEnvelope)
	return format.CheckDir(dir, []format.Files{
		{Pattern: statementFile, Check: signed},
		{Pattern: genesisFile, Check: signed},
		{Pattern: eraFile, Check: signed},
		{Pattern: joinFile, Check: signed},
		{Pattern: keysDir + "/*.key", Check: format.Prefixed("tallyvault-key v", format.First)},
		{Pattern: inbox.DirName, Check: inbox.CheckVersions},
	}...)
}

// OtherRelease reports whether an error is about intact data of another release. Advice on
// damage does not apply to it.
func OtherRelease(err error) bool {
	_, old := errors.AsType[*e62c18a4.DataError](err)
	return old || format.IsNewer(err)
}

// firstLeaves bounds the search for the first receipt. The first cut of a journal writes one.
const firstLeaves = 1 << 12

// CheckJournal returns an error if e62c18a4 wrote the journal in dir. Its files have today's
// format, so the first receipt decides. A journal that cannot be read passes.
func CheckJournal(dir string) error {
	j, err := journal.OpenReadOnly(dir)
	if err != nil {
		return nil //nolint:nilerr // the caller's own reader reports it
	}
	defer func() { _ = j.Close() }()
	for i := range min(j.Size(), firstLeaves) {
		leaf, err := j.Leaf(i)
		if e62c18a4.IsReceipt(leaf) {
			return &e62c18a4.DataError{Name: dir}
		}
		if err != nil || len(leaf) > 0 && leaf[0] == fsm.LeafReceipt {
			break
		}
	}
	return nil
}
