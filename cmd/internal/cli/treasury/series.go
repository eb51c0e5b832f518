package treasury

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// maxTimes bounds the payments of a series.
const maxTimes = 120

// intervals are the values of --every, in months and days.
var intervals = map[string][2]int{"day": {0, 1}, "week": {0, 7}, "month": {1, 0}, "quarter": {3, 0}, "year": {12, 0}}

// A series is recurring payments. The cluster knows only its disbursements, so their titles hold all that belongs to
// it: "Rent (3 of 12, every month from 2027-01-31)".
type series struct {
	title, every string
	times        int
	first        time.Time
}

var titleOfPart = regexp.MustCompile(`^(.*) \((\d+) of (\d+), every (\w+) from (\d{4}-\d\d-\d\d)\)$`)

// seriesOf returns the series of a disbursement with a title and its place in it, from 1. The place is 0 if it has none.
func seriesOf(title string) (s series, n int) {
	part := titleOfPart.FindStringSubmatch(title)
	if part == nil {
		return s, 0
	}
	s.title, s.every = part[1], part[4]
	n, _ = strconv.Atoi(part[2])
	s.times, _ = strconv.Atoi(part[3])
	s.first, _ = time.Parse(time.DateOnly, part[5])
	return s, n
}

// isCalled reports whether the series has a title, apart from letter case and spaces.
func (s series) isCalled(title string) bool {
	return slices.EqualFunc(strings.Fields(s.title), strings.Fields(title), strings.EqualFold)
}

// day returns the day of a payment, counted from 1. In a month that is too short, it is the last one.
func (s series) day(n int) time.Time {
	step := intervals[s.every]
	month := time.Date(s.first.Year(), s.first.Month()+time.Month((n-1)*step[0]), 1, 0, 0, 0, 0, time.UTC)
	return month.AddDate(0, 0, min(s.first.Day(), month.AddDate(0, 1, -1).Day())-1+(n-1)*step[1])
}

// part returns the proposal of a payment. Its memo has the day, so that the recipient can tell the transfers apart.
func (s series) part(b fsm.DisbursementBody, n int, epoch uint64) fsm.DisbursementBody {
	b.Title = fmt.Sprintf("%s (%d of %d, every %s from %s)", s.title, n, s.times, s.every, s.first.Format(time.DateOnly))
	if b.ScheduledEpoch = epoch; b.Memo != "" {
		b.Memo += ", " + s.day(n).Format(time.DateOnly)
	}
	return b
}

// stands reports whether a payment is made, or can still be made.
func stands(d api.Disbursement) bool {
	return (d.Ended == nil || d.Status == treasury.Finalized.String()) && (d.Transfer == nil || d.Transfer.State != treasury.Recalled.String())
}

// isVetoed reports whether an admin has stopped a payment.
func isVetoed(d api.Disbursement) bool { return d.Ending == treasury.EndVeto }

// byDay returns, by their days, the payments that pass a test, of all series with this title and from any proposer.
func (s series) byDay(like []api.Disbursement, test func(api.Disbursement) bool) map[time.Time]api.Disbursement {
	days := map[time.Time]api.Disbursement{}
	for _, d := range like {
		if other, n := seriesOf(d.Title); n > 0 && s.isCalled(other.title) && test(d) {
			days[other.day(n)] = d
		}
	}
	return days
}

// heldBack returns the vetoed payments by their days, without those that --vetoed names.
func (s series) heldBack(like []api.Disbursement, named []string) (map[time.Time]api.Disbursement, error) {
	vetoed := s.byDay(like, isVetoed)
	for _, text := range named {
		found := false
		for n := 1; n <= s.times; n++ {
			if text == "all" || text == s.day(n).Format(time.DateOnly) {
				delete(vetoed, s.day(n))
				found = true
			}
		}
		if !found {
			return nil, shell.Usage("--vetoed %q: want all, or a day of this series such as %s", text, s.first.Format(time.DateOnly))
		}
	}
	return vetoed, nil
}

// epochFrom returns the first epoch that begins at a time or later, or 0 if the time has come.
func epochFrom(at time.Time, now api.Status, epochBlocks uint64) uint64 {
	ms := at.UnixMilli() - now.Now
	if ms <= 0 {
		return 0
	}
	return (uint64(now.Height) + uint64((ms+now.BlockMs-1)/now.BlockMs) + epochBlocks - 1) / epochBlocks
}

func seriesFlags() []cli.Flag {
	return []cli.Flag{
		shell.ChoiceFlag(cli.StringFlag{Name: "every", Usage: "repeat the payment at this `INTERVAL`"}, "day", "week", "month", "quarter", "year"),
		&cli.IntFlag{Name: "times", Usage: "with --every: `NUMBER` of payments"},
		&cli.StringFlag{Name: "first", Usage: "with --every: `DAY` of the first payment, in UTC (default: today)"},
		&cli.StringSliceFlag{Name: "vetoed", Usage: "with --every: propose the payment of this `DAY` again although it was vetoed, or all; repeatable"},
	}
}

