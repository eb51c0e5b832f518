package signing

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// A Mode has the flags that say what a run does with its commands. No other package reads them.
type Mode struct {
	Check, DryRun bool // nobody signs
	Post, Submit  bool

	alwaysSends bool // the verb has no flag --post
}

// ModeOf reads the flags of a run.
func ModeOf(c *cli.Context) Mode {
	return Mode{
		Check: c.Bool("check"), DryRun: c.Bool("dry-run"), Post: c.Bool("post"), Submit: c.Bool("submit"),
		alwaysSends: !shell.HasFlag(c.Command, "post"),
	}
}

// Previews reports whether the commands are only explained.
func (m Mode) Previews() bool { return m.Check || m.DryRun }

// Addressed reports whether the commands are meant for the nodes, even if this run only previews them.
func (m Mode) Addressed() bool { return m.Post || m.Submit }

// Sends reports whether the commands go to the nodes, and not only to a file or the screen.
func (m Mode) Sends() bool { return !m.Previews() && (m.Addressed() || m.alwaysSends) }

// ToFile reports whether the commands are only written.
func (m Mode) ToFile() bool { return !m.Sends() && !m.Check }

// MayRepeat reports whether the run succeeds if the cluster has its command already, in the same form.
// --submit gets the cluster's refusal instead.
func (m Mode) MayRepeat() bool { return m.Check || m.Sends() && !m.Submit }

// Checking returns the context for reads that precede a signature. They share their answers with the review. A signer
// who sends nothing may be offline, so her client must not retry.
func Checking(c *cli.Context) (context.Context, context.CancelFunc) {
	if ModeOf(c).Sends() {
		return shell.TimeLimit(shell.ShareReads(c.Context, c), c)
	}
	ctx, cancel := shell.OfflineLimit(c)
	return shell.ShareReads(ctx, c), cancel
}

// CheckSending checks the flags that send a command after signing. It runs before every command.
func CheckSending(c *cli.Context) error {
	switch m := ModeOf(c); {
	case m.alwaysSends:
		return nil
	case m.Submit && m.Post:
		return shell.Usage("pass --post or --submit, not both: --post also sends the command when enough admins have signed")
	case m.Submit && !c.IsSet("key"):
		return shell.Usage("--submit needs --key for every admin who signs: an unsigned command cannot be sent")
	case m.Post && !c.IsSet("key"):
		return shell.Usage(`--post needs --key, or a key saved with "tallyvault use": only a signed command can be posted`)
	}
	return nil
}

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

Several admins must sign. Pass --post for the others to approve, or --submit with a --key for
each admin. Otherwise the command is only written, for "tallyvault sign".`

// SingleFlags are the flags of every shortcut for a command with one signature.
func SingleFlags() []cli.Flag {
	own := []cli.Flag{
		&cli.StringFlag{Name: "lane", Value: ownLane, Usage: "nonce `LANE`; each lane has its own sequence"},
		shell.KeyFlag("the signer"), shell.YesFlag(), ValidForFlag(), shell.OutFlag("the command"),
		shell.JSONFlag(), WaitFinalFlag(),
	}
	return append(append(own, previewFlags()...), shell.ClusterFlags()...)
}

// previewFlags make a shortcut neither sign nor send.
func previewFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "check", Usage: "show what would be signed, and send nothing"},
		&cli.BoolFlag{Name: "dry-run", Usage: "like --check, and print the unsigned command for \"tallyvault sign\""},
	}
}

func postFlag() cli.Flag {
	return &cli.BoolFlag{Name: "post", Usage: "sign, and post the command for the other admins to approve"}
}

func submitFlag() cli.Flag {
	return &cli.BoolFlag{Name: "submit", Usage: "send the command after signing"}
}

func WaitFinalFlag() cli.Flag {
	return &cli.BoolFlag{Name: "wait-final", Usage: "wait until a cosigned checkpoint covers the outcome"}
}

func KeysFlag(whose string) cli.Flag {
	return &cli.StringSliceFlag{Name: "key", Usage: "private key `FILE` of " + whose + ", or a .pub file for ssh-agent; repeatable"}
}
