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
		return shell.Usage("give --post or --submit, not both: --post also sends the command when enough admins have signed")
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

Several admins must sign. With --post the nodes keep the command, and the others approve it:

   tallyvault command approve ID --key ben.key --genesis genesis.json

If all keys are at hand, give --key for each, and --submit. Without --key and --post the command
is only written, to be signed offline with "tallyvault sign".

--check only explains the command; --dry-run also prints it unsigned.`

// SingleFlags are the flags of every shortcut for a command with one signature.
func SingleFlags() []cli.Flag {
	own := []cli.Flag{
		&cli.StringFlag{Name: "lane", Value: ownLane, Usage: "sequence of nonces to use"},
		shell.KeyFlag("the signer"), shell.YesFlag(), ValidForFlag(), shell.OutFlag("the command"),
		shell.JSONFlag(), WaitFinalFlag(),
	}
	return append(append(own, previewFlags()...), shell.ClusterFlags()...)
}

// previewFlags make a shortcut neither sign nor send.
func previewFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "check", Usage: "only explain what would be signed"},
		&cli.BoolFlag{Name: "dry-run", Usage: "explain and print the unsigned command, for tallyvault sign"},
	}
}

func postFlag() cli.Flag {
	return &cli.BoolFlag{Name: "post", Usage: "after signing, give the command to the nodes, where the other admins approve it"}
}

func submitFlag() cli.Flag {
	return &cli.BoolFlag{Name: "submit", Usage: "send the command after signing"}
}

func WaitFinalFlag() cli.Flag {
	return &cli.BoolFlag{Name: "wait-final", Usage: "wait until the outcome is final: covered by a checkpoint that the committee has cosigned"}
}

func KeysFlag(whose string) cli.Flag {
	return &cli.StringSliceFlag{Name: "key", Usage: "private key `FILE` of " + whose + ", or a .pub file for ssh-agent; repeatable"}
}
