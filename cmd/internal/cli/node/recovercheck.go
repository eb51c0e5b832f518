package node

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/serve"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/private"
)

func recoverCheckCommand() *cli.Command {
	return &cli.Command{
		Name:  "check",
		Usage: "replay the start once, for all later steps on this machine",
		Description: `Replays the journal in --start, and keeps the resulting state in your configuration directory.
When the same user runs plan, sign or verify, they use that state instead of a replay. All
operators can run this at the same time, as soon as they have the start.

On the host of a new node, pass --dir. The node then keeps the state and its journal too, and
its first "serve" needs no replay:

   tallyvault recover check --genesis genesis.json --start start \
      --dir /var/lib/tallyvault

The result is authenticated with a key of your own, and is valid only for this genesis and this
start. The later steps ignore any other result with a warning, and replay. The state contains
everybody's balances and payees, so delete it after the recovery.`,
		Flags: []cli.Flag{
			startFlag(), shell.GenesisFlag(ownGenesis),
			&cli.StringFlag{Name: "dir", Usage: "directory `DIR` of your new node"},
			shell.PassphraseFlag(), shell.JSONFlag(),
		},
		Before: shell.Needs("start"),
		Action: recoverCheck,
	}
}

// checkedStart is the result of recover check.
type checkedStart struct {
	Leaves uint64   `json:"leaves"`
	Root   string   `json:"root"`
	KeptIn []string `json:"kept_in"`
}

func recoverCheck(c *cli.Context) error {
	start, err := openOwnStart(c)
	if err != nil {
		return err
	}
	check := start.checkForUser
	if c.IsSet("dir") {
		check = start.checkForNode
	}
	checked, keptIn, err := check(c)
	if err != nil {
		return err
	}
	view := checked.Machine.View()
	result := checkedStart{Leaves: view.TreeSize(), Root: view.Root().String(), KeptIn: keptIn}
	return shell.PrintProse(c, result, fmt.Sprintf("The start is valid: %s, cosigned up to %s.\nThe result is in %s.\n",
		phrase.Count(result.Leaves, "record"), words.Time(checked.FinalAt), phrase.List(keptIn, "and")))
}

// checkForUser keeps the state for the user, and returns its place.
func (s *startDir) checkForUser(c *cli.Context) (*cluster.CheckedStart, []string, error) {
	user, err := createUserStore()
	if err != nil {
		return nil, nil, shell.WithAdvice(err, "Set %s to a directory of your own, for this and the later steps.", settings.DirVariable)
	}
	checked, err := user.Read(s.genesis, s.Start)
	if !serve.LacksCheck(c, user, err) {
		return checked, []string{user.Path()}, err
	}
	if checked, err = s.replay(c, s.genesis); err != nil {
		return nil, nil, err
	}
	if err := user.Keep(s.genesis, s.Start, checked); err != nil {
		return nil, nil, fmt.Errorf("keeping the result: %w", err)
	}
	return checked, []string{user.Path()}, nil
}

// checkForNode prepares the node in --dir, keeps the state for the user too, and returns the places.
func (s *startDir) checkForNode(c *cli.Context) (*cluster.CheckedStart, []string, error) {
	dir, err := shell.OpenNode(c, c.String("dir"))
	if err != nil {
		return nil, nil, err
	}
	node := serve.CheckStoreOf(dir)
	checked, err := node.ReadPrepared(s.genesis, s.Start)
	if serve.LacksCheck(c, node, err) {
		progress := shell.NewProgress(c)
		checked, err = node.PrepareNode(c.Context, s.genesis, s.Start, progress.Show)
		progress.End()
	}
	if err != nil {
		return nil, nil, err
	}
	user, err := createUserStore()
	if err == nil {
		err = user.Keep(s.genesis, s.Start, checked)
	}
	if err != nil { // the user of a service may have no configuration directory
		shell.WarnOfInput(c, "Only serve and sign --dir can use the result: %v.", err)
		return checked, []string{node.Path()}, nil
	}
	return checked, []string{node.Path(), user.Path()}, nil
}

// machine returns the state at the end of the start. It replays the start unless the operator has checked it.
func (s *startDir) machine(c *cli.Context, g *genesis.Signed) (*fsm.Machine, error) {
	checked, err := s.readOrReplay(c, g)
	if err != nil {
		return nil, err
	}
	s.finalAt = checked.FinalAt
	return checked.Machine, nil
}

func (s *startDir) readOrReplay(c *cli.Context, g *genesis.Signed) (*cluster.CheckedStart, error) {
	var stores []cluster.CheckStore
	if s.node != nil {
		stores = append(stores, serve.CheckStoreOf(s.node))
	}
	if user, found := findUserStore(c); found {
		stores = append(stores, user)
	}
	for _, store := range stores {
		checked, err := store.Read(g, s.Start)
		if !serve.LacksCheck(c, store, err) {
			return checked, err
		}
	}
	return s.replay(c, g)
}

func (s *startDir) replay(c *cli.Context, g *genesis.Signed) (*cluster.CheckedStart, error) {
	progress := shell.NewProgress(c)
	defer progress.End()
	return s.Check(c.Context, g, progress.Show)
}

// The user's store is in the configuration directory, beside its key. No flag names another place, so nobody can be
// talked into using a directory that came with the start.

// userKeyFile returns the path of the key that authenticates the user's results.
func userKeyFile() (string, error) {
	saved, err := settings.SavedFile()
	if err != nil {
		return "", err
	}
	return filepath.Join(filepath.Dir(saved), "checked-start.key"), nil
}

func openUserStore(keyFile string) (cluster.CheckStore, error) {
	key, err := keyfile.Read(keyFile, nil)
	return cluster.CheckStore{Dir: filepath.Dir(keyFile), Secret: key.Seed}, err
}

// createUserStore opens the user's store, and creates its key if there is none.
func createUserStore() (cluster.CheckStore, error) {
	keyFile, err := userKeyFile()
	if err != nil {
		return cluster.CheckStore{}, err
	}
	if err := private.MkdirAll(filepath.Dir(keyFile)); err != nil {
		return cluster.CheckStore{}, err
	}
	key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err != nil {
		return cluster.CheckStore{}, err
	}
	err = smallfile.CreateWithMode(keyFile, strings.NewReader(key.Text("checked-start")), 0o600)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return cluster.CheckStore{}, err
	}
	return openUserStore(keyFile)
}

// findUserStore opens the user's store, if there is one. It warns of a result whose key cannot be read.
func findUserStore(c *cli.Context) (store cluster.CheckStore, found bool) {
	keyFile, err := userKeyFile()
	if err != nil {
		return store, false
	}
	store, err = openUserStore(keyFile)
	if err == nil {
		return store, true
	}
	if _, missing := os.Stat(store.Path()); missing == nil {
		shell.WarnOfInput(c, "%v.", &cluster.UnusableCheckError{Path: store.Path(), Err: err})
	}
	return store, false
}
