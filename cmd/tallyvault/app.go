package main

import (
	"errors"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/transport/client"
)

// newApp builds the command line. It needs the arguments only to see whether they begin
// with the id of a market.
func newApp(args []string, stdin io.Reader, stdout, stderr io.Writer) *cli.App {
	app := &cli.App{
		Name:      "tallyvault",
		Usage:     "an oracle and a treasury run by a committee, with receipts that anyone can verify",
		UsageText: "tallyvault [--config FILE] NOUN VERB [flags]",
		Description: `A committee of 3, 5 or 7 nodes accepts signed meter readings. Oracles vote on them,
and the cluster pays providers for the readings that reach a quorum. Every outcome
has a receipt that you can verify offline.

See everything at work:   tallyvault demo
Run your own cluster:     tallyvault node init --help
                          tallyvault genesis create --help
                          tallyvault serve --help
Save cluster and key:     tallyvault use --genesis FILE --key FILE
Submit a meter reading:   tallyvault energy submit-reading --help
                          (also storage, compute, ad, and the id of any other market)
Import a file of them:    tallyvault energy import --help
Verify a receipt:         tallyvault receipt verify --help

You can set every flag with an environment variable as well: --ops-addr is
TALLYVAULT_OPS_ADDR. Or write "name: value" lines to a file and name it with --config.
A flag takes precedence over the variable, the variable over the file, and the file
over the values saved with "tallyvault use".

Exit status: 0 success, 1 refused or failed, 2 wrong usage, 3 outcome unknown.`,
		Flags:  []cli.Flag{configFlag(), cli.HelpFlag}, // the library omits --help if there is a command help
		Reader: stdin, Writer: stdout, ErrWriter: stderr,
		HideVersion: true, HideHelpCommand: true,
		ExitErrHandler: func(*cli.Context, error) {}, // report does it
		Commands: []*cli.Command{
			useCommand(), keyCommand(), nodeCommand(), genesisCommand(), serveCommand(),
			principalCommand("provider"), principalCommand("payer"), oracleCommand(),
			principalCommand("admin"), principalCommand("auditor"), renameCommand(),
			meterCommand(), readingCommand(), marketCommand(), governorCommand(), settleCommand(), assetCommand(), depositCommand(), treasuryCommand(), govCommand(),
			commandCommand(), signCommand(compareMarket), submitCommand(),
			statusCommand(), readinessCommand(), openCommand(), watchCommand(), explainCommand(), statementCommand(), accountsCommand(), settlementsCommand(), disputeCommand(), tokenCommand(),
			receiptCommand(), evidenceCommand(), policyCommand(), witnessCommand(), mirrorCommand(), auditCommand(), backupCommand(), recoverCommand(), rulesCommand(), migrateCommand(),
			demoCommand(), benchCommand(), versionCommand(), helpCommand(), completionCommand(), completeCommand(), manCommand(),
		},
	}
	after := slices.IndexFunc(app.Commands, func(c *cli.Command) bool { return c.Name == "meter" })
	app.Commands = slices.Insert(app.Commands, after, presetNouns()...)
	addDeprecated(app)
	hideZeroDefaults()
	app.Action = showGroupHelp
	app.OnUsageError = wrongUsage
	if id, ok := marketNoun(app, args); ok {
		app.Commands = append(app.Commands, tradeCommand(id))
	}
	for _, command := range app.Commands {
		addSharedFlags(command, app.Name+" "+command.Name)
	}
	return app
}

// hideZeroDefaults removes defaults such as "false" and "0s" from the help. The cli
// library keeps its printer in a package variable.
var hideZeroDefaults = sync.OnceFunc(func() {
	stock := cli.FlagStringer
	noise := strings.NewReplacer(" (default: false)", "", " (default: 0s)", "", " (default: 0)", "")
	cli.FlagStringer = func(f cli.Flag) string { return noise.Replace(stock(f)) }
})

// addSharedFlags gives a command and its subcommands the behaviour that all of them
// share: the --config flag, environment variables, and errors that refer to their help.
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
	c.Flags = append(c.Flags, configFlag())
	if c.Name == useName {
		c.Before = func(ctx *cli.Context) error { begin(ctx); return nil }
	} else {
		addVariables(c.Flags)
		c.Before = func(ctx *cli.Context) error { begin(ctx); return configure(ctx) }
	}
	action := c.Action
	c.Action = func(ctx *cli.Context) error { return explainError(ctx, action(ctx)) }
}

// explainError adds to an error of a command the command's name, the saved values that it used,
// and the next step if it follows from the flags: the help, or a missing --key.
func explainError(c *cli.Context, err error) error {
	if refused, ok := errors.AsType[*client.Refused](err); ok && refused.Fields["token"] != "" && takesKey(c) && !c.IsSet("key") {
		err = withAdvice(err, "Give --key FILE: this cluster answers registered keys only.")
	}
	if wrong, ok := err.(*usageError); ok && wrong.command == "" { //nolint:errorlint // only an unwrapped one lacks its command
		wrong.command = c.Command.HelpName
	}
	if err == nil {
		return nil
	}
	failed := &commandError{err: err, command: c.Command.HelpName, money: knownMoney(c)}
	if !errors.Is(err, errDeclined) {
		failed.saved = savedWords(c)
	}
	return failed
}

func takesKey(c *cli.Context) bool {
	return slices.ContainsFunc(c.Command.Flags, func(f cli.Flag) bool { return f.Names()[0] == "key" })
}

// requireArguments checks that there are between least and most arguments. A negative most
// sets no limit.
func requireArguments(c *cli.Context, least, most int) error {
	n := c.NArg()
	switch {
	case n < least:
		return usage("%s is missing: the usage is %s %s", c.Command.ArgsUsage, c.Command.HelpName, c.Command.ArgsUsage)
	case most >= 0 && n > most && most == 0:
		return usage("%s takes no arguments, found %q", c.Command.HelpName, c.Args().First())
	case most >= 0 && n > most:
		return usage("%q is one argument too many", c.Args().Get(most))
	}
	return nil
}

// requireFlags checks that each flag has a value, from the command line or elsewhere.
func requireFlags(c *cli.Context, names ...string) error {
	var missing []string
	for _, name := range names {
		if !c.IsSet(name) {
			missing = append(missing, "--"+name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	hint := ""
	if slices.ContainsFunc(names, func(name string) bool { return !c.IsSet(name) && takesSaved(c, name) }) {
		hint = ` (or saved once with "tallyvault use")`
	}
	return usage("%s must be given%s", strings.Join(missing, " and "), hint)
}
