package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/doctor"
	"github.com/tallyvault/tallyvault/cmd/internal/terminal"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func nodeDoctorCommand() *cli.Command {
	return &cli.Command{
		Name:  "doctor",
		Usage: "check this node's machine and its connections to the other nodes",
		Description: `Checks that the node's user can use all files of the node, the keys, the disk and its
sync times, the ports, the certificates, and this machine's clock against those of the
other nodes. With --key it also compares versions and asks the other nodes when they last
reached this one. It changes nothing and works whether or not the node is running.

   sudo tallyvault node doctor --config /etc/tallyvault/node.yaml
   sudo tallyvault node doctor --config /etc/tallyvault/node.yaml --key auditor.key

The node's configuration file names its directory, addresses and certificate; you can give
them as flags too. With sudo, the doctor checks the files with the rights of the node's
user. That is the one in the unit tallyvault.service, or else the owner of --dir.

The exit status is 1 if a check fails. Warnings do not change it.`,
		Flags: []cli.Flag{
			dirFlag(), shell.GenesisFlag(" (only for a node that was never started)"), shell.ReaderKeyFlag(), shell.JSONFlag(), shell.PassphraseFlag(),
			&cli.StringFlag{Name: "user", Usage: "`NAME` or number of the user that runs the node (default: see above)"},
			peerFlag(),
			&cli.StringFlag{Name: "peer-listen", Usage: "`ADDRESS` at which the node listens for other nodes (default: the one in the genesis)"},
			&cli.StringFlag{Name: "api-listen", Usage: "`ADDRESS` at which the node serves the API (default: the one in the genesis)"},
			&cli.StringFlag{Name: "ops-addr", Usage: "`ADDRESS` at which the node serves health checks and metrics, to check that it is free"},
			&cli.StringFlag{Name: "tls-cert", Usage: "PEM `FILE` with the certificate of the API, if the node has one"},
			&cli.StringFlag{Name: "tls-key", Usage: "PEM `FILE` with the private key of that certificate"},
		},
		Before: shell.Needs("dir"),
		Action: nodeDoctor,
	}
}

func nodeDoctor(c *cli.Context) error {
	moved, err := movedPeers(c)
	if err != nil {
		return err
	}
	config := doctor.Config{
		Dir: c.String("dir"), Reads: readByNode(c), Ask: shell.Passphrases(c).Ask, Version: format.Build(),
		PeerListen: c.String("peer-listen"), APIListen: c.String("api-listen"), OpsListen: opsListen(c), MovedPeers: moved,
	}
	if config.User, err = nodeUser(c); err != nil {
		return err
	}
	if config.Genesis, err = shell.OptionalGenesis(c); err != nil {
		return err
	}
	key, err := shell.OptionalKey(c)
	if err != nil {
		return err
	}
	if key != nil {
		tokens := &client.TokenCache{}
		config.Status = func(ctx context.Context, g *genesis.Signed, url string) (api.Status, error) {
			node, err := client.Dial(client.Config{URLs: []string{url}, Genesis: g, Signer: key.Signer, Tokens: tokens, NoRetry: true})
			if err != nil {
				return api.Status{}, err
			}
			defer node.Close()
			return node.Status(ctx)
		}
	}
	report := doctor.Examine(c.Context, config)
	err = shell.PrintProse(c, report, doctorWords(report, startCommand(c), shell.OutputWidth(c)))
	if err == nil && report.Worst() == doctor.Fail {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return err
}

// opsListen returns the address of the operator's listener. A configuration file without one means the
// default; without a file, only the operator knows it.
func opsListen(c *cli.Context) string {
	if c.IsSet("config") && !c.IsSet("ops-addr") {
		return shell.OpsDefault
	}
	return c.String("ops-addr")
}

// startCommand says how to start the examined node. Its directory does not contain its flags, so without a
// configuration file there is no command that surely fits.
func startCommand(c *cli.Context) string {
	switch config := c.String("config"); {
	case config == "":
		return "with the same command as always. The node's directory does not remember flags such as --ops-addr."
	case access.UnitReads(config):
		return "as a service: sudo systemctl start tallyvault"
	default:
		return "with its file: tallyvault serve --config " + phrase.Quote(config)
	}
}

// readByNode returns the files in the flags of serve that the node only reads.
func readByNode(c *cli.Context) []string {
	return []string{c.String("genesis"), c.String("tls-cert"), c.String("tls-key")}
}

// nodeUser returns the user that runs the node. Without a directory the report says so.
func nodeUser(c *cli.Context) (access.User, error) {
	if c.IsSet("user") {
		user, err := access.Named(c.String("user"))
		if err != nil {
			return user, shell.Usage("--user: %v", err)
		}
		return user, nil
	}
	user, err := access.OfNode(c.String("dir"))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return access.Current(), nil
	}
	return user, err
}

func doctorWords(r *doctor.Report, start string, width terminal.Width) string {
	var b strings.Builder
	standing := "is down"
	if r.Running {
		standing = "runs"
	}
	if r.Node != "" {
		fmt.Fprintf(&b, "Node %s %s.\n\n", r.Node, standing)
	}
	widest := 0
	for _, f := range r.Findings {
		widest = max(widest, len(f.Check))
	}
	indent := strings.Repeat(" ", widest+8)
	for _, f := range r.Findings {
		line := fmt.Sprintf("%-4s  %-*s  ", f.State, widest, f.Check)
		b.WriteString(line + width.Paragraph(f.Seen, 110, indent))
		if f.Do != "" {
			b.WriteString(indent + width.Paragraph("-> "+f.Do, 110, indent))
		}
	}
	fmt.Fprintf(&b, "\n%d ok, %s, %d failed\n", r.Count(doctor.OK), phrase.Count(uint64(r.Count(doctor.Warn)), "warning"), r.Count(doctor.Fail))
	if r.CanStart {
		fmt.Fprintf(&b, "Nothing keeps the node from starting. Start it %s\n", start)
	}
	return b.String()
}
