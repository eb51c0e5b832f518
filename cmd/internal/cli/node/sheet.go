package node

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/recoverysheet"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// maxSheet bounds a file with a recovery sheet.
const maxSheet = 16 << 10

// saveSheet writes the recovery sheet of a new node to the file that --recovery-sheet names, if any.
func saveSheet(c *cli.Context, key keyfile.Key) error {
	path := c.String("recovery-sheet")
	if path == "" {
		return nil
	}
	err := keyfile.WriteSheet(path, recoverysheet.Text(c.String("name"), key))
	if errors.Is(err, fs.ErrExist) {
		return shell.WithAdvice(err, "No node was created. Pass --recovery-sheet with a new file. "+
			"Only if an interrupted run of this command has left the file, it belongs to no node: delete it.")
	}
	if err != nil {
		return shell.WithAdvice(err, "No node was created. Pass --recovery-sheet with a new file in a directory that you can write.")
	}
	return nil
}

// giveSheet prints the recovery sheet of a new node, or names its file. With --json, the result
// has the sheet. Nothing else has the key.
func (n *createdNode) giveSheet(c *cli.Context, key keyfile.Key) error {
	if n.RecoverySheetFile != "" {
		shell.PrintMessage(c, "  recovery %s  print it, keep the paper away from this machine, and delete the file\n", n.RecoverySheetFile)
		return nil
	}
	text := recoverysheet.Text(n.Name, key)
	if c.Bool("json") {
		shell.PrintMessage(c, "\nPrint or copy the recovery_sheet of this output now. The key on it is saved nowhere.\n")
		n.RecoverySheet = text
		return nil
	}
	shell.PrintMessage(c, "\nPrint or copy this sheet now. The key on it is saved nowhere.\n\n")
	return shell.Printf(c, "\n%s", text)
}

// sheetLost explains a failure that kept the recovery sheet from its owner. A sheet in a file is not lost.
func (n *createdNode) sheetLost(err error) error {
	if n.RecoverySheetFile != "" {
		return err
	}
	created := []string{n.Dir}
	for _, p := range n.Principals {
		created = append(created, p.KeyFile, p.PublicFile)
	}
	return shell.WithAdvice(err, "The recovery key of this node is lost. Delete %s and run this command again.", phrase.List(created, "and"))
}

func nodeSheetCommand() *cli.Command {
	return &cli.Command{
		Name:      "sheet",
		Usage:     "test the recovery sheet of a node",
		ArgsUsage: "FILE",
		Description: `A recovery sheet is the paper that "node init" printed. Test it once a year: type its last
five lines into a file, on any machine, and delete the file afterwards. The command
detects typos, and reports whether the key belongs to the node:

   tallyvault node sheet sheet.txt --node node-a.json`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "node", Usage: "node.json `FILE` of the node"},
			shell.GenesisFlag(", instead of --node if the node is in it"), shell.TypedJSONFlag(),
		},
		Action: nodeSheet,
	}
}

// readSheet returns the key on a recovery sheet that was typed into a file.
func readSheet(path string) (keyfile.Key, error) {
	text, err := limited.ReadFile(path, maxSheet)
	if err != nil {
		return keyfile.Key{}, fmt.Errorf("reading the recovery sheet: %w", err)
	}
	key, err := recoverysheet.Parse(string(text))
	if err != nil {
		return key, shell.WithAdvice(fmt.Errorf("reading the recovery sheet %s: %w", path, err), "Compare the file with the paper, letter by letter.")
	}
	return key, nil
}

func nodeSheet(c *cli.Context) error {
	key, err := readSheet(c.Args().First())
	if err != nil {
		return err
	}
	n, err := ownerOfSheet(c, key)
	if err != nil {
		return err
	}
	result := map[string]string{"node": n.Name, "recovery_key_id": n.RecoveryKeyID().String()}
	return shell.PrintProse(c, result, fmt.Sprintf("The sheet is good: it has the recovery key of node %s, id %x.\nDelete %s now.\n", n.Name, key.ID(), c.Args().First()))
}

// ownerOfSheet finds the node whose recovery key is on the sheet.
func ownerOfSheet(c *cli.Context, key keyfile.Key) (genesis.Node, error) {
	if c.IsSet("node") {
		n, err := nodedir.ReadNodeFile(c.String("node"))
		if err != nil {
			return n, fmt.Errorf("reading a node file: %w", err)
		}
		return n, recoverysheet.Check(key, n)
	}
	if err := shell.RequireFlags(c, "genesis"); err != nil {
		return genesis.Node{}, err
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return genesis.Node{}, err
	}
	for _, n := range g.Nodes {
		if recoverysheet.Check(key, n) == nil {
			return n, nil
		}
	}
	return genesis.Node{}, shell.WithAdvice(fmt.Errorf("no node of the genesis has the key %x of this sheet", key.ID()),
		"If the node joined later, pass its file: --node node.json")
}