func checkSeries(c *cli.Context) error {
	_, noDuration := words.ParseDuration(c.String("every")) // a variable or a file may set one for status --every
	switch _, known := intervals[c.String("every")]; {
	case (!c.IsSet("every") || noDuration == nil) && !slices.ContainsFunc([]string{"times", "first", "vetoed"}, c.IsSet):
		return nil
	case !known:
		return shell.Usage("--every %q: want day, week, month, quarter or year", c.String("every"))
	case c.Int("times") < 2 || c.Int("times") > maxTimes:
		return shell.Usage("--times: want the number of payments, from 2 to %d", maxTimes)
	}
	return nil
}

// submitSeries proposes the payments of a series that the cluster lacks, so it can be repeated after an interruption.
func submitSeries(c *cli.Context, b fsm.DisbursementBody) error {
	if b.ScheduledEpoch != 0 {
		return shell.Usage("the proposal has a scheduled_epoch, but --every schedules each payment: remove it, and pass --first DAY")
	}
	var steps []step
	err := shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) (err error) {
		if steps, err = planSeries(ctx, c, node, b); len(steps) > 0 {
			warnOfLimits(ctx, c, node, b, len(steps))
		}
		return cmp.Or(err, warnOfUnknownPayee(ctx, c, node, b.Destination))
	})(c)
	if err == nil {
		err = runSteps(c, "propose", steps)
	}
	if err == nil && len(steps) > 0 && !signing.ModeOf(c).Previews() {
		shell.PrintMessage(c, "Start all votes with the id of any of them: tallyvault treasury open ID --series\n")
	}
	return err
}

// planSeries prints all payments of a series, and returns the proposals that are still to be made.
func planSeries(ctx context.Context, c *cli.Context, node *client.Client, b fsm.DisbursementBody) (steps []step, err error) {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return nil, err
	}
	all, err := narrow.Disbursements(ctx, node, url.Values{"destination": {b.Destination}})
	like := slices.DeleteFunc(slices.Clone(all), func(d api.Disbursement) bool { return d.Amount != b.Amount.String() })
	now, err2 := node.Status(ctx)
	if err := cmp.Or(err, err2); err != nil {
		return nil, err
	}
	s, err := typedSeries(c, b.Title, like, time.UnixMilli(now.Now).UTC())
	if err != nil {
		return nil, err
	}
	vetoed, err := s.heldBack(like, c.StringSlice("vetoed"))
	if err != nil {
		return nil, err
	}
	rows, live, left := [][]string(nil), s.byDay(like, stands), []string(nil)
	for n := 1; n <= s.times; n++ {
		part, state := s.part(b, n, epochFrom(s.day(n), now, g.EpochBlocks)), "to be proposed"
		if _, refusal := part.Content(); refusal != nil {
			return nil, shell.Usage("the cluster would refuse payment %d, whose title gets its number and whose memo gets its day: %v", n, refusal)
		}
		if part.ScheduledEpoch > uint64(now.Epoch)+treasury.MaxAhead {
			return nil, shell.Usage("payment %d is too far ahead: this cluster schedules for at most %s", n, words.Duration(words.Length(&g.Genesis, treasury.MaxAhead, "epoch")))
		}
		if d, has := live[s.day(n)]; has {
			state = fmt.Sprintf("%s as %s, by %s", d.Status, d.ID, d.Proposer)
			delete(live, s.day(n))
		} else if d, has := vetoed[s.day(n)]; has {
			state, left = "vetoed as "+d.ID, append(left, s.day(n).Format(time.DateOnly))
		} else {
			steps = append(steps, func(h fsm.Header) any { return fsm.Propose{Header: h, DisbursementBody: part} })
		}
		rows = append(rows, []string{strconv.Itoa(n), s.day(n).Format(time.DateOnly), state})
	}
	each := shell.Describer(c, g)
	payments := words.Table{Header: []string{"PAYMENT", "NOT BEFORE", "NOW"}, Rows: rows, IDs: []string{"NOW"}, Prose: "NOW"}
	shell.PrintMessage(c, "%d payments of %s, %s in all. Each reserves its money when it is approved, and can be vetoed until its day.\n%s\n",
		s.times, each.Amount(b.Amount), each.Amount(b.Amount.MulWrap64(uint64(s.times))), payments.Fit(terminal.WidthOf(c.App.ErrWriter)))
	s.warnOfOthers(c, live, "the same")
	s.warnOfOthers(c, s.byDay(all, func(d api.Disbursement) bool { return stands(d) && d.Amount != b.Amount.String() }), "another amount")
	if len(left) > 0 {
		shell.PrintMessage(c, "NOT proposed again after a veto: %s. To propose a day on purpose, add --vetoed %s, or --vetoed all for each of them.\n", phrase.List(left, "and"), left[0])
	} else if len(steps) == 0 {
		shell.PrintMessage(c, "All of them were proposed before. To extend the series, raise --times. To correct it, first cancel or veto it with --series.\n")
	}
	return steps, nil
}

