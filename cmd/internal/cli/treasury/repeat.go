package treasury

import (
	"cmp"
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// checkRepeat checks a command line with --repeats.
func checkRepeat(c *cli.Context) error {
	if c.Args().Present() {
		return shell.Usage("pass --repeats or a FILE, not both: found %q", c.Args().First())
	}
	return refuseFlags(c, "--repeats makes one payment to the same payee", "to", "times")
}

// repeatOf returns the proposal that pays a returned disbursement again, to the account that its payee has now.
// The review checks that no other one does so.
func repeatOf(c *cli.Context) (b fsm.DisbursementBody, err error) {
	id, err := shell.WholeID(c, api.KindDisbursement, c.String("repeats"))
	if err != nil {
		return b, err
	}
	err = shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		d, err := client.Read(ctx, node, api.GetDisbursement.Of(id), nil)
		if err != nil {
			return err
		}
		if b.Amount, err = amountToRepeat(c, d.Disbursement); err != nil {
			return err
		}
		b.Title, b.Memo = cmp.Or(c.String("title"), d.Title), cmp.Or(c.String("memo"), d.Memo)
		b.Summary, b.ExpectedReceipts = claim.RepeatSummary(id), repeatedInvoices(c, d.Disbursement, b.Amount)
		b.Destination, b.Payee, err = findRecipient(ctx, node, d.Destination)
		return err
	})(c)
	return b, err
}

// amountToRepeat needs --amount after a partial return, whose rest may be a fee of the bank or may be with the payee.
func amountToRepeat(c *cli.Context, d api.Disbursement) (fsm.Amount, error) {
	status := "tallyvault treasury status " + phrase.Quote(d.ID)
	switch back := d.Returned(); {
	case back == nil:
		return fsm.Amount{}, shell.WithAdvice(fmt.Errorf("--repeats: the node has no record that a paid transfer of %.12s came back", d.ID),
			"Record the bank's statement first. A failed transfer needs no new vote. See its state: %s", status)
	case c.IsSet("amount"):
		return shell.TypedAmount(c, "amount")
	case back.Amount != d.Amount:
		return fsm.Amount{}, shell.WithAdvice(fmt.Errorf("--repeats: %.12s came back with another amount than was paid", d.ID),
			"Add --amount with the money that the payee still lacks. See both amounts: %s", status)
	}
	return decimal.Amount(d.Amount)
}

// returnLine describes the return of a disbursement's transfer, with the next step.
func returnLine(d api.Disbursement, money phrase.Money) string {
	line := "The transfer " + d.Returned().Clause(money.Amount, words.Time) + "."
	if d.Returned().PaidAgainBy == "" {
		line += " Check the payee's account and later payments. To pay it again: tallyvault treasury submit --repeats " + phrase.Quote(d.ID) + " --open"
	}
	return line
}
