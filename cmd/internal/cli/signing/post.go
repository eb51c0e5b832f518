package signing

import (
	"context"
	"iter"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func commandPostCommand() *cli.Command {
	return &cli.Command{
		Name:      "post",
		Usage:     "post a command file for the other admins to approve",
		ArgsUsage: "FILE|-",
		Description: `For a command in a file that several admins must sign. Your key signs it, unless it has done so
before. The nodes keep the command until enough admins have approved it, and then it takes effect
immediately. The subcommands that write such a file can post it directly with --post.

   tallyvault command post payout.json --key ann.key --genesis genesis.json`,
		Flags:  append([]cli.Flag{KeysFlag("an admin who signs now"), shell.YesFlag(), shell.JSONFlag(), WaitFinalFlag(), UsedReferencesFlag()}, shell.ClusterFlags()...),
		Before: shell.Needs("key", "genesis"),
		Action: commandPost,
	}
}

func commandPost(c *cli.Context) error {
	j, err := jobOfFile(c)
	if err != nil {
		return err
	}
	if parsed, err := command.Parse(j.list[0]); err == nil && parsed.ThresholdHeader() == nil {
		return shell.Usage("%s takes one signature, so nobody else has to approve it: tallyvault sign %s --submit", parsed.Name(), phrase.Quote(c.Args().First()))
	}
	signed, err := hasSigned(c, j.list[0])
	if err != nil {
		return err
	}
	j.mode.Post = true
	if !signed {
		return j.finish(j.run())
	}
	j.warnIfRecorded()
	return j.finish(j.sendSigned())
}

// hasSigned reports whether all keys named by --key have signed a command.
func hasSigned(c *cli.Context, e envelope.Envelope) (bool, error) {
	for _, path := range c.StringSlice("key") {
		key, err := shell.ReadKey(c, path)
		if err != nil {
			return false, err
		}
		if !keysign.HasSigned(key, e) {
			return false, nil
		}
	}
	return true, nil
}

// Posted is [review.Posted] for a verb that can go on without the commands. It says so if they are unknown.
func Posted(ctx context.Context, c *cli.Context, node *client.Client, kinds ...fsm.Type) iter.Seq2[client.Pending, *fsm.Command] {
	posted, err := review.Posted(ctx, node, kinds...)
	if err != nil {
		shell.PrintMessage(c, "%s\n", review.PostedUnknown(err))
	}
	return posted
}

// ReportFailed names the nodes that took no part. Each node has an inbox of its own.
func ReportFailed(c *cli.Context, failed client.NodeErrors) {
	for _, f := range failed {
		shell.PrintMessage(c, "%s took no part: %s\n", f.URL, words.Reason(f.Err))
	}
}

func moreAdmins(n int) string { return phrase.Count(uint64(n), "more admin") }

// Lookup returns the lookup of posted commands for a run.
func Lookup(c *cli.Context, node *client.Client) review.Lookup {
	g, _ := shell.OptionalGenesis(c) // the connection has reported a failure
	return review.Lookup{Node: node, Genesis: g}
}

// printDeadline prints the deadline of commands that were just posted, unless it is the expiry in their description.
func (j *job) printDeadline(nodes *client.Client, posted batch) {
	if len(posted) == 0 {
		return
	}
	ctx, cancel := Checking(j.c)
	defer cancel()
	list := words.Each(posted, func(e envelope.Envelope) client.Pending { return client.Pending{Command: e} })
	if deadline := Lookup(j.c, nodes).Deadline(ctx, list...); deadline.Cause != "" || deadline.Unknown {
		shell.PrintMessage(j.c, "%s\n", deadline)
	}
}

// postTogether posts the first commands of the job in few requests, and submits those that have all signatures. It
// stops where the nodes differ or refuse, and leaves the rest to be sent one by one. That includes commands with a turn.
func (j *job) postTogether(nodes *client.Client) (results Results, err error) {
	if !j.mode.Post || turnOf(j.list[0]) > 0 {
		return nil, nil
	}
	for len(j.list)-len(results) > 1 {
		part, err := j.postPart(nodes, j.list[len(results):])
		results = append(results, part...)
		if err != nil || len(part) <= 1 {
			return results, err
		}
	}
	return results, nil
}

// postPart is postTogether for one request. After a failure it still prints the end of each command that was sent.
func (j *job) postPart(nodes *client.Client, list batch) (results Results, failure error) {
	ctx, cancel := shell.TimeLimit(j.c.Context, j.c)
	defer cancel()
	posted, err := nodes.PostSeveral(ctx, list)
	if err != nil {
		shell.PrintMessage(j.c, "The commands after it may be posted too: tallyvault command pending\n")
		return nil, j.unresolved(list[0], postAgain, err)
	}
	var complete []envelope.Envelope
	for _, p := range posted {
		if p.Missing == 0 {
			complete = append(complete, p.Command)
		}
	}
	submitted := nodes.SubmitBatch(ctx, complete)
	for i, p := range posted {
		var r Result
		if p.Missing > 0 {
			r, err = j.concludePosted(list[i], p)
		} else {
			r, err = j.conclude(ctx, nodes, p.Command, submitted[0].Outcome, submitted[0].Err)
			submitted = submitted[1:]
		}
		switch {
		case err == nil:
			results = append(results, r)
		case failure == nil:
			failure = err
		default:
			shell.PrintMessage(j.c, "The end of %s is not known either: tallyvault explain %s\n", CommandName(p.Command), phrase.Quote(review.ShortID(p.Command)))
		}
	}
	return results, failure
}
