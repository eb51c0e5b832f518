package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/verify"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func recoverStartCommand() *cli.Command {
	return &cli.Command{
		Name:      "start",
		Usage:     "collect the journal from which new nodes continue",
		ArgsUsage: "DIR",
		Description: `Creates DIR, the start of the recovery, from the directories of all surviving nodes, or else
from the latest backup. Of several nodes it selects the one that Raft would elect as leader,
with all entries of its log. It only reads the old directories. After an interruption, run
the same command again.

   tallyvault recover start start --genesis genesis.json \
      --journal /var/lib/tallyvault
   tallyvault recover start start --genesis genesis.json \
      --journal /srv/tallyvault-backup

An encrypted backup needs --identity. Send a copy of DIR to every operator. It is not
encrypted, and contains everybody's readings and payees.`,
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "journal", Usage: "directory `DIR` of an old node, or of a backup, repeatable for nodes"},
			identityFlag(), shell.GenesisFlag(""), shell.PassphraseFlag(), shell.TypedJSONFlag(),
		},
		Before: shell.Needs("genesis", "journal"),
		Action: recoverStart,
	}
}

// collectedStart is the result of recover start.
type collectedStart struct {
	Dir    string `json:"dir"`
	Source string `json:"source"`         // directory of the backup, or of the chosen node
	Node   string `json:"node,omitempty"` // absent for a backup
	Leaves uint64 `json:"leaves"`
	Entry  uint64 `json:"entry,omitempty"` // last entry of the node's log
}

func (s collectedStart) text() string {
	records := phrase.Count(s.Leaves, "record")
	if s.Node == "" {
		return fmt.Sprintf("The start is the backup in %s, with %s. Everything after it is lost.\n", s.Source, records)
	}
	return fmt.Sprintf("The start is the journal of %s, with %s up to entry %d.\n", s.Node, records, s.Entry)
}

func recoverStart(c *cli.Context) error {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	into, sources := filepath.Clean(c.Args().First()), c.StringSlice("journal")
	if _, err := os.Stat(into); err == nil {
		return shell.WithAdvice(fmt.Errorf("%s exists", into), "Choose a new directory.")
	}
	collect := startFromNodes
	if !cluster.Begun(sources[0]) {
		collect = startFromBackup
	}
	// The start gets its name when it is complete, so nobody passes on a part of it.
	draft := into + ".incomplete"
	for _, dir := range append(sources, draft) {
		if err := nodedir.CheckRelease(dir); err != nil {
			return err
		}
	}
	if err := os.RemoveAll(draft); err != nil {
		return fmt.Errorf("removing an interrupted attempt: %w", err)
	}
	found, err := collect(c, g, sources, draft)
	if err == nil {
		err = os.Rename(draft, into)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(draft))
	}
	found.Dir = into
	return shell.PrintProse(c, found, found.text())
}

// startFromBackup copies a backup up to its checkpoint, and returns a description of it. Nobody vouches for later leaves:
// the keeper of the backup could have left out commands there.
func startFromBackup(c *cli.Context, g *genesis.Signed, dirs []string, into string) (found collectedStart, err error) {
	if len(dirs) > 1 {
		return found, shell.Usage("--journal: pass several nodes or one backup")
	}
	from := dirs[0]
	stored, err := openBackup(c, from, g)
	if err != nil {
		return found, err
	}
	source, done, err := stored.source()
	if err != nil {
		return found, err
	}
	defer done()
	saved, err := saveBackup(c, g, into, nil, source)
	if err != nil {
		return found, fmt.Errorf("copying the backup in %s: %w", from, err)
	}
	if _, err := backup.Verify(into, func(_, _ uint64) {}); err != nil {
		return found, fmt.Errorf("checking the copy of %s: %w", from, err)
	}
	return collectedStart{Source: from, Leaves: saved.Checkpoint.Size}, nil
}

// startFromNodes makes the start from the old node that Raft would elect, and returns a description of it.
func startFromNodes(c *cli.Context, g *genesis.Signed, dirs []string, into string) (found collectedStart, err error) {
	if err := backup.Claim(into, g); err != nil {
		return found, err
	}
	best, from, done, err := bestSurvivor(dirs, into)
	defer func() { err = errors.Join(err, done()) }()
	if err != nil {
		return found, err
	}
	node, inForce, err := openOldNode(c, from, g)
	if err != nil {
		return found, err
	}
	progress := shell.NewProgress(c)
	view, err := best.Replay(from, inForce, progress.Show)
	progress.End()
	if err == nil {
		err = saveStart(best, node, inForce, view, into)
	}
	if err != nil && len(dirs) > 1 {
		return found, shell.WithAdvice(err, "If a node ran from an old copy, %s", startFromOriginal)
	}
	if err != nil {
		return found, err
	}
	found = collectedStart{Source: from, Node: node.Statement.Name, Leaves: view.TreeSize(), Entry: view.Number()}
	return found, checkNewStart(into, view, dirs)
}

// openOldNode opens the directory of a survivor, and returns the founding with which it ran.
func openOldNode(c *cli.Context, dir string, g *genesis.Signed) (*nodedir.Dir, *genesis.Signed, error) {
	node, err := shell.OpenNode(c, dir)
	if err != nil {
		return nil, nil, err
	}
	if err := node.AdoptJoin(""); err != nil { // it may have replaced another node
		return nil, nil, err
	}
	inForce, err := node.Genesis()
	if err == nil && (inForce == nil || inForce.Hash != g.Hash) {
		err = fmt.Errorf("%s is a node of another cluster", dir)
	}
	return node, inForce, err
}

// bestSurvivor copies the logs of all nodes, and returns the one that Raft would elect, with the newest checkpoint of all.
// done removes the copies.
func bestSurvivor(dirs []string, into string) (best *cluster.Survivor, from string, done func() error, err error) {
	var ends []func() error
	done = func() (failed error) {
		for _, end := range ends {
			failed = errors.Join(failed, end())
		}
		return failed
	}
	var survivors []*cluster.Survivor
	for i, dir := range dirs {
		if err := verify.CheckStopped(dir); err != nil {
			return nil, "", done, err
		}
		copied := filepath.Join(into, fmt.Sprintf("node-%d.tmp", i))
		s, err := cluster.OpenSurvivor(dir, copied)
		if err == nil {
			ends = append(ends, s.Close)
		}
		ends = append(ends, func() error { return os.RemoveAll(copied) })
		if err != nil {
			return nil, "", done, err
		}
		if survivors = append(survivors, s); s.Cluster != survivors[0].Cluster || s.Era != survivors[0].Era {
			return nil, "", done, fmt.Errorf("%s and %s are of different clusters or eras: name only nodes of the committee that was lost last", dirs[0], dir)
		}
	}
	i := cluster.ElectSurvivor(survivors)
	return survivors[i], dirs[i], done, nil
}

// saveStart moves the journal of a survivor into the directory of a start, and adds its proof.
func saveStart(s *cluster.Survivor, node *nodedir.Dir, g *genesis.Signed, view *fsm.View, into string) error {
	logKey, err := node.LogKey(g)
	if err != nil {
		return err
	}
	start, err := s.Start(view, logKey)
	if err != nil {
		return err
	}
	if err := errors.Join(os.Rename(start.Journal, backup.Journal(into)), backup.Claim(into, g)); err != nil {
		return err
	}
	return backup.Complete(into, g, start.Chain, start.Checkpoint)
}
