package treasury

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/review/series"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

const wholeDay = 24 * time.Hour

// readHistory reads the earlier payments to the recipient of a series.
func readHistory(ctx context.Context, c *cli.Context, node *client.Client, b fsm.DisbursementBody, now time.Time) (h series.History, err error) {
	h.Amount, h.Today = b.Amount.String(), now.Truncate(wholeDay)
	if h.Besides, err = besidesOf(ctx, c, node, b.Destination); err != nil {
		return h, err
	}
	h.Payments, err = narrow.Disbursements(ctx, node, url.Values{"destination": {b.Destination}})
	return h, err
}

// typedSeries returns the series that the flags describe, with the first day of the one that it continues.
func typedSeries(c *cli.Context, title string, past series.History, now time.Time) (series.Series, error) {
	s := series.Series{Title: title, Every: c.String("every"), Times: c.Int("times"), First: past.Today}
	if c.IsSet("first") {
		ms, err := (&entered.Calendar{Now: now}).Begin(c.String("first"))
		if err != nil {
			return s, shell.Usage("--first: %v", err)
		}
		s.First = time.UnixMilli(ms).UTC().Truncate(wholeDay)
	}
	if first, continues := past.Continued(s, c.IsSet("first")); continues {
		s.First = first
	} else if s.First.Before(past.Today) {
		return s, shell.Usage("--first %s has passed: want today or a later day, and propose earlier payments singly", s.First.Format(time.DateOnly))
	}
	return s, nil
}

// takenDays returns the payments that stand, and the vetoed ones that --vetoed does not name, by their days.
func takenDays(c *cli.Context, s series.Series, past series.History) (standing, vetoed map[time.Time]api.Disbursement, err error) {
	standing, vetoed = past.Days(s)
	if err := allowVetoed(s, vetoed, c.StringSlice("vetoed")); err != nil {
		return nil, nil, err
	}
	return standing, vetoed, checkOtherAmounts(s, past.Amount, standing, vetoed)
}

// allowVetoed deletes the days that --vetoed names.
func allowVetoed(s series.Series, vetoed map[time.Time]api.Disbursement, named []string) error {
	for _, text := range named {
		found := false
		for n := 1; n <= s.Times; n++ {
			if text == "all" || text == s.Day(n).Format(time.DateOnly) {
				delete(vetoed, s.Day(n))
				found = true
			}
		}
		if !found {
			return shell.Usage("--vetoed %q: want all, or a day of this series such as %s", text, s.First.Format(time.DateOnly))
		}
	}
	return nil
}

// checkOtherAmounts refuses a series if a day is still open with another amount, or if no day is left for its own.
func checkOtherAmounts(s series.Series, amount string, standing, vetoed map[time.Time]api.Disbursement) error {
	const second = "For a second series with this title, add --besides %.12s."
	var others []api.Disbursement
	for n := 1; n <= s.Times; n++ {
		d, has := standing[s.Day(n)]
		if !has {
			d, has = vetoed[s.Day(n)]
		}
		if has && d.Amount != amount {
			others = append(others, d)
		}
	}
	if i := slices.IndexFunc(others, series.IsOpen); i >= 0 {
		d := others[i]
		return shell.WithAdvice(fmt.Errorf("%s (%.12s) is still open with another amount", quoted.Text(d.Title), d.ID),
			second+" To change the amount, first stop the open payments: tallyvault treasury veto %s --series --reason TEXT", d.ID, phrase.Quote(d.ID))
	}
	if len(others) == s.Times {
		return shell.WithAdvice(fmt.Errorf("all %d days of the series from %s were paid or vetoed with another amount", s.Times, s.First.Format(time.DateOnly)),
			"--times counts from that day, so raise it to continue the series. "+second, others[0].ID)
	}
	return nil
}