// warnOfOthers names the payments of other series that fall into the time of this one.
func (s series) warnOfOthers(c *cli.Context, others map[time.Time]api.Disbursement, amount string) {
	for _, day := range slices.SortedFunc(maps.Keys(others), time.Time.Compare) {
		if d := others[day]; !day.Before(s.first) && day.Before(s.day(s.times+1)) {
			shell.PrintMessage(c, "CAUTION: is this paid twice? %s (%s) pays %s on %s: %s.\n",
				quoted.Text(d.Title), d.Status, amount, day.Format(time.DateOnly), shell.KnownMoney(c).Amount(d.Amount))
		}
	}
}

// typedSeries returns the series that the flags describe. Without --first it continues the newest standing one like it,
// since a repetition on the next day, or with more --times, must not begin another. Nor must it begin a vetoed series
// anew on other days, as long as a vetoed day is still to come.
func typedSeries(c *cli.Context, title string, like []api.Disbursement, now time.Time) (series, error) {
	const day = 24 * time.Hour
	s := series{title, c.String("every"), c.Int("times"), now.Truncate(day)}
	if c.IsSet("first") {
		ms, err := (&entered.Calendar{Now: now}).Begin(c.String("first"))
		if err != nil {
			return s, shell.Usage("--first: %v", err)
		}
		s.first = time.UnixMilli(ms).UTC().Truncate(day)
	}
	vetoedAhead := func(d api.Disbursement) bool {
		old, n := seriesOf(d.Title)
		return isVetoed(d) && !old.day(n).Before(now.Truncate(day))
	}
	for _, continues := range []func(api.Disbursement) bool{stands, vetoedAhead} {
		for _, d := range like {
			if old, _ := seriesOf(d.Title); s.isCalled(old.title) && old.every == s.every && continues(d) && (!c.IsSet("first") || old.first.Equal(s.first)) {
				s.first = old.first
				return s, nil
			}
		}
	}
	if s.first.Before(now.Truncate(day)) {
		return s, shell.Usage("--first %s has passed: want today or a later day, and propose earlier payments singly", s.first.Format(time.DateOnly))
	}
	return s, nil
}

// paymentsLike returns the disbursements of an amount to a destination, the newest first.
func paymentsLike(ctx context.Context, node *client.Client, destination, amount string) ([]api.Disbursement, error) {
	return narrow.Disbursements(ctx, node, url.Values{"destination": {destination}, "min_amount": {amount}, "max_amount": {amount}})
}

func seriesFlag() cli.Flag {
	return &cli.BoolFlag{Name: "series", Usage: "apply to all recurring payments in the same series"}
}

// disbursementIDs returns the ids in the arguments. With --series it returns those of their series that pass a test.
func disbursementIDs(c *cli.Context, takes func(context.Context, *client.Client, api.Disbursement) (bool, error)) (ids []string, err error) {
	named, err := wholeIDs(c, api.KindDisbursement)
	if err != nil || !c.Bool("series") {
		return named, err
	}
	if len(named) > 1 {
		return nil, shell.Usage("--series takes one ID, of any of its payments")
	}
	err = shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		one, err := client.Read(ctx, node, api.GetDisbursement.Of(named[0]), nil)
		if err != nil {
			return err
		}
		s, n := seriesOf(one.Title)
		if n == 0 {
			return shell.WithAdvice(fmt.Errorf("%s is no recurring payment", quoted.Text(one.Title)), "Omit --series.")
		}
		like, err := paymentsLike(ctx, node, one.Destination, one.Amount)
		for _, d := range slices.Backward(like) {
			if other, _ := seriesOf(d.Title); !s.isCalled(other.title) || other.every != s.every || !other.first.Equal(s.first) {
				continue // an extension differs only in its number of payments
			}
			is, wrong := false, error(nil)
			if d.Proposer == one.Proposer {
				is, wrong = takes(ctx, node, d)
			}
			if err = errors.Join(err, wrong); is {
				ids = append(ids, d.ID)
			} else {
				shell.PrintMessage(c, "Left out: %s (%s, by %s).\n", quoted.Text(d.Title), d.Status, d.Proposer)
			}
		}
		return err
	})(c)
	if err == nil && len(ids) == 0 {
		shell.PrintMessage(c, "No payment of the series is left for this step.\n")
	}
	return ids, err
}

// A step makes the payload of a command with one signature.
type step func(fsm.Header) any

// runSteps signs and sends commands of one kind after one question.
func runSteps(c *cli.Context, name string, steps []step) error {
	commands := signing.Singles(name, len(steps), func(i int, h fsm.Header) any { return steps[i](h) })
	return signing.Sequence{Commands: commands, Ignore: clearSchedule}.Run(c)
}

// clearSchedule removes the epoch from a proposal of a series. Each run estimates it anew, and the title has the day.
func clearSchedule(body any) {
	if proposal, is := body.(*fsm.Propose); is {
		proposal.ScheduledEpoch = 0
	}
}
