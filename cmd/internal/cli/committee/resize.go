package committee

import (
	"cmp"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/market"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
)

const resizeHelp = `

The change takes effect when all nodes of the new committee run and have caught up. The
number of nodes that may lie stays as it is, unless you give --faulty:

   nodes  --faulty  needed for every step  may be down
   3      0         2                      1
   5      0         3                      2
   5      1         4                      1
   7      0         4                      3
   7      1 or 2    5                      2

runbooks/resize-committee.md has all steps.`

func faultyFlag() cli.Flag {
	return &cli.UintFlag{Name: "faulty", Usage: "`NUMBER` of nodes that may lie from then on", DefaultText: "as before"}
}

// faultyAfter returns the value of --faulty, or nil.
func faultyAfter(c *cli.Context) *uint32 {
	if !c.IsSet("faulty") {
		return nil
	}
	return new(market.ClampUint32(c.Uint("faulty")))
}

func NodeAddCommand() *cli.Command {
	return &cli.Command{
		Name:      "add",
		Usage:     "create the command that lets two more nodes join",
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
	return signing.Decide(c, "add_nodes", &fsm.AddNodes{Nodes: newcomers, Faulty: faultyAfter(c)})
}

func NodeRemoveCommand() *cli.Command {
	return &cli.Command{
		Name:      "remove",
		Usage:     "create the command that lets two nodes leave",
		ArgsUsage: "NODE NODE",
		Description: `Both nodes end when the change is in effect, and cannot return.

   tallyvault node remove node-d node-e --faulty 0 --key ann.key --genesis genesis.json --post` + resizeHelp + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(faultyFlag()),
		Before: requireTwoNodes,
		Action: func(c *cli.Context) error {
			return signing.Decide(c, "remove_nodes", &fsm.RemoveNodes{Nodes: c.Args().Slice(), Faulty: faultyAfter(c)})
		},
	}
}

func requireTwoNodes(c *cli.Context) error {
	if c.NArg() != fsm.ResizeStep || c.Args().Get(0) == c.Args().Get(1) {
		return shell.Usage("name two different nodes: a committee has 3, 5 or 7. To exchange one node, use tallyvault node replace")
	}
	return nil
}
