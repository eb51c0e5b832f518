package treasury

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func treasuryVoteCommand() *cli.Command {
	return &cli.Command{
		Name: "vote", Usage: "vote on a disbursement (a vote cannot be changed)", ArgsUsage: "ID...",
		Description: `Shows the disbursement and asks you. The vote contains a hash of what you see, so it does
not count for another text or amount. Several IDs, or recurring payments with --series, take one question.

   tallyvault treasury vote ID --verdict approve --key ben.key --genesis genesis.json
   tallyvault treasury vote ID --series --verdict approve --key ben.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "verdict", Usage: "your vote: `approve|reject`"}, seriesFlag(),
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
			steps[i], err = showVote(ctx, c, node, ids[i])
		}
		return err
	})(c); err != nil {
		return err
	}
	return runSteps(c, "vote", steps)
}

// showVote prints a disbursement, and returns the vote on exactly that content.
func showVote(ctx context.Context, c *cli.Context, node *client.Client, name string) (step, error) {
	id, err := envelope.ParseIdentity(name)
	if err != nil {
		return nil, err
	}
	d, err := client.Read(ctx, node, api.GetDisbursement.Of(name), nil)
	if err != nil {
		return nil, err
	}
	b, content, err := checkedBody(d.Disbursement)
	if err != nil {
		return nil, err
	}
	g, err := shell.ReadGenesis(c)
	now, err2 := node.Status(ctx)
	if err := cmp.Or(err, err2); err != nil {
		return nil, err
	}
	if shell.InPage(c) { // no date from a node's clock stands among the signed words
		now = api.Status{}
	}
	shell.Describe(c, shell.Describer(c, g).Disbursement(b, now)+"\n")
	printSameInvoice(c, d.SameInvoice)
	return func(h fsm.Header) any {
		return fsm.Vote{Header: h, Disbursement: id, Content: content, Verdict: c.String("verdict")}
	}, nil
}

// nameInPage adds the title and amount of each payment to the confirmation page. The command has only their ids.
func nameInPage(c *cli.Context, ids ...string) error {
	if !shell.InPage(c) {
		return nil
	}
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		money, err := shell.ClusterMoney(ctx, c, node)
		for _, id := range ids {
			d, failed := client.Read(ctx, node, api.GetDisbursement.Of(id), nil)
			if err = cmp.Or(err, failed); err == nil {
				shell.PrintMessage(c, "This is the payment %+q: %s to %s.\n", d.Title, money.Amount(d.Amount), d.Destination)
			}
		}
		return err
	})(c)
}

// checkedBody returns the proposal that a node shows and its hash. It fails if the node
// reports another hash.
func checkedBody(d api.Disbursement) (b fsm.DisbursementBody, content [32]byte, err error) {
	if b.Amount, err = strict.ParseAmount(d.Amount); err != nil {
		return b, content, err
	}
	b.Title, b.Summary, b.Destination, b.Payee, b.Memo, b.ScheduledEpoch = d.Title, d.Summary, d.Destination, d.Payee, d.Memo, uint64(d.ScheduledEpoch)
	for _, dep := range d.Deps {
		var id [32]byte
		if n, err := hex.Decode(id[:], []byte(dep)); err != nil || n != len(id) {
			return b, content, fmt.Errorf("the node names the dependency %q, which is not an id", dep)
		}
		b.Deps = append(b.Deps, id)
	}
	for _, e := range d.ExpectedReceipts {
		amount, err := strict.ParseAmount(e.Amount)
		if err != nil {
			return b, content, err
		}
		b.ExpectedReceipts = append(b.ExpectedReceipts, fsm.ExpectedReceipt{Account: e.Account, Amount: amount})
	}
	for _, f := range d.Asked.Quorum {
		b.Quorum = append(b.Quorum, genesis.Quorum(f))
	}
	b.VoteWindowEpochs, b.TimelockEpochs, b.RollbackWindowEpochs = uint64(d.Asked.VoteWindowEpochs), uint64(d.Asked.TimelockEpochs), uint64(d.Asked.RollbackWindowEpochs)
	content, refusal := b.Content()
	if refusal != nil {
		return b, content, refusal
	}
	if hex.EncodeToString(content[:]) != d.Content {
		return b, content, fmt.Errorf("the node reports the content hash %s, but the content shown has %x: do not vote, and use another node (--api)", d.Content, content)
	}
	return b, content, nil
}
