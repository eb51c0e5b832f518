package treasury

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// sameInvoice returns one line for each payment of the same invoice as a disbursement.
func sameInvoice(payments []api.Disbursement) (lines []string) {
	for _, d := range payments {
		if d.Returned() != nil {
			lines = append(lines, fmt.Sprintf("Disbursement %s, %+q, is for the same invoice, and its transfer came back. A proposal with --repeats refers to it.", d.ID, d.Title))
			continue
		}
		lines = append(lines, fmt.Sprintf("Is this invoice paid twice? Disbursement %s, %+q, has the same recipient, amount and text. It %s.", d.ID, d.Title, howFar(d)))
	}
	return lines
}

// printSameInvoice prints the other payments of an invoice before somebody signs.
func printSameInvoice(c *cli.Context, payments []api.Disbursement) {
	for i, line := range sameInvoice(payments) {
		shell.PrintCaution(c, "%s Its amount is %s.\n\n", quoted.Readable(line), shell.KnownMoney(c).Amount(payments[i].Amount))
	}
}

// warnOfSameInvoice looks for payments of the invoice of a proposal, which no node has yet, and prints
// them. id is the draft that it replaces, or "".
func warnOfSameInvoice(ctx context.Context, c *cli.Context, node *client.Client, b fsm.DisbursementBody, id string) error {
	body, refusal := b.Body()
	if refusal != nil {
		return nil //nolint:nilerr // The cluster refuses it.
	}
	invoice, like := body.Invoice(), body.InvoiceFilter()
	statuses := make([]string, len(like.Statuses))
	for i, s := range like.Statuses {
		statuses[i] = s.String()
	}
	page, err := client.Read(ctx, node, api.GetDisbursements, url.Values{
		"destination": {string(like.Destination)}, "min_amount": {like.MinAmount.String()}, "max_amount": {like.MaxAmount.String()},
		"invoice": {hex.EncodeToString(invoice[:])}, "status": {strings.Join(statuses, ",")}, "limit": {"200"},
	})
	if err != nil {
		return fmt.Errorf("looking for payments of the same invoice: %w", err)
	}
	printSameInvoice(c, slices.DeleteFunc(page.Disbursements, func(d api.Disbursement) bool { return d.ID == id || d.ID == claim.Repeated(b.Summary) }))
	return nil
}

// howFar describes how far a payment has come, and since when.
func howFar(d api.Disbursement) string {
	if d.Transfer != nil {
		return transferClause(*d.Transfer)
	}
	for _, step := range []struct {
		at   *api.Moment
		text string
	}{
		{d.Ended, "was made on %s"}, {d.Executed, "was executed on %s"}, {d.Queued, "was approved on %s"}, {d.Opened, "is in its vote since %s"}, {d.Proposed, "is a draft since %s"},
	} {
		if step.at != nil {
			return fmt.Sprintf(step.text, words.Time(step.at.At))
		}
	}
	return "is " + d.Status
}
