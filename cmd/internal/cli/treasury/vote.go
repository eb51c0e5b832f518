package treasury

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func treasuryVoteCommand() *cli.Command {
	return &cli.Command{
		Name: "vote", Usage: "vote on a disbursement (a vote cannot be changed)", ArgsUsage: "ID",
		Description: `Shows the disbursement and asks you. The vote contains a hash of what you see, so it does
not count for another text or amount.

   tallyvault treasury vote ID --verdict approve --key ben.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "verdict", Usage: "your vote: `approve|reject`"},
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
	id, err := shell.IDArgument(c, api.KindDisbursement)
	if err != nil {
		return err
	}
	return signing.Single{Name: "vote", Build: func(ctx context.Context, node *client.Client, h fsm.Header) (any, error) {
		d, err := client.Read(ctx, node, api.GetDisbursement.Of(shell.ArgumentID(c)), nil)
		if err != nil {
			return nil, err
		}
		b, content, err := checkedBody(d.Disbursement)
		if err != nil {
			return nil, err
		}
		g, err := shell.ReadGenesis(c)
		if err != nil {
			return nil, err
		}
		shell.PrintMessage(c, "%s\n", shell.Describer(c, g).Disbursement(b))
		printSameInvoice(c, d.SameInvoice)
		return fsm.Vote{Header: h, Disbursement: id, Content: content, Verdict: c.String("verdict")}, nil
	}}.Run(c)
}
