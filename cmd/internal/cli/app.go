package cli

import (
	"errors"
	"io"
	"runtime"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/agreement"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/claim"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/committee"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/demo"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/keys"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/mapping"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/market"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/migrate"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/node"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/open"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/oracle"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/serve"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/status"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/treasury"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/verify"
)

const (
	programName    = "tallyvault"
	programSummary = "a replicated oracle and treasury with verifiable receipts"
	programUsage   = "tallyvault COMMAND [SUBCOMMAND] [flags]"
)

// NewApp builds the command line. It needs the arguments only to see whether they begin
// with the id of a market.
func NewApp(args []string, stdin io.Reader, stdout, stderr io.Writer) *cli.App {
	app := &cli.App{
		Name: programName, Usage: programSummary, UsageText: programUsage, Description: settingsHelp,
		Flags:  []cli.Flag{shell.ConfigFlag(), versionFlag(), cli.HelpFlag}, // the library omits --help if there is a command help
		Reader: stdin, Writer: stdout, ErrWriter: stderr,
		HideVersion: true, HideHelpCommand: true,
		ExitErrHandler: func(*cli.Context, error) {}, // report does it
		Commands: []*cli.Command{
			useCommand(), mapping.Command(), keys.Command(), node.Command(), node.GenesisCommand(), serve.Command(),
			keys.PrincipalCommand("provider"), keys.PrincipalCommand("payer"), oracle.Command(),
			keys.PrincipalCommand("admin"), keys.PrincipalCommand("auditor"), keys.RenameCommand(),
			market.MeterCommand(), market.ReadingCommand(), market.Command(), market.GovernorCommand(), market.SettleCommand(), market.AssetCommand(), treasury.DepositCommand(), treasury.Command(), treasury.GovCommand(),
			agreement.Command(), claim.Command(), agreement.AccountCommand(), signing.CommandCommand(), signing.SignCommand(), signing.SubmitCommand(),
			status.Command(), status.ReadinessCommand(), open.Command(runNested), status.WatchCommand(), status.ExplainCommand(), treasury.StatementCommand(), treasury.AccountsCommand(), market.SettlementsCommand(), market.DisputeCommand(), keys.TokenCommand(),
			verify.ReceiptCommand(), verify.EvidenceCommand(), verify.PolicyCommand(), committee.WitnessCommand(), verify.MirrorCommand(), verify.AuditCommand(), node.BackupCommand(), node.RecoverCommand(), committee.RulesCommand(), migrate.Command(),
			demo.DevCommand(), demo.Command(), demo.BenchCommand(), versionCommand(), helpCommand(), completionCommand(), completeCommand(), manCommand(),
		},
	}
	after := slices.IndexFunc(app.Commands, func(c *cli.Command) bool { return c.Name == "meter" })
	app.Commands = slices.Insert(app.Commands, after, market.PresetNouns()...)
	addDeprecated(app)
	installHelp()
	app.Action = showVersionOrHelp
	app.OnUsageError = wrongUsage
	if id, ok := marketNoun(app, args); ok {
		addMarket(app, id)
	}
	for _, command := range app.Commands {
		addSharedFlags(command, app.Name+" "+command.Name)
	}
	return app
}

// signs reports whether a subcommand signs or sends a command. It then shortens the review and the outcome for a terminal.
func signs(c *cli.Command) bool {
	return shell.HasFlag(c, "wait-final") || shell.HasFlag(c, "yes") && shell.HasFlag(c, "check")
}

// addSharedFlags gives a command and its subcommands the behaviour that all of them
// share: --config, --verbose, environment variables, days in durations, the check of arguments, and errors
// that refer to their help. Before runs all checks of the command line, so that tests can check examples.
func addSharedFlags(c *cli.Command, name string) {
	c.HideHelpCommand = true
	c.OnUsageError = wrongUsage
	for _, sub := range c.Subcommands {
		// The library sets the full name of top-level commands only.
		sub.HelpName = name + " " + sub.Name
		addSharedFlags(sub, sub.HelpName)
	}
	if len(c.Subcommands) > 0 {
		c.Action = showGroupHelp
		return
	}
	if signs(c) {
		c.Flags = append(c.Flags, shell.VerboseFlag())
	}
	c.Flags = append(c.Flags, shell.ConfigFlag())
	shell.AcceptDays(c.Flags)
	if c.Name != useName {
		shell.AddVariables(c.Flags)
	}
	checks, action := c.Before, c.Action
	if checks == nil {
		checks = shell.Needs()
	}
	c.Before = func(ctx *cli.Context) error {
		shell.Begin(ctx)
		if name == programName+" serve" { // this early, because a wrong setting must end a node whose log is stalled too
			shell.QueueOutput(ctx)
		}
		if err := checkSystem(name); err != nil {
			return shell.ExplainError(ctx, err)
		}
		if c.Name != useName {
			if err := shell.Configure(ctx); err != nil {
				return err
			}
		}
		err := checks(ctx)
		if err == nil {
			err = signing.CheckSending(ctx)
		}
		return shell.ExplainError(ctx, err)
	}
	c.Action = func(ctx *cli.Context) error { return shell.ExplainError(ctx, action(ctx)) }
}

// nodeVerbs run a node, or open its files as a node does.
var nodeVerbs = []string{"serve", "dev", "demo", "bench", "node doctor", "recover start", "recover retire"}

// checkSystem refuses a command that this operating system cannot run.
func checkSystem(name string) error {
	if runtime.GOOS != "windows" || !slices.Contains(nodeVerbs, strings.TrimPrefix(name, "tallyvault ")) {
		return nil
	}
	return shell.WithAdvice(errors.New("a node does not run on Windows"),
		"Run this command on Linux. The commands of admins, providers, oracles and auditors work here (runbooks/install.md#windows-and-macos).")
}
