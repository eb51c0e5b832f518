package node

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/nodedir"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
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
	e, err := readEra(c.String("recovery"))
	if err != nil {
		return nil, err
	}
	if !c.IsSet("recovery-start") || cluster.Begun(dir.Path) {
		return adoptEra(dir, given, e) // a later start, or a node that joins and gets its data from the others
	}
	start, err := openStart(c.String("recovery-start"), given)
	if err != nil {
		return nil, err
	}
	if given, err = start.upTo(given, e); err != nil {
		return nil, err
	}
	g, err := adoptEra(dir, given, e)
	if err != nil {
		return nil, err
	}
	if dir.DryRun {
		return g, errEraNotBegun
	}
	progress := shell.NewProgress(c)
	defer progress.End()
	return g, cluster.BeginEra(c.Context, dir.Path, dir.Statement, given, e, start.Start, progress.Show)
}

func adoptEra(dir *nodedir.Dir, given *genesis.Signed, e *genesis.SignedEra) (*genesis.Signed, error) {
	if err := dir.AdoptEra(given, e); err != nil {
		return nil, err
	}
	return dir.Adopt(given)
}

// upTo returns a founding with all eras before e. The operator's genesis file may lack them, or contain a rival of e. The
// start can supply those that its chain proves.
func (s *startDir) upTo(given *genesis.Signed, e *genesis.SignedEra) (*genesis.Signed, error) {
	steps, err := proof.ParseChain(s.Chain)
	if err != nil {
		return nil, err
	}
	history := s.genesis.Founding()
	for _, known := range s.genesis.Eras() {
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
