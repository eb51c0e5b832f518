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
		Description: `Makes the directory DIR with everything that is left: from the directories of all old
nodes that survived, or else from the newest backup. Of several nodes it takes the one
that would have become the leader, with all entries of its log. The old directories are
only read. After an interruption, run the same command again.

   tallyvault recover start start --genesis genesis.json --journal /var/lib/tallyvault
   tallyvault recover start start --genesis genesis.json --journal /srv/tallyvault-backup

An encrypted backup takes --identity. Give a copy of DIR to every operator. It is not
encrypted, and contains everybody's readings and payees.`,
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "journal", Usage: "directory `DIR` of an old node, or of a backup, repeatable for nodes"},
			identityFlag(), shell.GenesisFlag(""), shell.PassphraseFlag(),
		},
		Before: shell.Needs("genesis", "journal"),
		Action: recoverStart,
	}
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
	return shell.Prosef(c, "The start is %s.\n", found)
}

// startFromBackup copies a backup up to its checkpoint, and returns a description of it. Nobody vouches for later leaves:
// the keeper of the backup could have left out commands there.
func startFromBackup(c *cli.Context, g *genesis.Signed, dirs []string, into string) (string, error) {
	if len(dirs) > 1 {
		return "", shell.Usage("--journal: give several nodes or one backup")
	}
	from := dirs[0]
	stored, err := openBackup(c, from, g)
	if err != nil {
		return "", err
	}
	source, done, err := stored.source()
	if err != nil {
		return "", err
	}
	defer done()
	saved, err := saveBackup(c, g, into, nil, source)
	if err != nil {
		return "", fmt.Errorf("copying the backup in %s: %w", from, err)
	}
	if _, err := backup.Verify(into, func(_, _ uint64) {}); err != nil {
		return "", fmt.Errorf("checking the copy of %s: %w", from, err)
	}
	return fmt.Sprintf("the backup in %s, with %s. Everything after it is lost", from, phrase.Count(saved.Checkpoint.Size, "record")), nil
}

// startFromNodes makes the start from the old node that Raft would elect, and returns a description of it.
func startFromNodes(c *cli.Context, g *genesis.Signed, dirs []string, into string) (found string, err error) {
	if err := backup.Claim(into, g); err != nil {
		return "", err
	}
	best, from, done, err := bestSurvivor(dirs, into)
	defer func() { err = errors.Join(err, done()) }()
	if err != nil {
		return "", err
	}
	node, inForce, err := openOldNode(c, from, g)
	if err != nil {
		return "", err
	}
	progress := shell.NewProgress(c)
	view, err := best.Replay(from, inForce, progress.Show)
	progress.End()
	if err == nil {
		err = saveStart(best, node, inForce, view, into)
	}
	if err != nil && len(dirs) > 1 {
		return "", shell.WithAdvice(err, "If a node ran from an old copy, %s", startFromOriginal)
	}
	if err != nil {
		return "", err
	}
	found = fmt.Sprintf("the journal of %s, with %s up to entry %d", node.Statement.Name, phrase.Count(view.TreeSize(), "record"), view.Number())
	return found, checkNewStart(into, view, dirs)
}

// openOldNode opens the directory of a survivor, and returns the founding with which it ran.
func openOldNode(c *cli.Context, dir string, g *genesis.Signed) (*nodedir.Dir, *genesis.Signed, error) {
	node, err := nodedir.Open(dir, shell.Passphrases(c).Ask)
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
