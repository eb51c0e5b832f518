package treasury

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review/series"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// checkRepeat checks a command line with --repeats.
func checkRepeat(c *cli.Context) error {
	if c.Args().Present() {
		return shell.Usage("pass --repeats or a FILE, not both: found %q", c.Args().First())
	}
	return refuseFlags(c, "--repeats makes one payment to the same payee", "to", "times")
}

// repeatOf returns the proposal that pays a returned or recalled disbursement again, to the account that its payee has now.
// For a returned one, the review checks that no other proposal does so.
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
		if err != nil || !hasTransfer(d.Disbursement, treasury.Recalled) {
			return err
		}
		list, err := narrow.DisbursementsWithText(ctx, node, url.Values{"destination": {d.Destination}})
		if err != nil {
			return err
		}
		b.Summary, err = replacingSummary(d.Disbursement, list)
		return err
	})(c)
	return b, err
}

func hasTransfer(d api.Disbursement, state treasury.WithdrawalState) bool {
	return d.Transfer != nil && d.Transfer.State == state.String()
}

// replacingSummary returns the summary of the successor of a recalled payment, unless a list has one already. Nothing
// was paid, so that is an ordinary proposal. It keeps the references of the recalled one to other payments.
func replacingSummary(recalled api.Disbursement, list []api.Disbursement) (string, error) {
	summary := recalled.Summary
	if claim.Replaced(summary) == "" { // otherwise it is a successor itself, and all of those name the first payment
		summary = strings.TrimSpace(summary + " " + claim.ReplacesSentence(recalled.ID))
	}
	for _, d := range list {
		if series.Stands(d) && claim.Replaced(d.Summary) == claim.Replaced(summary) {
			return "", shell.WithAdvice(fmt.Errorf("--repeats: the disbursement %.12s pays %.12s again already", d.ID, recalled.ID),
				"See its state: tallyvault treasury status %s", phrase.Quote(d.ID))
		}
	}
	return summary, nil
}

// amountToRepeat needs --amount after a partial return, whose rest may be a fee of the bank or may be with the payee.
func amountToRepeat(c *cli.Context, d api.Disbursement) (fsm.Amount, error) {
	status := "tallyvault treasury status " + phrase.Quote(d.ID)
	switch back := d.Returned(); {
	case hasTransfer(d, treasury.Failed):
		return fsm.Amount{}, shell.WithAdvice(fmt.Errorf("--repeats: the transfer of %.12s has failed, and the payment is still open", d.ID),
			"To the same account, it needs no new vote: tallyvault treasury payouts --retry --post. "+
				"For another account, take it back first: tallyvault treasury recall %s --post", phrase.Quote(d.ID))
	case back == nil && !hasTransfer(d, treasury.Recalled):
		return fsm.Amount{}, shell.WithAdvice(fmt.Errorf("--repeats: the node has no record that a paid transfer of %.12s came back", d.ID),
			"If it has, record the bank's statement first. See its state: %s", status)
	case c.IsSet("amount"):
		return shell.TypedAmount(c, "amount")
	case back != nil && back.Amount != d.Amount:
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
