package review

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/review/series"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// sameInvoices names the other payments of each invoice, apart from one that came back and that the payment repeats.
func (r *reviewer) sameInvoices(ctx context.Context) error {
	payments, err := narrow.Each(ctx, r.list, func(ctx context.Context, c *fsm.Command) (api.OneDisbursement, error) {
		d, err := r.advancedBy(ctx, c)
		switch b := c.Body().(type) {
		case *fsm.Propose:
			d.SameInvoice, err = r.paymentsOfInvoice(ctx, b.DisbursementBody)
		case *fsm.Amend:
			d.SameInvoice, err = r.paymentsOfInvoice(ctx, b.DisbursementBody)
		}
		return d, err
	})
	for _, d := range payments {
		for _, other := range d.SameInvoice {
			if other.ID != d.ID && other.ID != claim.Repeated(d.Summary) {
				r.add(Caution, "%s Its amount is %s.", quoted.Readable(SameInvoice(other)), r.money().Amount(other.Amount))
			}
		}
	}
	return err
}

// paymentsOfInvoice returns the payments with the recipient, the amount and the text of a proposal.
func (r *reviewer) paymentsOfInvoice(ctx context.Context, b fsm.DisbursementBody) ([]api.Disbursement, error) {
	body, refusal := b.Body()
	if refusal != nil {
		return nil, nil //nolint:nilerr // The cluster refuses it.
	}
	invoice, like := body.Invoice(), body.InvoiceFilter()
	page, err := client.Read(ctx, r.Node, api.GetDisbursements, url.Values{
		"destination": {string(like.Destination)}, "min_amount": {like.MinAmount.String()}, "max_amount": {like.MaxAmount.String()},
		"invoice": {hex.EncodeToString(invoice[:])}, "status": {strings.Join(words.Each(like.Statuses, treasury.Status.String), ",")}, "limit": {"200"},
	})
	return page.Disbursements, err
}

// SameInvoice describes another payment of the same invoice.
func SameInvoice(d api.Disbursement) string {
	if d.Returned() != nil {
		return fmt.Sprintf("Disbursement %s, %+q, is for the same invoice, and its transfer came back. A proposal with --repeats refers to it.", d.ID, d.Title)
	}
	return fmt.Sprintf("Is this invoice paid twice? Disbursement %s, %+q, has the same recipient, amount and text. It %s.", d.ID, d.Title, howFar(d))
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

// A recurring is the payments of one series that a run advances.
type recurring struct {
	series.Series
	destination, amount string
}

// overlappingSeries names the payments of other series with the same title that fall into the time of a series.
func (r *reviewer) overlappingSeries(ctx context.Context) error {
	payments, err := r.advanced(ctx)
	seriesOf := func(d api.OneDisbursement) recurring {
		s, _ := series.Of(d.Title)
		return recurring{s, d.Destination, d.Amount}
	}
	for _, own := range words.GroupBy(payments, seriesOf) {
		s := seriesOf(own[0])
		if !series.IsInterval(s.Every) {
			continue
		}
		others, err := narrow.Disbursements(ctx, r.Node, url.Values{"destination": {s.destination}})
		if err != nil {
			return err
		}
		for _, other := range slices.Backward(others) {
			if day, overlaps := s.overlaps(other, own); overlaps {
				amount := "the same"
				if other.Amount != s.amount {
					amount = "another amount"
				}
				r.add(Caution, "is this paid twice? %s (%s) pays %s on %s: %s.",
					quoted.Text(other.Title), other.Status, amount, day.Format(time.DateOnly), r.money().Amount(other.Amount))
			}
		}
	}
	return err
}

// overlaps reports whether another payment pays for the time of the series as well, and returns its day. One with the
// amount and a day of the series counts as a part of it, unless one of the own payments has that day.
func (s recurring) overlaps(other api.Disbursement, own []api.OneDisbursement) (day time.Time, overlaps bool) {
	its, place := series.Of(other.Title)
	day = its.Day(place)
	isWithin := !day.Before(s.First) && day.Before(s.Day(s.Times+1))
	if place == 0 || !s.IsCalled(its.Title) || !series.Stands(other) || !isWithin {
		return day, false
	}
	if slices.ContainsFunc(own, func(d api.OneDisbursement) bool { return d.ID == other.ID }) {
		return day, false
	}
	isOwnDay := slices.ContainsFunc(own, func(d api.OneDisbursement) bool {
		_, n := series.Of(d.Title)
		return s.Day(n).Equal(day)
	})
	return day, isOwnDay || other.Amount != s.amount || !s.Has(day)
}
