// Package node has the commands that work on the directory of a node: node, genesis, backup and recover.
package node

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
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
		Usage: "initialize, diagnose and replace nodes",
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
		Description: `Creates three keys in DIR/keys. The node key signs the genesis, clock readings and
certificates. The cosigner key signs checkpoints. The sealing key decrypts the journal's
signing key. The keys stay on this machine. Send DIR/node.json to the person who creates the
genesis, or to an admin if the node replaces another one.

A fourth key, the recovery key, exists only on paper. If most nodes are lost, the recovery keys
bootstrap a new committee that keeps all balances. The command prints this key on a recovery
sheet, or writes the sheet to --recovery-sheet, and stores it nowhere else. With --json, a
printed sheet is the field recovery_sheet.

   tallyvault node init --name node-a --dir /var/lib/tallyvault
   tallyvault node init --name node-a --dir /var/lib/tallyvault \
      --peer-address a.example.org:7100 \
      --api-address https://a.example.org:7200

The other machines must be able to reach both addresses. They are a permanent part of the
genesis, so use a host name, which survives a change of IP address. The defaults are this
machine's fully qualified name and the ports 7100 and 7200.

--with-admin, --with-oracle and --with-payer also create keys for people, as "key new" does:
NAME.key and NAME.json in the current directory. Move each private key to its owner's computer.

   tallyvault node init --name fund --dir /var/lib/tallyvault \
      --with-admin ann --with-payer grant

--if-missing is for Ansible and containers. If DIR already holds the node that the other flags
describe, the command changes nothing and succeeds; with --json, the field "changed" is then
false. It refuses any other directory that is not empty. To create a node without a terminal it
needs --recovery-sheet, which keeps the sheet out of logs.

   tallyvault node init --name node-a --dir /var/lib/tallyvault \
      --if-missing --recovery-sheet sheet.txt --json`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "name", Usage: "`NAME` of the node: a lower-case letter, then letters, digits, '-', '_' or '.'"},
			shell.DisplayNameFlag("the node"),
			serve.DirFlag(),
			&cli.StringFlag{Name: "peer-address", Usage: "`HOST:PORT` at which the other nodes reach this one (default: this machine's name, port 7100)"},
			&cli.StringFlag{Name: "api-address", Usage: "`URL` (https://) of this node's API (default: the host of --peer-address, port 7200)"},
			&cli.BoolFlag{Name: "encrypt", Aliases: []string{"passphrase"}, Usage: "encrypt the keys with a passphrase, which serve then needs at every start"},
			shell.PassphraseFlag(),
			&cli.StringSliceFlag{Name: "with-admin", Usage: "also create the key of an admin with this `NAME`, repeatable"},
			&cli.StringSliceFlag{Name: "with-oracle", Usage: "also create the key of an oracle, such as a verifier, with this `NAME`"},
			&cli.StringSliceFlag{Name: "with-payer", Usage: "also create the key of a payer, such as a fund's grant, with this `NAME`"},
			&cli.StringFlag{Name: "recovery-sheet", Usage: "write the recovery sheet to `FILE` instead of printing it"},
			&cli.BoolFlag{Name: "if-missing", Usage: "succeed without a change if DIR already holds this node"},
			shell.TypedJSONFlag(),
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
	if !c.Bool("if-missing") {
		return createNode(c, seat, people)
	}
	exists, err := nodedir.Exists(c.String("dir"))
	if err != nil {
		return err
	}
	if exists {
		return confirmNode(c, seat, people)
	}
	// An unattended run would leave the only copy of the sheet in a log, or discard it.
	if c.String("recovery-sheet") == "" && !shell.OnTerminal(c.App.Writer) {
		return shell.Usage("--if-missing prints the recovery sheet of a new node only on a terminal: pass --recovery-sheet FILE")
	}
	return createNode(c, seat, people)
}

