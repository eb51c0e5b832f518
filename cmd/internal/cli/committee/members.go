// Package committee has the verbs that change the committee: its members, leader, rules and witnesses.
package committee

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/market"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/verify"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func NodeReplaceCommand() *cli.Command {
	return &cli.Command{
		Name:      "replace",
		Usage:     "replace a committee node with a new one",
		ArgsUsage: "FILE",
		Description: `FILE is the node.json of the new node. Run this on the machine of a current node: it
decrypts the journal's signing key with the keys in DIR and encrypts it for the new node.
Compare the new node's keys with its operator before you sign.

   tallyvault node replace node-d.json --old node-c --dir /var/lib/tallyvault \
      --genesis genesis.json --out replace.json

The old node remains a member until the new one has caught up and enough nodes of both committees
have cosigned the same checkpoint. It cannot rejoin after that. Start the new node with the
signed command: tallyvault serve --join.` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			&cli.StringFlag{Name: "old", Usage: "`NAME` of the node to replace"},
			&cli.StringFlag{Name: "dir", Usage: "directory `DIR` of a current node on this machine, which may be running"},
		),
		Before: shell.Needs("old", "dir", "genesis"),
		Action: nodeReplace,
	}
}

func nodeReplace(c *cli.Context) error {
	newcomers, err := readNewcomers(c)
	if err != nil {
		return err
	}
	n := newcomers[0]
	if n.SealedLogKey.Node == c.String("old") {
		return shell.Usage("%s is the file of %s itself: a replacement has a new name and new keys", c.Args().First(), c.String("old"))
	}
	return signing.RunThreshold(c, "replace_node", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.ReplaceNode{ThresholdHeader: h, Old: c.String("old"), Node: n.Node, SealedLogKey: n.SealedLogKey}, nil
	})
}

// readNewcomers reads the node files in the arguments, and encrypts the log key for each node. The
// plain key exists in memory only.
func readNewcomers(c *cli.Context) ([]fsm.Newcomer, error) {
	logKey, err := openLogKey(c)
	if err != nil {
		return nil, err
	}
	var newcomers []fsm.Newcomer
	for _, path := range c.Args().Slice() {
		file, err := verify.ReadEvidence(path)
		if err != nil {
			return nil, err
		}
		statement, n, err := genesis.ReadSignedNode(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, smallfile.NameKind(err, file))
		}
		sealed, err := genesis.SealLogKey(rand.Reader, logKey, n)
		if err != nil {
			return nil, err
		}
		newcomers = append(newcomers, fsm.Newcomer{Node: statement, SealedLogKey: sealed})
	}
	return newcomers, nil
}

// openLogKey decrypts the log key with the sealing key of a current node.
func openLogKey(c *cli.Context) (ed25519.PrivateKey, error) {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return nil, err
	}
	dir, err := shell.OpenNode(c, c.String("dir"))
	if err != nil {
		return nil, err
	}
	if err := dir.AdoptJoin(""); err != nil {
		return nil, err
	}
	return dir.LogKey(g)
}

func NodeCancelCommand() *cli.Command {
	return &cli.Command{
		Name:      "cancel-change",
		Usage:     "cancel a pending change of the committee",
		ArgsUsage: "NODE",
		Description: `NODE is a node that is joining, or that "node remove" named. The committee remains as it
is. Names and keys of joining nodes cannot be used again. This works until the change is in
effect.

   tallyvault node cancel-change node-d --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(),
		Action: func(c *cli.Context) error {
			return signing.RunThreshold(c, "cancel_replacement", func(h fsm.ThresholdHeader) (any, error) {
				return fsm.CancelReplacement{ThresholdHeader: h, Node: c.Args().First()}, nil
			})
		},
	}
}

var resizeHelp = `

The change takes effect when all nodes of the new committee run and have caught up. The number of
tolerated Byzantine nodes stays the same, unless you pass --faulty:

   nodes  --faulty  needed for every step  may be down
   3      0         2                      1
   5      0         3                      2
   5      1         4                      1
   7      0         4                      3
   7      1 or 2    5                      2

` + FaultyHelp() + `
runbooks/replace-node.md has all steps.`

// FaultyHelp returns a paragraph of help for each value of --faulty.
func FaultyHelp() string {
	var paragraphs []string
	for f := range genesis.DefaultFaulty(7) + 1 {
		paragraphs = append(paragraphs, terminal.None.Paragraph(fmt.Sprintf("--faulty %d: %s", f, genesis.DescribeFaulty(f)), 95, ""))
	}
	return strings.Join(paragraphs, "\n")
}

func faultyFlag() cli.Flag {
	return &cli.UintFlag{Name: "faulty", Usage: "`NUMBER` of Byzantine nodes that the new committee tolerates", DefaultText: "as before"}
}

// Faulty returns the value of --faulty, or nil.
func Faulty(c *cli.Context) *uint32 {
	if !c.IsSet("faulty") {
		return nil
	}
	return new(market.ClampUint32(c.Uint("faulty")))
}

func NodeAddCommand() *cli.Command {
	return &cli.Command{
		Name:      "add",
		Usage:     "add two nodes to the committee",
		ArgsUsage: "FILE FILE",
		Description: `Each FILE is the node.json of a new node. Run this on the machine of a current node: it
decrypts the journal's signing key with the keys in DIR and encrypts it for the new nodes.
Compare their keys with their operators before you sign.

   tallyvault node add node-d.json node-e.json --faulty 1 --dir /var/lib/tallyvault \
      --genesis genesis.json --out add.json

Start both nodes with the signed command: tallyvault serve --join.` + resizeHelp + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			&cli.StringFlag{Name: "dir", Usage: "directory `DIR` of a current node on this machine, which may be running"},
			faultyFlag(),
		),
		Before: func(c *cli.Context) error { return cmp.Or(requireTwoNodes(c), shell.RequireFlags(c, "dir", "genesis")) },
		Action: nodeAdd,
	}
}

func nodeAdd(c *cli.Context) error {
	newcomers, err := readNewcomers(c)
	if err != nil {
		return err
	}
	return signing.RunThreshold(c, "add_nodes", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.AddNodes{ThresholdHeader: h, Nodes: newcomers, Faulty: Faulty(c)}, nil
	})
}

func NodeRemoveCommand() *cli.Command {
	return &cli.Command{
		Name:      "remove",
		Usage:     "remove two nodes from the committee",
		ArgsUsage: "NODE NODE",
		Description: `Both nodes exit when the change takes effect, and cannot rejoin.

   tallyvault node remove node-d node-e --faulty 0 --key ann.key --genesis genesis.json --post` + resizeHelp + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(faultyFlag()),
		Before: requireTwoNodes,
		Action: func(c *cli.Context) error {
			return signing.RunThreshold(c, "remove_nodes", func(h fsm.ThresholdHeader) (any, error) {
				return fsm.RemoveNodes{ThresholdHeader: h, Nodes: c.Args().Slice(), Faulty: Faulty(c)}, nil
			})
		},
	}
}

func requireTwoNodes(c *cli.Context) error {
	if c.NArg() != fsm.ResizeStep || c.Args().Get(0) == c.Args().Get(1) {
		return shell.Usage("name two different nodes: a committee has 3, 5 or 7. To exchange one node, use tallyvault node replace")
	}
	return nil
}
