package signing

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A description is what every signer reads.
type description struct {
	list    batch
	steps   []screen.Review // the short review, or none for a pipe
	signed  string          // the full text, decoded from the bytes
	inForce string          // for a pipe: the values that they replace, according to a node
	signers string          // the keys that sign now
}

// add adds the commands of one kind.
func (d *description) add(kind batch, report review.Report) error {
	report.Words.Terminal = false // the full text has the signed numbers of blocks
	said, err := kind.describe(report.Words)
	d.steps = append(d.steps, report.Screen...)
	d.signed += said
	d.inForce += report.InForce
	return err
}

func (d description) review() screen.Review {
	r := screen.Join(d.steps)
	r.Full = d.signed + d.signers
	r.Compare = words.ShortHash(d.list.hash())
	if len(d.list) == 1 {
		id := d.list[0].Identity()
		r.Compare = words.ShortHash(id[:])
	}
	return r
}

func (d description) print(c *cli.Context) {
	if len(d.steps) > 0 {
		r := d.review()
		for i, w := range r.Warnings {
			r.Warnings[i].Text = shell.WithOwnFlags(c, w.Text)
		}
		shell.ShowReview(c, r)
		return
	}
	shell.PrintVerbatim(c, d.signed)
	shell.PrintMessage(c, "%s", d.inForce)
	shell.PrintVerbatim(c, d.signers)
}

// brief describes commands with the objects that they refer to, and makes no checks.
func (b batch) brief(ctx context.Context, node *client.Client, describer words.Describer) (screen.Review, error) {
	d := description{list: b}
	for _, kind := range words.GroupBy(b, CommandName) {
		steps, err := review.Brief(ctx, review.Request{Commands: kind, Words: describer, Node: node})
		if err != nil {
			return screen.Review{}, err
		}
		if err := d.add(kind, review.Report{Screen: steps, Words: describer}); err != nil {
			return screen.Review{}, err
		}
	}
	return d.review(), nil
}

// briefOf is [batch.brief] for a question that leads to no signature of the commands.
func briefOf(c *cli.Context, list batch) (r screen.Review, err error) {
	err = shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		describer, err := shell.DescriberFrom(ctx, c, node)
		if err == nil {
			r, err = list.brief(ctx, node, describer)
		}
		return err
	})(c)
	return r, err
}

// listedLines bounds the description of a batch in a list.
const listedLines = 12

// lines describes commands for a list that people read.
func (b batch) lines(ctx context.Context, node *client.Client, describer words.Describer) []string {
	r, err := b.brief(ctx, node, describer)
	if err != nil {
		return []string{err.Error()}
	}
	return words.FirstOf(r.Lines(), listedLines)
}
