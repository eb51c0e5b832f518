// Package node has the commands that work on the directory of a node: node, genesis, backup and recover.
package node

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/committee"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/keys"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/serve"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:  "node",
		Usage: "set up, examine and replace nodes",
		Subcommands: []*cli.Command{
			nodeInitCommand(), nodeShowCommand(), nodeSheetCommand(), committee.NodeReplaceCommand(), committee.NodeAddCommand(), committee.NodeRemoveCommand(), committee.NodeCancelCommand(),
			committee.NodeStepDownCommand(), serve.DoctorCommand(),
		},
	}
}

func nodeInitCommand() *cli.Command {
	return &cli.Command{
		Name:  "init",
		Usage: "create a node's keys and its public file, node.json",
		Description: `Creates three keys in DIR/keys: the node key signs the genesis, clock readings and
certificates; the cosigner key signs checkpoints; the sealing key decrypts the journal's
signing key. Send DIR/node.json to the person who creates the genesis, or to an admin if
the node replaces another one. The keys stay on this machine.

A fourth key is for paper only: if most nodes of the committee are lost, the recovery key
helps to found new ones that continue with all balances. The command prints it on a sheet,
or writes the sheet to the file that --recovery-sheet names, and saves the key nowhere.

   tallyvault node init --name node-a --dir /var/lib/tallyvault
   tallyvault node init --name node-a --dir /var/lib/tallyvault \
      --peer-address a.example.org:7100 --api-address https://a.example.org:7200

The addresses must be reachable from the other machines. They become part of the genesis
for good, so use a host name: it can follow the machine to another IP address. Without
these flags the command takes the full name of this machine and the ports 7100 and 7200.

--with-admin, --with-oracle and --with-payer also create the keys of people, as "key new" does:
NAME.key and NAME.json in the current directory. Move each private key to its owner's computer.

   tallyvault node init --name fund --dir /var/lib/tallyvault --with-admin ann --with-payer grant`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "name", Usage: "`NAME` of the node: a lower-case letter, then letters, digits, '-', '_' or '.'"},
			shell.DisplayNameFlag("the node"),
			serve.DirFlag(),
			&cli.StringFlag{Name: "peer-address", Usage: "`HOST:PORT` at which the other nodes reach this one (default: this machine's name, port 7100)"},
			&cli.StringFlag{Name: "api-address", Usage: "`URL` (https://) of this node's API (default: the host of --peer-address, port 7200)"},
			&cli.BoolFlag{Name: "encrypt", Aliases: []string{"passphrase"}, Usage: "encrypt the keys with a passphrase, which serve then needs at every start"},
			shell.PassphraseFlag(),
			&cli.StringSliceFlag{Name: "with-admin", Usage: "also create the key of an admin with this `NAME`, repeatable"},
			&cli.StringSliceFlag{Name: "with-oracle", Usage: "likewise for an oracle, such as a verifier: her `NAME`"},
			&cli.StringSliceFlag{Name: "with-payer", Usage: "likewise for a payer, such as a fund's grant: its `NAME`"},
			&cli.StringFlag{Name: "recovery-sheet", Usage: "write the recovery sheet to `FILE` instead of printing it"},
		},
		Before: shell.Needs("name", "dir"),
		Action: nodeInit,
	}
}

func nodeInit(c *cli.Context) error {
	seat, err := nodeAddresses(c)
	if err != nil {
		return err
	}
	people, err := peopleOf(c)
	if err != nil {
		return err
	}
	dir := c.String("dir")
	passphrase, err := shell.NewPassphrase(c, "Passphrase for the keys in "+dir)
	if err != nil {
		return err
	}
	n, recovery, err := nodedir.Init(dir, seat, passphrase, rand.Reader)
	if err != nil {
		return err
	}
	shell.PrintMessage(c, "Created node %s.\n  private  %s  keep it on this machine, and a copy in a safe place\n  public   %s  send it to the person who creates the genesis\n",
		n.Name, filepath.Join(dir, "keys"), filepath.Join(dir, "node.json"))
	for _, address := range []string{n.PeerAddress, n.APIAddress} {
		if ip := nodedir.RemoteIP(address); ip != "" {
			shell.PrintMessage(c, "\nWARNING: %s is an IP address. If this machine gets another one, the other nodes and the clients lose it.\nTo use a host name instead, delete %s and run this command again with --peer-address and --api-address.\n\n", ip, dir)
			break
		}
	}
	if err := shell.Printf(c, "%s", aboutNode(n)); err != nil {
		return err
	}
	err = giveSheet(c, n, dir, recovery)
	for _, p := range people {
		if err == nil {
			err = keys.Create(c, publickey.File{Principal: p.Principal, Role: p.Role}, p.Principal+".key")
		}
	}
	return err
}

