package signing

import (
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func CommandCommand() *cli.Command {
	return &cli.Command{
		Name:  "command",
		Usage: "approve other admins' commands, or draft any command",
		Description: `Some commands require the signatures of several admins. The first admin posts the command to the
nodes with --post, and the others approve it:

   tallyvault deposit --account treasury --amount 50.00 --reference "bank 18" --key ann.key --post
   tallyvault command pending --key ben.key
   tallyvault command approve 9f3a61c2be04 --key ben.key

A command is a signed JSON document that changes the state of the cluster. Most have a shortcut,
such as "tallyvault meter register". You can also draft any command manually:

   tallyvault command template cancel_withdrawal --genesis genesis.json --out draft.json
   (edit draft.json)
   tallyvault sign draft.json --key pv-1.key --genesis genesis.json --out signed.json
   tallyvault submit signed.json --genesis genesis.json`,
		Subcommands: []*cli.Command{
			commandPendingCommand(), commandShowCommand(), commandApproveCommand(), commandDeclineCommand(), commandVetoCommand(), commandPostCommand(),
			commandListCommand(), commandTemplateCommand(),
		},
	}
}

func commandListCommand() *cli.Command {
	return &cli.Command{
		Name:        "list",
		Usage:       "list the command types",
		Description: "Prints one name per line, for \"command template\".\n\n   tallyvault command list",
		Flags:       []cli.Flag{shell.TypedJSONFlag()},
		Action: func(c *cli.Context) error {
			names := fsm.CommandNames()
			return shell.Print(c, names, strings.Join(names, "\n")+"\n")
		},
	}
}

func commandTemplateCommand() *cli.Command {
	return &cli.Command{
		Name:      "template",
		Usage:     "print a draft of a command to fill in",
		ArgsUsage: "NAME",
		Description: `The draft already contains the cluster, the era, the time and the expiry. Fill in the
rest. Write 64-bit numbers as strings, and times in Unix milliseconds.

   tallyvault command template deposit --genesis genesis.json > draft.json`,
		Flags: []cli.Flag{
			shell.GenesisFlag(""), ValidForFlag(), shell.OutFlag("the draft"), shell.PassphraseFlag(), shell.TypedJSONFlag(),
			&cli.StringFlag{Name: "lane", Value: "0", Usage: "nonce `LANE` for a command with one signature: 0 to 15, or m/METER"},
			&cli.Uint64Flag{Name: "nonce", Value: 1, Usage: "nonce of the command; must be above the last one of its lane"},
			&cli.StringFlag{Name: "signer", Usage: "key `FILE` of the only signer, private or public"},
		},
		Before: shell.Needs("genesis"),
		Action: commandTemplate,
	}
}

func ValidForFlag() cli.Flag {
	return &cli.DurationFlag{Name: "valid-for", Usage: "lifetime of the command (default: 1h with one signature, at most 1d; 7d with several, at most 30d)"}
}

// HeadersFor returns the cluster, era and time for a new command.
func HeadersFor(c *cli.Context) (command.Headers, error) {
	if err := shell.RequireFlags(c, "genesis"); err != nil {
		return command.Headers{}, err
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return command.Headers{}, err
	}
	p := command.HeadersFor(g, time.Now())
	p.Life = c.Duration("valid-for")
	return p, nil
}

func commandTemplate(c *cli.Context) error {
	p, err := HeadersFor(c)
	if err != nil {
		return err
	}
	var signer *envelope.KeyID
	if c.IsSet("signer") {
		k, err := shell.DescribeKey(c, c.String("signer"))
		if err != nil {
			return err
		}
		id, err := envelope.ParseKeyID(k.KeyID)
		if err != nil {
			return err
		}
		signer = &id
	}
	text, optional, err := command.Template(c.Args().First(), p, c.String("lane"), c.Uint64("nonce"), signer)
	if err != nil {
		return shell.Usage("%v", err)
	}
	if len(optional) > 0 {
		shell.PrintMessage(c, "Optional members of the payload: %s.\n", strings.Join(optional, ", "))
	}
	specs := fsm.CommandSpecs()
	i := slices.IndexFunc(specs, func(s fsm.CommandSpec) bool { return s.Name == c.Args().First() })
	for _, m := range specs[i].Shape.Members {
		if allowed, closed := m.Tag.Lookup("enum"); closed { // the member accepts only certain words
			shell.PrintMessage(c, "Words for %s: %s.\n", m.Name, strings.ReplaceAll(allowed, ",", ", "))
		}
	}
	if err := shell.WriteOutput(c, text); err != nil || !c.Bool("json") || !shell.WritesFile(c) {
		return err // without --out, the draft is the JSON result
	}
	return shell.PrintJSON(c, map[string]string{"command": c.Args().First(), "file": c.String("out")})
}
