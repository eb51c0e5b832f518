package treasury

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review/series"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// maxTimes bounds the payments of a series.
const maxTimes = 120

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
	switch {
	case (!c.IsSet("every") || noDuration == nil) && !slices.ContainsFunc([]string{"times", "first", "vetoed"}, c.IsSet):
		return nil
	case !series.IsInterval(c.String("every")):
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
		steps, err = planSeries(ctx, c, node, b)
		return err
	})(c)
	if err == nil {
		err = signing.Sequence{Commands: singlesOf("propose", steps), Ignore: clearSchedule, Repeatable: true}.Run(c)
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
	now, err := node.Status(ctx)
	if err != nil {
		return nil, err
	}
	at := time.UnixMilli(now.Now).UTC()
	past, err := readHistory(ctx, c, node, b, at)
	if err != nil {
		return nil, err
	}
	s, err := typedSeries(c, b.Title, past, at)
	if err != nil {
		return nil, err
	}
	live, vetoed, err := takenDays(c, s, past)
	if err != nil {
		return nil, err
	}
	each, rows, left := shell.Describer(c, g), [][]string(nil), []string(nil)
	for n := 1; n <= s.Times; n++ {
		part, state := s.Part(b, n, epochFrom(s.Day(n), now, g.EpochBlocks)), "to be proposed"
		if _, refusal := part.Content(); refusal != nil {
			return nil, shell.Usage("the cluster would refuse payment %d, whose title gets its number and whose memo gets its day: %v", n, refusal)
		}
		if part.ScheduledEpoch > uint64(now.Epoch)+treasury.MaxAhead {
			return nil, shell.Usage("payment %d is too far ahead: this cluster schedules for at most %s", n, words.Duration(words.Length(&g.Genesis, treasury.MaxAhead, "epoch")))
		}
		if d, has := live[s.Day(n)]; has {
			state = fmt.Sprintf("%s as %s, by %s", d.Status, d.ID, d.Proposer)
			if d.Amount != past.Amount {
				state += ", with " + each.ClusterMoney().Amount(d.Amount)
			}
		} else if d, has := vetoed[s.Day(n)]; has {
			state, left = "vetoed as "+d.ID, append(left, s.Day(n).Format(time.DateOnly))
		} else {
			steps = append(steps, func(h fsm.Header) any { return fsm.Propose{Header: h, DisbursementBody: part} })
		}
		rows = append(rows, []string{strconv.Itoa(n), s.Day(n).Format(time.DateOnly), state})
	}
	payments := words.Table{Header: []string{"PAYMENT", "NOT BEFORE", "NOW"}, Rows: rows, IDs: []string{"NOW"}, Prose: "NOW"}
	shell.PrintMessage(c, "%d payments of %s, %s in all. Each reserves its money when it is approved, and can be vetoed until its day.\n%s\n",
		s.Times, each.Amount(b.Amount), each.Amount(b.Amount.MulWrap64(uint64(s.Times))), payments.Fit(terminal.WidthOf(c.App.ErrWriter)))
	if len(left) > 0 {
		shell.PrintMessage(c, "NOT proposed again after a veto: %s. To propose a day on purpose, add --vetoed %s, or --vetoed all for each of them.\n", phrase.List(left, "and"), left[0])
	} else if len(steps) == 0 {
		shell.PrintMessage(c, "All of them were proposed before. To extend the series, raise --times. To correct it, first cancel or veto it with --series.\n")
	}
	return steps, nil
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
		s, n := series.Of(one.Title)
		if n == 0 {
			return shell.WithAdvice(fmt.Errorf("%s is no recurring payment", quoted.Text(one.Title)), "Omit --series.")
		}
		all, err := narrow.Disbursements(ctx, node, url.Values{"destination": {one.Destination}})
		parts := s.Parts(all)
		stops := c.Command.Name == "veto" // the other steps must not advance a payment that somebody else has slipped in
		if i := slices.IndexFunc(parts, func(d api.Disbursement) bool { return d.Amount != one.Amount && series.IsOpen(d) }); stops && i >= 0 {
			shell.WarnOfInput(c, "payments with this title and another amount go on. To stop them too: tallyvault treasury veto %s --series --reason TEXT", phrase.Quote(parts[i].ID))
		}
		for _, d := range slices.Backward(parts) {
			if d.Amount != one.Amount {
				continue
			}
			is, wrong := false, error(nil)
			if stops || d.Proposer == one.Proposer {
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
	return signing.Sequence{Commands: singlesOf(name, steps)}.Run(c)
}

func singlesOf(name string, steps []step) []signing.Single {
	return signing.Singles(name, len(steps), func(i int, h fsm.Header) any { return steps[i](h) })
}

// clearSchedule removes the epoch from a proposal of a series. Each run estimates it anew, and the title has the day.
func clearSchedule(body any) {
	if proposal, is := body.(*fsm.Propose); is {
		proposal.ScheduledEpoch = 0
	}
}
