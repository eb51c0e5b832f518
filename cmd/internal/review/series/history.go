package series

import (
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// A History is the payments to a recipient, as a series with some amount sees them. Payments with its title, days and
// another amount are its own past, from before a change of the amount. They are a second series if both amounts stand
// on one day, if they are open and have not begun, or if the proposer says so.
type History struct {
	Payments []api.Disbursement // the newest first
	Amount   string
	Today    time.Time
	Besides  []api.Disbursement // a payment of each series that the proposer has called a second one
}

// IsOpen reports whether a payment can still be vetoed.
func IsOpen(d api.Disbursement) bool { return d.Ended == nil && d.Executed == nil }

func isVetoed(d api.Disbursement) bool { return d.Ending == treasury.EndVeto }

// Parts returns the payments of a list that belong to the series, with any amount and from any proposer.
func (s Series) Parts(list []api.Disbursement) []api.Disbursement {
	return slices.DeleteFunc(slices.Clone(list), func(d api.Disbursement) bool {
		other, _ := Of(d.Title)
		return !s.IsSame(other)
	})
}

// Continued returns the first day of the newest series that s continues. If isFixed, that must be the day of s.
//
// A series with the amount comes first. It counts while a payment stands or a vetoed day is still to come, since a
// repetition on the next day, or with more payments, must not begin another. One with another amount counts until the
// time that it pays for has ended.
func (h History) Continued(s Series, isFixed bool) (first time.Time, found bool) {
	for _, continues := range []func(d api.Disbursement, old Series, n int) bool{
		func(d api.Disbursement, _ Series, _ int) bool { return d.Amount == h.Amount && Stands(d) },
		func(d api.Disbursement, old Series, n int) bool {
			return d.Amount == h.Amount && isVetoed(d) && !old.Day(n).Before(h.Today)
		},
		func(d api.Disbursement, old Series, n int) bool {
			return (Stands(d) || isVetoed(d)) && old.Day(n+1).After(h.Today) && !h.isSecond(old, d.Amount)
		},
	} {
		for _, d := range h.Payments {
			old, n := Of(d.Title)
			if s.IsCalled(old.Title) && old.Every == s.Every && continues(d, old, n) && (!isFixed || old.First.Equal(s.First)) {
				return old.First, true
			}
		}
	}
	return first, false
}

// isSecond reports whether the payments of a series with another amount are owed besides those with the own one.
func (h History) isSecond(s Series, amount string) bool {
	parts, own := s.Parts(withAmount(h.Payments, amount)), s.ByDay(withAmount(h.Payments, h.Amount), Stands)
	hasBegun, isOpen := s.First.Before(h.Today), slices.ContainsFunc(parts, IsOpen)
	for day, d := range s.ByDay(parts, Stands) {
		if _, isTaken := own[day]; isTaken {
			return true
		}
		hasBegun = hasBegun || !IsOpen(d)
	}
	return (isOpen && !hasBegun) || len(s.Parts(withAmount(h.Besides, amount))) > 0
}

func withAmount(list []api.Disbursement, amount string) []api.Disbursement {
	return slices.DeleteFunc(slices.Clone(list), func(d api.Disbursement) bool { return d.Amount != amount })
}

// Days returns the payments that stand and those that were vetoed, by their days. A change of the amount begins with a
// veto, so a veto of another amount counts only if its day has passed.
func (h History) Days(s Series) (standing, vetoed map[time.Time]api.Disbursement) {
	var all []api.Disbursement
	for _, parts := range words.GroupBy(s.Parts(h.Payments), func(d api.Disbursement) string { return d.Amount }) {
		if amount := parts[0].Amount; amount != h.Amount && !h.isSecond(s, amount) {
			all = append(all, parts...)
		}
	}
	all = append(all, withAmount(h.Payments, h.Amount)...) // they come last, and so take their days
	return s.ByDay(all, Stands), s.ByDay(all, func(d api.Disbursement) bool {
		its, n := Of(d.Title)
		return isVetoed(d) && (d.Amount == h.Amount || its.Day(n).Before(h.Today))
	})
}
