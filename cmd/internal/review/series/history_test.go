package series

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

func dayOf(text string) time.Time {
	day, _ := time.Parse(time.DateOnly, text)
	return day
}

// monthly returns a series with a letter for each payment: p is paid, o is open, v is vetoed, and - is missing.
func monthly(first, amount, states string) (list []api.Disbursement) {
	for i, state := range states {
		d := api.Disbursement{Title: fmt.Sprintf("Rent (%d of %d, every month from %s)", i+1, len(states), first), Amount: amount}
		switch state {
		case 'p':
			d.Status, d.Executed, d.Ended = treasury.Finalized.String(), &api.Moment{}, &api.Moment{}
		case 'v':
			d.Ending, d.Ended = treasury.EndVeto, &api.Moment{}
		case '-':
			continue
		}
		list = append(list, d)
	}
	return list
}

// A series of four payments of 950 is proposed on 20 April, without a first day.
func TestHistory(t *testing.T) {
	const march, today = "2031-03-15", "2031-04-20"
	garage := monthly(march, "60", "ppoo")
	for name, c := range map[string]struct {
		payments, besides []api.Disbursement
		want              string // the first day, and the amount that stands or is vetoed on each day
	}{
		"a raise":                   {monthly(march, "900", "ppvv"), nil, march + " 900 900 - -"},
		"a raise without a veto":    {monthly(march, "900", "ppoo"), nil, march + " 900 900 900 900"},
		"a raise, once more":        {slices.Concat(monthly(march, "950", "--o-"), monthly(march, "900", "ppvv")), nil, march + " 900 900 950 -"},
		"a veto in the past":        {monthly(march, "900", "pvvv"), nil, march + " 900 v900 - -"},
		"paid today":                {monthly(today, "900", "pvvv"), nil, today + " 900 - - -"},
		"a series that has ended":   {monthly("2031-01-15", "900", "ppp"), nil, today + " - - - -"},
		"one that has not begun":    {monthly("2031-05-01", "60", "oo"), nil, today + " - - - -"},
		"a second one, by name":     {garage, garage[:1], today + " - - - -"},
		"a second one, extended":    {slices.Concat(garage, monthly(march, "950", "pp")), nil, march + " 950 950 - -"},
		"a raise beside the second": {slices.Concat(garage, monthly(march, "900", "ppvv")), garage[:1], march + " 900 900 - -"},
		"its own vetoes":            {monthly(march, "950", "ppvv"), nil, march + " 950 950 v950 v950"},
	} {
		h := History{Payments: c.payments, Besides: c.besides, Amount: "950", Today: dayOf(today)}
		s := Series{Title: "rent", Every: "month", Times: 4, First: h.Today}
		if first, found := h.Continued(s, false); found {
			s.First = first
		}
		standing, vetoed := h.Days(s)
		got := s.First.Format(time.DateOnly)
		for n := 1; n <= s.Times; n++ {
			if d, has := standing[s.Day(n)]; has {
				got += " " + d.Amount
			} else if d, has := vetoed[s.Day(n)]; has {
				got += " v" + d.Amount
			} else {
				got += " -"
			}
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
