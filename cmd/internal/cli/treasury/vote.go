package treasury

import (
	"cmp"
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func treasuryVoteCommand() *cli.Command {
	return &cli.Command{
		Name: "vote", Usage: "vote on a disbursement (a vote cannot be changed)", ArgsUsage: "ID...",
		Description: `Shows the disbursement and asks for confirmation. The vote contains a hash of what you see, so
it does not count for another text or amount. You confirm several IDs, or recurring payments with
--series, together.

   tallyvault treasury vote ID --verdict approve --key ben.key --genesis genesis.json
   tallyvault treasury vote ID --series --verdict approve --key ben.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			shell.ChoiceFlag(cli.StringFlag{Name: "verdict", Usage: "your `VOTE`"}, fsm.VerdictApprove, fsm.VerdictReject), seriesFlag(),
		}, signing.SingleFlags()...),
		Before: shell.NeedsAnd(checkVerdict),
		Action: treasuryVote,
	}
}

func checkVerdict(c *cli.Context) error {
	if verdict := c.String("verdict"); verdict != fsm.VerdictApprove && verdict != fsm.VerdictReject {
		return shell.Usage("--verdict must be %s or %s, found %q", fsm.VerdictApprove, fsm.VerdictReject, verdict)
	}
	return nil
}

// treasuryVote shows the disbursement before it asks for confirmation. It computes the
// signed hash from the text shown, so a node cannot show one thing and have another signed.
func treasuryVote(c *cli.Context) error {
	if err := shell.RequireFlags(c, "key", "genesis"); err != nil {
		return err
	}
	ids, err := disbursementIDs(c, func(ctx context.Context, node *client.Client, d api.Disbursement) (bool, error) {
		if d.Status != treasury.Voting.String() {
			return false, nil
		}
		voter, err := shell.KeyOwner(ctx, c, node)
		one, err2 := client.Read(ctx, node, api.GetDisbursement.Of(d.ID), nil)
		return !slices.ContainsFunc(one.Ballots, func(b api.Ballot) bool { return b.Principal == voter.Principal }), cmp.Or(err, err2)
	})
	if err != nil {
		return err
	}
	steps := make([]step, len(ids))
	if err := shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) (err error) {
		for i := 0; i < len(ids) && err == nil; i++ {
			steps[i], err = voteOn(shell.ShareReads(ctx, c), c, node, ids[i])
		}
		return err
	})(c); err != nil {
		return err
	}
	return runSteps(c, "vote", steps)
}

// voteOn returns the vote on the content that a node shows. The review has that content; a pipe gets it here.
func voteOn(ctx context.Context, c *cli.Context, node *client.Client, name string) (step, error) {
	id, err := envelope.ParseIdentity(name)
	if err != nil {
		return nil, err
	}
	d, err := client.Read(ctx, node, api.GetDisbursement.Of(name), nil)
	if err != nil {
		return nil, err
	}
	b, content, err := brief.CheckedBody(d.Disbursement)
	if err != nil {
		return nil, err
	}
	vote := func(h fsm.Header) any {
		return fsm.Vote{Header: h, Disbursement: id, Content: content, Verdict: c.String("verdict")}
	}
	if shell.ShowsReviews(c) {
		return vote, nil
	}
	g, err := shell.ReadGenesis(c)
	now, err2 := node.Status(ctx)
	if err := cmp.Or(err, err2); err != nil {
		return nil, err
	}
	shell.PrintVerbatim(c, shell.Describer(c, g).Disbursement(b, now)+"\n")
	return vote, nil
}