func createNode(c *cli.Context, seat nodedir.NodeAddresses, people []genesis.Principal) error {
	if err := checkNoKeyFiles(people); err != nil {
		return err
	}
	dir := c.String("dir")
	passphrase, err := shell.NewPassphrase(c, "Passphrase for the keys in "+dir)
	if err != nil {
		return err
	}
	n, recovery, err := nodedir.InitSaving(dir, seat, passphrase, rand.Reader, func(key keyfile.Key) error { return saveSheet(c, key) })
	if err != nil {
		return err
	}
	defer shell.CatchClosedPipe()()
	shell.PrintMessage(c, "Created node %s.\n  private  %s  keep it secret, with an encrypted copy\n  public   %s  send it to the person who creates the genesis\n",
		n.Name, filepath.Join(dir, "keys"), filepath.Join(dir, "node.json"))
	warnOfIPAddress(c, n, dir)
	result := createdNodeOf(n, dir)
	result.RecoverySheetFile = c.String("recovery-sheet")
	if c.Bool("if-missing") {
		result.Changed = new(true)
	}
	if !c.Bool("json") {
		if err := shell.Printf(c, "%s", aboutNode(n, shell.OutputWidth(c))); err != nil {
			return result.sheetLost(err)
		}
	}
	if err := result.giveSheet(c, recovery); err != nil {
		return result.sheetLost(err)
	}
	// The result may have the only copy of the recovery key, so it is also printed after a failure.
	err = result.createKeys(c, people)
	unprinted := shell.PrintIfJSON(c, result)
	if unprinted != nil && result.RecoverySheet != "" {
		return result.sheetLost(unprinted)
	}
	return cmp.Or(unprinted, err)
}

func warnOfIPAddress(c *cli.Context, n genesis.Node, dir string) {
	for _, address := range []string{n.PeerAddress, n.APIAddress} {
		if ip := nodedir.RemoteIP(address); ip != "" {
			shell.WarnOfInput(c, "%s is an IP address. If this machine gets another one, the other nodes and the clients lose it.\nTo use a host name instead, delete %s and run this command again with --peer-address and --api-address.\n", ip, dir)
			break
		}
	}
}

// createdNode is the JSON output of node init.
type createdNode struct {
	nodeFacts
	Dir      string `json:"dir"`
	NodeFile string `json:"node_file"`
	// Changed is set only with --if-missing.
	Changed *bool `json:"changed,omitempty"`
	// A new node has exactly one of these two. An unchanged node has the file, until its operator deletes it.
	RecoverySheet     string `json:"recovery_sheet,omitempty"`
	RecoverySheetFile string `json:"recovery_sheet_file,omitempty"`

	Principals []createdPrincipal `json:"principals"`
}

func createdNodeOf(n genesis.Node, dir string) createdNode {
	return createdNode{nodeFacts: nodeFactsOf(n), Dir: dir, NodeFile: filepath.Join(dir, "node.json"), Principals: []createdPrincipal{}}
}

type createdPrincipal struct {
	Principal  string `json:"principal"`
	Role       string `json:"role"`
	KeyID      string `json:"key_id"`
	KeyFile    string `json:"key_file"`
	PublicFile string `json:"public_file"`
}

// createKeys creates the key files of people in the current directory, and adds them to the result.
func (n *createdNode) createKeys(c *cli.Context, people []genesis.Principal) error {
	for _, p := range people {
		if err := keys.Create(c, publickey.File{Principal: p.Principal, Role: p.Role}, p.Principal+".key"); err != nil {
			return err
		}
		if err := n.addPrincipal(p); err != nil {
			return err
		}
	}
	return nil
}

// addPrincipal adds a person to the result. It reads only the public file, because the private key moves to its owner.
func (n *createdNode) addPrincipal(p genesis.Principal) error {
	private, path := p.Principal+".key", p.Principal+".json"
	public, err := keys.PublicFileOf(private)
	if err != nil {
		return err
	}
	if public.Principal != p.Principal || public.Role != p.Role {
		return fmt.Errorf("%s has the key of %s %s", path, public.Role, public.Principal)
	}
	n.Principals = append(n.Principals, createdPrincipal{
		Principal: p.Principal, Role: p.Role, KeyID: public.KeyID().String(), KeyFile: private, PublicFile: path,
	})
	return nil
}

