package serve

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/agebackup"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// errEraNotBegun ends the dry run of a first start in a new era, which applies the whole journal again.
var errEraNotBegun = errors.New("the first start in a new era, because it applies the whole journal again")

// adopt returns the founding with which a node runs. If --recovery names an era, a new node gets its data.
func adopt(c *cli.Context, dir *nodedir.Dir, given *genesis.Signed) (*genesis.Signed, error) {
	if !c.IsSet("recovery") {
		return dir.Adopt(given)
	}
	if given == nil {
		return nil, shell.Usage("--genesis must be given with --recovery")
	}
	e, err := ReadEra(c.String("recovery"))
	if err != nil {
		return nil, err
	}
	if !c.IsSet("recovery-start") || cluster.Begun(dir.Path) {
		return adoptEra(dir, given, e) // a later start, or a node that joins and gets its data from the others
	}
	start, _, err := OpenStart(c.String("recovery-start"), given)
	if err != nil {
		return nil, err
	}
	if given, err = upTo(start, given, e); err != nil {
		return nil, err
	}
	g, err := adoptEra(dir, given, e)
	if err != nil {
		return nil, err
	}
	if dir.DryRun {
		return g, errEraNotBegun
	}
	return g, beginEra(c, dir, given, e, start)
}

// beginEra makes the data of a new node from the result of recover check, or else replays the start.
func beginEra(c *cli.Context, dir *nodedir.Dir, founding *genesis.Signed, e *genesis.SignedEra, start cluster.Start) error {
	store := CheckStoreOf(dir)
	err := store.BeginEra(dir.Statement, founding, e, start)
	if !LacksCheck(c, store, err) {
		return err
	}
	progress := shell.NewProgress(c)
	defer progress.End()
	return cluster.BeginEra(c.Context, dir.Path, dir.Statement, founding, e, start, progress.Show)
}

// CheckStoreOf returns the place in which a new node keeps the result of recover check.
func CheckStoreOf(dir *nodedir.Dir) cluster.CheckStore {
	return cluster.CheckStore{Dir: dir.Path, Secret: dir.Node.Seed}
}

// LacksCheck reports whether err means that a store has no usable result. Unless the store is empty, it prints whether the
// result is used.
func LacksCheck(c *cli.Context, store cluster.CheckStore, err error) bool {
	if unusable, ok := errors.AsType[*cluster.UnusableCheckError](err); ok {
		shell.WarnOfInput(c, "%v.", unusable)
		return true
	}
	if err == nil {
		shell.PrintMessage(c, "Using the check in %s instead of a replay.\n", store.Path())
	}
	return errors.Is(err, cluster.ErrNotChecked)
}

func adoptEra(dir *nodedir.Dir, given *genesis.Signed, e *genesis.SignedEra) (*genesis.Signed, error) {
	if err := dir.AdoptEra(given, e); err != nil {
		return nil, err
	}
	return dir.Adopt(given)
}

// upTo returns a founding with all eras before e. The operator's genesis file may lack them, or contain a rival of e. The
// start can supply those that its chain proves.
func upTo(s cluster.Start, given *genesis.Signed, e *genesis.SignedEra) (*genesis.Signed, error) {
	steps, err := proof.ParseChain(s.Chain)
	if err != nil {
		return nil, err
	}
	history := given.Founding()
	for _, known := range given.Eras() {
		if known.Number < e.Number {
			history = history.InEra(known)
		}
	}
	if history, err = history.Follow(steps); err != nil {
		return nil, fmt.Errorf("reading the eras of the start: %w", err)
	}
	if history.Hash != given.Hash || history.Era() != e.Previous {
		return nil, errors.New("the genesis, the era and its start do not belong together")
	}
	return history, nil
}

// ReadEra reads the file of an era, which may still lack signatures.
func ReadEra(path string) (*genesis.SignedEra, error) {
	data, err := limited.ReadFile(path, genesis.MaxFile)
	if err != nil {
		return nil, fmt.Errorf("reading the era: %w", err)
	}
	e, err := genesis.ParseEra(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, smallfile.NameKind(err, data))
	}
	return e, nil
}

// OpenStart opens a start that must follow from the operator's genesis. Its own genesis file does not count: the person who
// made the start could have added an era that no recovery sheet has signed. final is the size of its checkpoint.
func OpenStart(dir string, g *genesis.Signed) (start cluster.Start, final uint64, err error) {
	if err := nodedir.CheckRelease(dir); err != nil {
		return start, 0, err
	}
	if agebackup.Is(dir) {
		return start, 0, shell.WithAdvice(fmt.Errorf("%s is an encrypted backup", dir), "Make a start from it: tallyvault recover start DIR --journal %s --identity FILE", phrase.Quote(dir))
	}
	content, err := backup.Load(dir)
	if err != nil {
		return start, 0, err
	}
	if err := content.CheckAgainst(g); err != nil {
		return start, 0, shell.WithAdvice(fmt.Errorf("the start in %s %w", dir, err), "Do not sign or use it, and do not take a genesis file from the person who made it.")
	}
	start = cluster.Start{Journal: backup.Journal(dir), Checkpoint: content.Checkpoint, Chain: content.PolicyChain}
	return start, content.Verified.Size, nil
}
