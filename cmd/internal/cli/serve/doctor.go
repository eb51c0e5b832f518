package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/doctor"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func DoctorCommand() *cli.Command {
	return &cli.Command{
		Name:  "doctor",
		Usage: "diagnose a node's directory, machine and connections",
		Description: `Performs a dry run of the node's startup: settings, keys, genesis, the Raft log, snapshots, the
journal, and the replay of the log. It changes nothing, and reports a failure as serve would.

It also checks file permissions, the disk and its sync times, the ports, the certificates, the
other nodes and their clocks, and whether the round-trip times suit --raft-timeout. With --key
it compares versions, and asks the other nodes when they last reached this one. While the node
is running, it skips the replay and the older journal, and reports the node's readiness and
conditions.

   sudo tallyvault node doctor --config /etc/tallyvault/node.yaml
   sudo tallyvault node doctor --config /etc/tallyvault/node.yaml \
      --key auditor.key

Pass the node's configuration file, or any flags of serve. Under sudo, the doctor opens files
with the permissions of the node's user: the user in the unit tallyvault.service, or else the
owner of --dir.

On a terminal, it lists only problems and skipped checks, unless you pass --verbose.
It exits with status 1 if a check fails. Warnings do not affect the exit status.`,
		Flags:  doctorFlags(),
		Before: shell.Needs("dir"),
		Action: nodeDoctor,
	}
}

// doctorFlags returns the doctor's own flags, and all other flags of serve.
func doctorFlags() []cli.Flag {
	own := &cli.Command{Flags: []cli.Flag{
		DirFlag(), shell.ReaderKeyFlag(), shell.JSONFlag(), shell.VerboseFlag(),
		&cli.StringFlag{Name: "user", Usage: "`NAME` or number of the user that runs the node (default: see above)"},
		&cli.StringFlag{Name: "ops-addr", Usage: "`ADDRESS` at which the node serves health checks and metrics, to check that it is free or that the node is ready"},
	}}
	for _, f := range serveFlags() {
		if !shell.HasFlag(own, f.Names()[0]) {
			own.Flags = append(own.Flags, f)
		}
	}
	return own.Flags
}

func nodeDoctor(c *cli.Context) error {
	moved, err := movedPeers(c)
	if err != nil {
		return err
	}
	user, err := nodeUser(c)
	if err != nil {
		return err
	}
	if c.IsSet("config") && !c.IsSet("ops-addr") { // without a file, only the operator knows the address
		if err := c.Set("ops-addr", shell.OpsDefault); err != nil {
			return err
		}
	}
	config := doctor.Config{
		Dir: c.String("dir"), User: user, Reads: readByNode(c), Version: format.Build(), MovedPeers: moved, OpsAddress: c.String("ops-addr"),
		RaftTimeout: c.Duration("raft-timeout"), TLSKey: tlsKeyPath(c),
		Open: func(ctx context.Context, log *slog.Logger) doctor.Opening { return openDry(ctx, c, &dryRun{user, log}) },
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
	err = shell.PrintProse(c, report, doctorWords(report, startCommand(c), shell.OutputWidth(c), shell.Brief(c, c.App.Writer)))
	if err == nil && report.Worst() == doctor.Fail {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return err
}

// openDry takes the steps of serve up to the moment at which the node would take part.
func openDry(ctx context.Context, c *cli.Context, dry *dryRun) doctor.Opening {
	s := nodeProcess{dry: dry}
	var o doctor.Opening
	o.Failed, o.Err = s.open(c)
	if o.Err == nil {
		defer func() { _ = s.node.Close() }() // nothing was written
		o.Failed = doctor.StepDirectory
		if err := dry.user.Do(func() { o.Data, o.Err = s.node.DryRun(ctx) }); err != nil {
			o.Err = err
		}
	}
	if o.Err == nil {
		o.Failed = doctor.StepCommittee
		o.WaitsFor, o.Err = s.node.AskPeers(ctx)
	}
	if s.node != nil {
		o.Members = s.node.KnownMembers()
	}
	o.Dir, o.Genesis, o.Sockets = s.dir, s.genesis, s.sockets
	switch {
	case o.Err == nil:
		o.Failed = ""
	case errors.Is(o.Err, errEraNotBegun):
		o.Data = cluster.DryRunReport{Fresh: true, Unchecked: []string{o.Err.Error()}}
		o.Members = s.genesis.Nodes
		o.Failed, o.Err, o.Partial = "", nil, true
	default:
		o.Next = shell.NextStep(withDiskAdvice(o.Err))
	}
	return o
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

// doctorWords returns the text of a report. A brief one omits the checks that passed.
func doctorWords(r *doctor.Report, start string, width terminal.Width, brief bool) string {
	var b strings.Builder
	standing := "is down"
	if r.Running {
		standing = "runs"
	} else if r.RunsElsewhere {
		standing = "does not run in this directory"
	}
	if r.Node != "" {
		fmt.Fprintf(&b, "Node %s %s.\n\n", r.Node, standing)
	}
	findings := r.Findings
	if brief {
		findings = slices.DeleteFunc(slices.Clone(findings), doctor.Finding.Passed)
	}
	b.WriteString(findingRows(findings, width))
	fmt.Fprintf(&b, "%d ok, %s, %d failed\n", r.Count(doctor.OK), phrase.Count(uint64(r.Count(doctor.Warn)), "warning"), r.Count(doctor.Fail))
	switch {
	case !r.CanStart:
	case r.Damaged:
		b.WriteString("The node would start, but its directory is damaged, so it cannot work properly.\n")
	case r.WaitsFor != "":
		fmt.Fprintf(&b, "The node would start, but take no part until enough other nodes answer. Start it %s\n", start)
	default:
		fmt.Fprintf(&b, "Nothing keeps the node from starting. Start it %s\n", start)
	}
	return b.String()
}

// findingRows returns each finding with its advice, and an empty line.
func findingRows(findings []doctor.Finding, width terminal.Width) string {
	if len(findings) == 0 {
		return ""
	}
	widest := 0
	for _, f := range findings {
		widest = max(widest, len(f.Check))
	}
	indent := strings.Repeat(" ", widest+8)
	var b strings.Builder
	for _, f := range findings {
		line := fmt.Sprintf("%-4s  %-*s  ", f.State, widest, f.Check)
		b.WriteString(line + width.Paragraph(f.Seen, 110, indent))
		if f.Do != "" {
			b.WriteString(indent + width.Paragraph("-> "+f.Do, 110, indent))
		}
	}
	return b.String() + "\n"
}