// peopleOf returns the people whose keys the flags request.
func peopleOf(c *cli.Context) (people []genesis.Principal, err error) {
	for _, role := range []string{genesis.RoleAdmin, genesis.RoleOracle, genesis.RolePayer} {
		for _, name := range c.StringSlice("with-" + role) {
			if !oracle.ValidID(name) || slices.ContainsFunc(people, func(p genesis.Principal) bool { return p.Principal == name }) {
				return nil, shell.Usage("--with-%s %q: want a name that nobody else has: a lower-case letter, then letters, digits, '-', '_' or '.'", role, name)
			}
			people = append(people, genesis.Principal{Principal: name, Role: role})
		}
	}
	return people, nil
}

// checkNoKeyFiles rejects existing files of people, which would stop the command halfway.
func checkNoKeyFiles(people []genesis.Principal) error {
	for _, p := range people {
		for _, path := range []string{p.Principal + ".key", p.Principal + ".json"} {
			if _, err := os.Lstat(path); err == nil {
				return shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", path), "Omit --with-%s, or choose another name.", p.Role)
			}
		}
	}
	return nil
}

// nodeAddresses returns the name and the addresses of a new node. It proposes a host name
// for the addresses that are not given.
func nodeAddresses(c *cli.Context) (nodedir.NodeAddresses, error) {
	seat := nodedir.NodeAddresses{Name: c.String("name"), DisplayName: c.String("display-name"), PeerAddress: c.String("peer-address"), APIAddress: c.String("api-address")}
	if seat.PeerAddress == "" {
		host := nodedir.HostName(c.Context)
		if host == "" {
			return seat, shell.Usage("this machine has no full host name that could be proposed: pass --peer-address HOST:%s, with a name at which the other nodes find it", nodedir.PeerPort)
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

// nodeFacts is the JSON output of node show.
type nodeFacts struct {
	APIAddress  string `json:"api_address"`
	CosignerKey string `json:"cosigner_key"`
	KeyID       string `json:"key_id"`
	Name        string `json:"name"`
	NodeKey     string `json:"node_key"`
	PeerAddress string `json:"peer_address"`
	RecoveryKey string `json:"recovery_key"`
	SealingKey  string `json:"sealing_key"`
}

func nodeFactsOf(n genesis.Node) nodeFacts {
	return nodeFacts{
		Name: n.Name, KeyID: n.KeyID().String(), PeerAddress: n.PeerAddress, APIAddress: n.APIAddress,
		NodeKey: hex.EncodeToString(n.NodeKey[:]), CosignerKey: hex.EncodeToString(n.CosignerKey[:]),
		SealingKey: hex.EncodeToString(n.SealingKey[:]), RecoveryKey: hex.EncodeToString(n.RecoveryKey[:]),
	}
}

func aboutNode(n genesis.Node, width terminal.Width) string {
	return words.Table{Rows: [][]string{
		{"node", n.Name},
		{"node key", fmt.Sprintf("%x (id %s)", n.NodeKey, n.KeyID())},
		{"cosigner key", hex.EncodeToString(n.CosignerKey[:])},
		{"sealing key", hex.EncodeToString(n.SealingKey[:])},
		{"recovery key", fmt.Sprintf("%x (id %s)", n.RecoveryKey, n.RecoveryKeyID())},
		{"peer address", n.PeerAddress},
		{"API address", n.APIAddress},
	}}.Fit(width)
}

func nodeShowCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "check a node.json and show its contents",
		ArgsUsage: "FILE",
		Description: `Verifies both signatures of the file. Compare the key ID with the node's operator by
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
	return shell.Print(c, nodeFactsOf(n), aboutNode(n, shell.OutputWidth(c)))
}
