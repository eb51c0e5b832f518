package signing

import (
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// ThresholdFlags are the flags of every shortcut for a threshold command, which several
// admins sign.
func ThresholdFlags(own ...cli.Flag) []cli.Flag {
	own = append(own,
		ValidForFlag(), KeysFlag("an admin who signs now"), shell.YesFlag(), shell.OutFlag("the command"),
		postFlag(), submitFlag(), shell.JSONFlag(), WaitFinalFlag(),
	)
	return append(append(own, previewFlags()...), shell.ClusterFlags()...)
}

// ThresholdHelp is the end of the help of such a shortcut.
const ThresholdHelp = `

Several admins must sign. With --post the nodes keep the command, and the others approve it:

   tallyvault command approve ID --key ben.key --genesis genesis.json

If all keys are at hand, give --key for each, and --submit. Without --key and --post the command
is only written, to be signed offline with "tallyvault sign".

--check only explains the command; --dry-run also prints it unsigned.`

// previewFlags make a shortcut neither sign nor send.
func previewFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "check", Usage: "only explain what would be signed"},
		&cli.BoolFlag{Name: "dry-run", Usage: "explain and print the unsigned command, for tallyvault sign"},
	}
}

// preview explains a command and, without --check, writes it unsigned.
func preview(c *cli.Context, e envelope.Envelope, g *genesis.Signed) error {
	if err := (batch{e}).preview(c, g); err != nil || c.Bool("check") {
		return err
	}
	return writeUnsent(c, e)
}

// RunThreshold builds a threshold command. It signs and sends it if the flags say so.
func RunThreshold(c *cli.Context, name string, build func(h fsm.ThresholdHeader) (any, error)) error {
	e, g, err := BuildThreshold(c, name, build)
	if err != nil {
		return err
	}
	record, err := findRecord(c, e, g)
	if err != nil {
		return err
	}
	if record != "" {
		return ReportRecorded(c, e, g, record)
	}
	if c.Bool("check") || c.Bool("dry-run") || !c.IsSet("key") {
		return preview(c, e, g)
	}
	if e, err = ReviewAndSign(c, e, g); err != nil {
		return err
	}
	return writeOrSend(c, e)
}

// BuildThreshold builds an unsigned threshold command.
func BuildThreshold(c *cli.Context, name string, build func(h fsm.ThresholdHeader) (any, error)) (e envelope.Envelope, g *genesis.Signed, err error) {
	b, g, err := buildBatch(c, name, 1, func(_ int, h fsm.ThresholdHeader) (any, error) { return build(h) })
	if err != nil {
		return e, nil, err
	}
	return b[0], g, nil
}

// CheckSending checks the flags that send a command after signing. It runs before every command with --post.
func CheckSending(c *cli.Context) error {
	switch {
	case c.Bool("submit") && c.Bool("post"):
		return shell.Usage("give --post or --submit, not both: --post also sends the command when enough admins have signed")
	case c.Bool("submit") && !c.IsSet("key"):
		return shell.Usage("--submit needs --key for every admin who signs: an unsigned command cannot be sent")
	case c.Bool("post") && !c.IsSet("key"):
		return shell.Usage(`--post needs --key, or a key saved with "tallyvault use": only a signed command can be posted`)
	}
	return nil
}
