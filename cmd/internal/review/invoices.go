package review

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/review/series"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// sameInvoices names the other payments of each invoice, apart from recalled ones, and one that came back and that the payment repeats.
func (r *reviewer) sameInvoices(ctx context.Context) error {
	payments, err := narrow.Each(ctx, r.list, func(ctx context.Context, c *fsm.Command) (api.OneDisbursement, error) {
		d, err := r.advancedBy(ctx, c)
		switch b := c.Body().(type) {
		case *fsm.Propose:
			d.SameInvoice, err = paymentsOfInvoice(ctx, r.Node, b.DisbursementBody)
		case *fsm.Amend:
			d.SameInvoice, err = paymentsOfInvoice(ctx, r.Node, b.DisbursementBody)
		}
		return d, err
	})
	for _, d := range payments {
		d.SameInvoice = slices.DeleteFunc(slices.Clone(d.SameInvoice), func(other api.Disbursement) bool {
			return other.ID == d.ID || other.ID == claim.Repeated(d.Summary) || !series.Stands(other)
		})
		for _, line := range SameInvoices(d, r.money()) {
			r.add(Caution, "%s", quoted.Readable(line))
		}
	}
	return err
}

// CheckInvoices holds a proposal back if another payment has one of its invoice numbers, and its summary does not name
// that payment. It is no step of [Check], since proposals in files could always have such numbers.
func CheckInvoices(ctx context.Context, node *client.Client, money phrase.Money, b fsm.DisbursementBody) error {
	same, err := paymentsOfInvoice(ctx, node, b)
	if err != nil {
		return fmt.Errorf("comparing the invoice with earlier payments: %w", err)
	}
	repeated, held := claim.Repeated(b.Summary), &Doomed{Name: "the proposal"}
	for _, other := range same {
		isNamed := invoice.IsBesides(b.Summary, other.ID) || other.ID == repeated
		cameBack := other.Returned() != nil
		if other.SameNumber == "" || !series.Stands(other) || isNamed || (cameBack && repeated != "") {
			continue
		}
		next := "If both are owed, as with an instalment or last year's number, add --besides"
		if cameBack {
			next = "To pay it again, replace --to by --repeats"
		} else if other.Transfer != nil && other.Transfer.State == treasury.Failed.String() {
			next = "Use treasury payouts --retry, or recall it if its account is wrong. " + next
		}
		text := fmt.Sprintf("the invoice %s is in the disbursement %.12s, %s, of %s. That %s. %s %.12s",
			quoted.Text(other.SameNumber), other.ID, quoted.Text(other.Title), money.Amount(other.Amount), howFar(other), next, other.ID)
		held.Reasons = append(held.Reasons, Finding{Level: Hold, Text: text})
	}
	if len(held.Reasons) > 0 {
		return held
	}
	return nil
}

// paymentsOfInvoice returns the payments, under way or made, that may be for the invoice of a proposal.
func paymentsOfInvoice(ctx context.Context, node *client.Client, b fsm.DisbursementBody) (same []api.Disbursement, err error) {
	body, refusal := b.Body()
	if refusal != nil {
		return nil, nil //nolint:nilerr // The cluster refuses it.
	}
	statuses := words.Each(body.InvoiceFilter().Statuses, treasury.Status.String)
	list, err := narrow.DisbursementsWithText(ctx, node, url.Values{"destination": {b.Destination}, "status": {strings.Join(statuses, ",")}})
	if err != nil {
		return nil, err
	}
	own := invoice.Of(body)
	for _, d := range list {
		other := treasury.Body{Title: d.Title, Memo: d.Memo}
		if other.Amount, err = strict.ParseAmount(d.Amount); err != nil {
			return nil, err
		}
		other.Expected = words.Each(d.ExpectedReceipts, func(e api.ExpectedReceipt) treasury.ExpectedReceipt {
			return treasury.ExpectedReceipt{Account: e.Account}
		})
		if number, matches := own.Match(invoice.Of(other)); matches {
			d.SameNumber = number
			same = append(same, d)
		}
	}
	return same, nil
}

// SameInvoices describes the other payments of a payment's invoice. Of those that share only the text it names the
// newest, since monthly payments can have one memo for years.
func SameInvoices(d api.OneDisbursement, money phrase.Money) (lines []string) {
	sharedWith := func(other api.Disbursement) string { return invoice.Shared(other.SameNumber, other.Amount == d.Amount) }
	for _, group := range words.GroupBy(d.SameInvoice, sharedWith) {
		for _, other := range group {
			line := fmt.Sprintf("Is this invoice paid twice? Disbursement %s, %+q, has %s. It %s.", other.ID, other.Title, sharedWith(other), howFar(other))
			if other.Returned() != nil {
				line = fmt.Sprintf("Disbursement %s, %+q, is for the same invoice, and its transfer came back. A proposal with --repeats refers to it.", other.ID, other.Title)
			}
			line += " Its amount is " + money.Amount(other.Amount) + "."
			if other.SameNumber == "" && len(group) > 1 {
				lines = append(lines, line+" The text is also in "+phrase.Count(uint64(len(group)-1), "earlier payment")+".")
				break
			}
			lines = append(lines, line)
		}
	}
	return lines
}

// howFar describes how far a payment has come, and since when.
func howFar(d api.Disbursement) string {
	if d.Transfer != nil {
		return payouts.TransferClause(*d.Transfer)
	}
	for _, step := range []struct {
		at   *api.Moment
		text string
	}{
		{d.Ended, "was made on %s"},
		{d.Executed, "was executed on %s"},
		{d.Queued, "was approved on %s"},
		{d.Opened, "is in its vote since %s"},
		{d.Proposed, "is a draft since %s"},
	} {
		if step.at != nil {
			return fmt.Sprintf(step.text, words.Time(step.at.At))
		}
	}
	return "is " + d.Status
}