// peopleOf returns the people whose keys the flags request. It checks first what could stop half of the work.
func peopleOf(c *cli.Context) (people []genesis.Principal, err error) {
	for _, role := range []string{genesis.RoleAdmin, genesis.RoleOracle, genesis.RolePayer} {
		for _, name := range c.StringSlice("with-" + role) {
			if !oracle.ValidID(name) || slices.ContainsFunc(people, func(p genesis.Principal) bool { return p.Principal == name }) {
				return nil, shell.Usage("--with-%s %q: want a name that nobody else has: a lower-case letter, then letters, digits, '-', '_' or '.'", role, name)
			}
			for _, path := range []string{name + ".key", name + ".json"} {
				if _, err := os.Lstat(path); err == nil {
					return nil, shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", path), "Leave out --with-%s, or choose another name.", role)
				}
			}
			people = append(people, genesis.Principal{Principal: name, Role: role})
		}
	}
	return people, nil
}

// nodeAddresses returns the name and the addresses of a new node. It proposes a host name
// for the addresses that are not given.
func nodeAddresses(c *cli.Context) (nodedir.NodeAddresses, error) {
	seat := nodedir.NodeAddresses{Name: c.String("name"), DisplayName: c.String("display-name"), PeerAddress: c.String("peer-address"), APIAddress: c.String("api-address")}
	if seat.PeerAddress == "" {
		host := nodedir.HostName(c.Context)
		if host == "" {
			return seat, shell.Usage("this machine has no full host name that could be proposed: give --peer-address HOST:%s, with a name at which the other nodes find it", nodedir.PeerPort)
		}
		seat.PeerAddress = net.JoinHostPort(host, nodedir.PeerPort)
	}
	if seat.APIAddress == "" {
		host, _, err := net.SplitHostPort(seat.PeerAddress)
		if err != nil {
			return seat, shell.Usage("--peer-address %q: want HOST:PORT", seat.PeerAddress)
		}
		seat.APIAddress = "https://" + net.JoinHostPort(host, nodedir.APIPort)
	}
	return seat, nil
}

func aboutNode(n genesis.Node) string {
	return fmt.Sprintf("node          %s\nnode key      %x (id %s)\ncosigner key  %x\nsealing key   %x\nrecovery key  %x (id %s)\npeer address  %s\nAPI address   %s\n",
		n.Name, n.NodeKey, n.KeyID(), n.CosignerKey, n.SealingKey, n.RecoveryKey, n.RecoveryKeyID(), n.PeerAddress, n.APIAddress)
}

func nodeShowCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "check a node.json and show its contents",
		ArgsUsage: "FILE",
		Description: `Verifies both signatures of the file. Compare the key id with the node's operator by
telephone before you use it in a genesis.

   tallyvault node show node-a.json`,
		Flags:  []cli.Flag{shell.JSONFlag()},
		Action: nodeShow,
	}
}

func nodeShow(c *cli.Context) error {
	n, err := nodedir.ReadNodeFile(c.Args().First())
	if err != nil {
		return fmt.Errorf("reading a node file: %w", err)
	}
	return shell.Print(c, map[string]string{
		"name": n.Name, "key_id": n.KeyID().String(), "node_key": hex.EncodeToString(n.NodeKey[:]),
		"cosigner_key": hex.EncodeToString(n.CosignerKey[:]), "sealing_key": hex.EncodeToString(n.SealingKey[:]),
		"recovery_key": hex.EncodeToString(n.RecoveryKey[:]), "peer_address": n.PeerAddress, "api_address": n.APIAddress,
	}, aboutNode(n))
}
