package review

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/series"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
)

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

// overlaps reports whether another payment pays for the time of the series as well, and returns its day. One with a
// day of the series, and with its amount or its first day, counts as a part of it, unless one of the own payments has that day.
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
	isPart := s.Has(day) && (other.Amount == s.amount || s.IsSame(its))
	return day, isOwnDay || !isPart
}
