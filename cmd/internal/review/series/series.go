// Package series reads and writes recurring payments. The cluster knows only their disbursements, so the titles of these
// hold all that belongs to a series: "Rent (3 of 12, every month from 2027-01-31)".
package series

import (
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Series is recurring payments.
type Series struct {
	Title, Every string
	Times        int
	First        time.Time
}

// intervals are the values of Every, in months and days.
var intervals = map[string][2]int{"day": {0, 1}, "week": {0, 7}, "month": {1, 0}, "quarter": {3, 0}, "year": {12, 0}}

// IsInterval reports whether a word can be the Every of a series.
func IsInterval(word string) bool {
	_, known := intervals[word]
	return known
}

// Of returns the series of a disbursement with a title and its place in it, from 1. The place is 0 if it has none.
func Of(title string) (s Series, n int) {
	part := invoice.SeriesTitle.FindStringSubmatch(title)
	if part == nil {
		return s, 0
	}
	s.Title, s.Every = part[1], part[4]
	n, _ = strconv.Atoi(part[2])
	s.Times, _ = strconv.Atoi(part[3])
	s.First, _ = time.Parse(time.DateOnly, part[5])
	return s, n
}

// IsCalled reports whether the series has a title, apart from letter case and spaces.
func (s Series) IsCalled(title string) bool {
	return slices.EqualFunc(strings.Fields(s.Title), strings.Fields(title), strings.EqualFold)
}

// IsSame reports whether two series differ at most in their number of payments, as an extension does.
func (s Series) IsSame(other Series) bool {
	return s.IsCalled(other.Title) && s.Every == other.Every && s.First.Equal(other.First)
}

// Day returns the day of a payment, counted from 1. In a month that is too short, it is the last one.
func (s Series) Day(n int) time.Time {
	step := intervals[s.Every]
	month := time.Date(s.First.Year(), s.First.Month()+time.Month((n-1)*step[0]), 1, 0, 0, 0, 0, time.UTC)
	return month.AddDate(0, 0, min(s.First.Day(), month.AddDate(0, 1, -1).Day())-1+(n-1)*step[1])
}

// Part returns the proposal of a payment. Its memo has the day, so that the recipient can tell the transfers apart.
func (s Series) Part(b fsm.DisbursementBody, n int, epoch uint64) fsm.DisbursementBody {
	b.Title = fmt.Sprintf("%s (%d of %d, every %s from %s)", s.Title, n, s.Times, s.Every, s.First.Format(time.DateOnly))
	if b.ScheduledEpoch = epoch; b.Memo != "" {
		b.Memo += ", " + s.Day(n).Format(time.DateOnly)
	}
	return b
}

// Stands reports whether a payment is made, or can still be made.
func Stands(d api.Disbursement) bool {
	isRecalled := d.Transfer != nil && d.Transfer.State == treasury.Recalled.String()
	return (d.Ended == nil || d.Status == treasury.Finalized.String()) && !isRecalled
}

// ByDay returns, by their days, the payments that pass a test, of all series with this title and from any proposer.
func (s Series) ByDay(list []api.Disbursement, test func(api.Disbursement) bool) map[time.Time]api.Disbursement {
	days := map[time.Time]api.Disbursement{}
	for _, d := range list {
		if other, n := Of(d.Title); n > 0 && s.IsCalled(other.Title) && test(d) {
			days[other.Day(n)] = d
		}
	}
	return days
}

// Has reports whether a payment of the series is on a day.
func (s Series) Has(day time.Time) bool {
	n := sort.Search(s.Times, func(i int) bool { return !s.Day(i + 1).Before(day) })
	return n < s.Times && s.Day(n+1).Equal(day)
}
