package sandbox

import (
	"context"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

const genesisFile = "genesis.json"

// trustClock makes a node trust this machine's clock for good, so that it waits neither after a stop nor after a suspend.
// It is not in the node's configuration file, which a person may copy for a real node.
const trustClock = "TALLYVAULT_CONFIRM_TIME=2200-01-01T00:00:00Z"

// Committee describes the organisations of a committee, and the choices of its genesis.
type Committee struct {
	organisations []organisation
	flags         string // of genesis create
}

// An organisation runs one node, in a directory of its name. Its other people are optional.
type organisation struct {
	name, admin, oracle, payer string
}

// Size returns the number of nodes.
func (c Committee) Size() int { return len(c.organisations) }

// Found creates the nodes, the keys of their people, and the signed genesis. more has further arguments
// of genesis create.
func (c Committee) Found(ctx context.Context, sh Shell, addresses []trial.NodeAddresses, more string) error {
	var lines, files []string
	for i, o := range c.organisations {
		line := fmt.Sprintf("node init --name %s --dir %[1]s", o.name)
		files = append(files, o.name+"/node.json")
		for _, person := range []struct{ role, name string }{
			{genesis.RoleAdmin, o.admin}, {genesis.RoleOracle, o.oracle}, {genesis.RolePayer, o.payer},
		} {
			if person.name != "" {
				line += fmt.Sprintf(" --with-%s %s", person.role, person.name)
				files = append(files, person.name+".json")
			}
		}
		lines = append(lines, fmt.Sprintf("%s --peer-address %s --api-address %s --recovery-sheet %s-recovery.txt",
			line, addresses[i].Peer, apiURL(addresses[i]), o.name))
	}
	lines = append(lines, fmt.Sprintf("genesis create %s --out %s %s %s", c.flags, genesisFile, more, strings.Join(files, " ")))
	for _, o := range c.organisations {
		lines = append(lines, fmt.Sprintf("genesis sign %s --dir %s --yes", genesisFile, o.name))
	}
	return sh.Run(ctx, lines...)
}

// Start starts the nodes, and waits until they are ready.
func (c Committee) Start(ctx context.Context, servers *Servers, addresses []trial.NodeAddresses) error {
	for i, o := range c.organisations {
		file := o.name + ".conf"
		if err := servers.Shell.write(file, c.nodeSettings(i, addresses)); err != nil {
			return err
		}
		if err := servers.start(o.name, "serve --config "+file, "http://"+addresses[i].Ops+"/readyz", trustClock); err != nil {
			return err
		}
	}
	return servers.awaitReady(ctx)
}

// nodeSettings returns the configuration file of a node. It names all addresses, since the person can
// choose other ports than those of the genesis.
func (c Committee) nodeSettings(node int, addresses []trial.NodeAddresses) string {
	own := addresses[node]
	lines := []string{
		"# Tallyvault writes this file whenever it starts the committee.",
		"dir: " + c.organisations[node].name,
		"genesis: " + genesisFile,
		fmt.Sprintf("api-listen: %q", own.API),
		fmt.Sprintf("peer-listen: %q", own.Peer),
		fmt.Sprintf("ops-addr: %q", own.Ops),
		"peer:",
	}
	for i, o := range c.organisations {
		lines = append(lines, fmt.Sprintf("  - %q", o.name+"="+addresses[i].Peer))
	}
	return strings.Join(lines, "\n") + "\n"
}

// ActivateRules brings a new committee to the newest rules.
func ActivateRules(ctx context.Context, sh Shell) error {
	if err := sh.Run(ctx, "rules raise --newest"+BothAdmins); err != nil {
		return err
	}
	return sh.Await(ctx, "rules show --key ann.key", fmt.Sprint("follows rules ", fsm.NewestRules().Number))
}

func apiURL(node trial.NodeAddresses) string { return "https://" + node.API }
