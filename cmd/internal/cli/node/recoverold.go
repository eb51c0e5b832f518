package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/serve"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// oldNodesTimeout is the silence that ends the calls to the nodes of a lost committee. Most of them are expected to be silent.
const oldNodesTimeout = 3 * time.Second

func recoverRetireCommand() *cli.Command {
	return &cli.Command{
		Name:      "retire",
		Usage:     "permanently disable the directory of an old node",
		ArgsUsage: "FILE",
		Description: `Use it for a disk that turns up after the new era has begun, or for a node of an abandoned era.
FILE is the valid era. The node never starts again, and its records stay unchanged.

   tallyvault recover retire era.json --old-node /var/lib/tallyvault`,
		Flags:  []cli.Flag{&cli.StringFlag{Name: "old-node", Usage: "directory `DIR` of the stopped node"}, shell.YesFlag(), shell.TypedJSONFlag()},
		Before: shell.Needs("old-node"),
		Action: recoverRetire,
	}
}

func recoverRetire(c *cli.Context) error {
	if err := nodedir.CheckRelease(c.String("old-node")); err != nil {
		return err
	}
	e, err := serve.ReadEra(c.Args().First())
	if err != nil {
		return err
	}
	if err := e.CheckSigned(); err != nil {
		return err
	}
	old, err := cluster.ReadOldNode(c.String("old-node"), e)
	if err != nil {
		return err
	}
	shell.PrintMessage(c, "%s\n", e.Summary())
	if err := shell.Confirm(c, fmt.Sprintf("Does this era count, and shall %s never start again?", old.Name)); err != nil {
		return err
	}
	if err := cluster.Retire(c.String("old-node"), e); err != nil {
		return err
	}
	result := map[string]string{"node": old.Name, "dir": c.String("old-node"), "successor": e.ID()}
	return shell.PrintProse(c, result, old.Name+" never starts again. Keep its directory as evidence.\n")
}

// seatOf returns the old node whose recovery key this is, or "".
func seatOf(e *genesis.SignedEra, key [32]byte) string {
	for _, s := range e.RecoverySigners {
		if s.RecoveryKey == key {
			return s.Node
		}
	}
	return ""
}

func activeMembers(view *fsm.View) []fsm.Member {
	return slices.DeleteFunc(slices.Clone(view.Members()), func(m fsm.Member) bool { return m.Standing() != fsm.Active })
}

// checkOldNodes refuses a signature while the old committee works, or while the node of the signer's seat runs.
func checkOldNodes(c *cli.Context, e *genesis.SignedEra, view *fsm.View, seat string) error {
	running := runningNodes(c.Context, view)
	led := slices.DeleteFunc(slices.Clone(running), func(n oldMember) bool { return n.leader == "" })
	if len(led) >= client.Convincing(len(activeMembers(view))) {
		return shell.WithAdvice(fmt.Errorf("the old committee still works: %s is its leader", led[0].leader),
			"Do not sign, and find out who wants this era. If all operators agree on it, they stop their nodes and make the start again.")
	}
	if slices.ContainsFunc(running, func(n oldMember) bool { return n.name == seat }) {
		return shell.WithAdvice(fmt.Errorf("%s still runs", seat), "Stop it, and sign with --old-node.")
	}
	if !c.IsSet("old-node") {
		return nil
	}
	old, err := cluster.ReadOldNode(c.String("old-node"), e)
	switch {
	case err != nil:
		return err
	case seat == "":
		return fmt.Errorf("the era does not name the seat of the sheet in %s", c.String("sheet"))
	case old.Name != seat:
		return fmt.Errorf("%s is the directory of %s, but the sheet is that of %s", c.String("old-node"), old.Name, seat)
	case old.Successor != "" && old.Successor != e.ID() && old.Successor != strings.TrimSpace(c.String("instead-of")):
		return shell.WithAdvice(fmt.Errorf("%s was stopped for another era, and two eras would split the cluster", seat),
			"If the nodes of that era never start, add --instead-of %s", old.Successor)
	}
	return nil
}

// An oldMember is a node of the old committee that still answers.
type oldMember struct{ name, leader string }

// runningNodes returns the members that answer at their addresses.
func runningNodes(ctx context.Context, view *fsm.View) []oldMember {
	ctx, cancel := transfer.WithSilence(ctx, oldNodesTimeout)
	defer cancel()
	members := activeMembers(view)
	found := make([]oldMember, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		calls.Go(func() { found[i] = callOldMember(ctx, view.Genesis(), m) })
	}
	calls.Wait()
	return slices.DeleteFunc(found, func(n oldMember) bool { return n.name == "" })
}

// callOldMember returns the zero value if the member is silent, or if another node has its address by now.
func callOldMember(ctx context.Context, g *genesis.Signed, m fsm.Member) (found oldMember) {
	node, err := client.Dial(client.Config{URLs: []string{m.APIAddress}, Genesis: g, NoRetry: true})
	if err != nil {
		return found
	}
	defer node.Close()
	var committee api.Nodes
	if name, err := node.GetFrom(ctx, string(api.GetNodes), nil, &committee); err != nil || name != m.Name {
		return found
	}
	found.name = m.Name
	for _, n := range committee.Nodes {
		if n.Leader {
			found.leader = n.Node
		}
	}
	return found
}
