package query

import (
	"context"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

type governorInput struct {
	Input
	Market string `query:"market" maxLength:"64" doc:"only this market, and not the sums of all"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"1" doc:"judgements of each market"`
}

func Governor(ctx context.Context, s State, r rights.Reader, in *governorInput) (api.Governor, error) {
	if _, known := s.Oracle().Market(in.Market); in.Market != "" && !known {
		return api.Governor{}, Missing(oracle.KindMarket, in.Market)
	}
	if in.Market != "" && !r.ReadsMarket(s.View, in.Market) {
		return api.Governor{}, r.Refuse("the figures of market " + in.Market)
	}
	economy, err := s.Node.Economy(ctx, s.View)
	if err != nil {
		return api.Governor{}, err
	}
	out := api.Governor{
		Facts: s.Facts(), Epoch: api.Uint64(economy.Epoch), WindowMs: economy.Rules.WindowMs, LagMs: economy.Rules.LagMs, TolerancePpm: api.Uint64(economy.Rules.Tolerance),
		EnterEpochs: api.Uint64(economy.Rules.Enter), ExitEpochs: api.Uint64(economy.Rules.Exit), Markets: []api.GovernorMarket{},
	}
	monthly := claim.Markets(s.View)
	claims, err := monthlyClaims(ctx, s, r, monthly)
	if err != nil {
		return api.Governor{}, err
	}
	series := func(m oracle.Market, weeks []governor.Judgement, monthly bool) api.GovernorSeries {
		a := adviser{rules: economy.Rules, money: s.Money().Phrase(), market: m.ID, stage: m.Stage, monthly: monthly}
		if !monthly {
			return a.series(weeks, in.Limit)
		}
		j := governor.CompareMonths(claims, m.ID, int(claim.MonthOf(s.Now())), a.rules.Tolerance)
		j.Epoch = economy.Epoch
		return a.series([]governor.Judgement{j}, 1)
	}
	for m := range s.Oracle().Markets {
		if (in.Market == "" || in.Market == m.ID) && r.ReadsMarket(s.View, m.ID) {
			out.Markets = append(out.Markets, api.GovernorMarket{Market: m.ID, Stage: m.Stage, GovernorSeries: series(m, economy.Market(m.ID), monthly[m.ID])})
		}
	}
	if in.Market == "" && r.All {
		onlyClaims := len(monthly) > 0
		for market := range economy.Metered {
			onlyClaims = onlyClaims && monthly[market]
		}
		out.Economy = new(series(oracle.Market{}, economy.Whole, onlyClaims))
	}
	return out, nil
}

// monthlyClaims returns the claims in monthly markets, as far as the reader may see them.
func monthlyClaims(ctx context.Context, s State, r rights.Reader, monthly map[string]bool) (list []governor.Claim, err error) {
	if len(monthly) == 0 {
		return nil, nil
	}
	var all map[claim.Name]*gathered
	_, err = readStatements(ctx, s, func(index *statements.Reader) (err error) {
		all, err = gatherClaims(s, index, new(claimsInput).pairs(s, r), monthFilter{})
		return err
	})
	for _, n := range slices.SortedFunc(maps.Keys(all), newestFirst) {
		for _, market := range slices.Sorted(maps.Keys(all[n].markets)) {
			if sums := all[n].markets[market]; monthly[market] {
				accepted := sums.Part(claim.Accepted)
				list = append(list, governor.Claim{
					Pair: n.Pair(), Market: market, Month: int(n.Month), Open: len(all[n].open) > 0, Rows: sums.Rows, Returned: sums.Returned,
					Units: &accepted.Units, Value: &accepted.Value, Refunded: &sums.Part(claim.Refunded).Value,
					PriceVaries: s.Oracle().Series(market).Governs(n.Month.End()),
				})
			}
		}
	}
	return list, err
}

// series returns the newest judgements with the advice that follows from the last one.
func (a adviser) series(judgements []governor.Judgement, limit int) api.GovernorSeries {
	var last governor.Judgement
	if len(judgements) > 0 {
		last = judgements[len(judgements)-1]
	}
	out := api.GovernorSeries{State: stateOf(last), Judgements: []api.GovernorJudgement{}, Monthly: a.monthly}
	out.Advice, out.Command = a.advise(last)
	for _, j := range slices.Backward(judgements[max(0, len(judgements)-limit):]) {
		out.Judgements = append(out.Judgements, judgementOf(j))
	}
	return out
}

func judgementOf(j governor.Judgement) api.GovernorJudgement {
	out := api.GovernorJudgement{
		GovernorSample: api.GovernorSample{
			Epoch: api.Uint64(j.Epoch), UtilizationPpm: api.Uint64(j.Utilization.Uint64()), MarginPpm: j.Margin.String(),
			Transactions: api.Uint64(j.Transactions.Uint64()), Volume: j.Volume.String(), Inflow: j.Inflow.String(),
		},
		State: stateOf(j), Streak: api.Uint64(j.Streak), Changes: []api.GovernorChange{},
	}
	if j.Price != nil {
		out.PriceMillionths = j.Price.String()
	}
	if j.Accepted != nil {
		out.AcceptedPpm = new(uint32(j.Accepted.Uint64()))
	}
	for _, c := range j.Changes {
		out.Changes = append(out.Changes, api.GovernorChange{Figure: c.Figure, Before: c.Before.String(), Now: c.Now.String(), Ppm: c.Ppm})
	}
	return out
}

func stateOf(j governor.Judgement) string {
	switch {
	case !j.Known:
		return "unknown"
	case j.Steady:
		return "steady"
	}
	return "unsteady"
}

// An adviser puts the newest judgement of a market into words. Without a market it is about all of them.
type adviser struct {
	rules         governor.Rules
	money         phrase.Money
	market, stage string
	monthly       bool
}

// advise returns the reason of a judgement with the next step, and the command for it, if there is one.
func (a adviser) advise(j governor.Judgement) (reason, command string) {
	period, details := "week", a.command("tallyvault governor history", " ")
	if a.monthly {
		period, details = "month", "tallyvault claim list"
	}
	switch {
	case !j.Known && a.monthly:
		return "There are no two recent months whose claims are all decided.", details
	case !j.Known && j.From > 0:
		return fmt.Sprintf("There are no two whole weeks to compare yet. Look again on %s.", time.UnixMilli(j.From).UTC().Format("2 January 2006")), ""
	case !j.Known:
		return "Until the last epoch ended, one of the two weeks had no decided reading. Wait for the next one, or look at the meters.", a.command("tallyvault meter list", " --market ")
	case len(j.Changes) == 0:
		next, command := a.unchanged(j)
		figures := "Price, margin and accepted readings"
		if j.PriceVaries {
			figures = "Prices that a series sets are not judged. The other figures"
		}
		return fmt.Sprintf("%s changed by no more than %s from one %s to the next. %s", figures, phrase.Percent(uint64(a.rules.Tolerance)), period, next), command
	}
	next := "Find the reason."
	switch {
	case j.Steady:
		next = fmt.Sprintf("After %s more like that it is no longer steady. Find the reason.", phrase.Count(uint64(a.rules.Exit-j.Streak), "epoch"))
	case a.stage == oracle.StageRehearsal:
		next = "Find the reason before the market goes live."
	case a.stage == oracle.StageLive:
		next = "Find the reason. The market stays live."
	}
	return fmt.Sprintf("From one %s to the next, %s. %s", period, a.changed(j.Changes), next), details
}

// unchanged returns the next step after an epoch without a change.
func (a adviser) unchanged(j governor.Judgement) (next, command string) {
	switch {
	case !j.Steady:
		return fmt.Sprintf("After %s more like that it is steady. Wait.", phrase.Count(uint64(a.rules.Enter-j.Streak), "epoch")), ""
	case a.stage == oracle.StageRehearsal:
		return "The market can go live.", advice.Command("market set").With("market", a.market).With("stage", "live").With("post").String()
	}
	return "There is nothing to do.", ""
}

// command adds the market to a command, if there is one.
func (a adviser) command(text, flag string) string {
	if a.market == "" {
		return text
	}
	return text + flag + phrase.Quote(a.market)
}

// changed lists changes with both values.
func (a adviser) changed(changes []governor.Change) string {
	list := make([]string, len(changes))
	for i, c := range changes {
		name, write := a.figure(c.Figure)
		verb, by := "rose", c.Ppm
		if by < 0 {
			verb, by = "fell", -by
		}
		list[i] = fmt.Sprintf("%s %s from %s to %s", name, verb, write(c.Before), write(c.Now))
		if by < governor.MostPpm {
			list[i] += fmt.Sprintf(" (%s)", share(big.NewInt(by)))
		}
	}
	return phrase.List(list, "and")
}

// figure returns the name of a figure in a sentence, and how its values are written.
func (a adviser) figure(name string) (called string, write func(*big.Int) string) {
	switch name {
	case governor.Margin:
		return "the providers' part of the price", share
	case governor.Accepted:
		return "the share of accepted readings", share
	}
	return "the price of a unit", func(n *big.Int) string {
		rounded := new(big.Int).Add(n, big.NewInt(governor.Million/2))
		return a.money.Amount(rounded.Quo(rounded, big.NewInt(governor.Million)).String())
	}
}

// share writes parts per million for people, with a digit behind the point.
func share(ppm *big.Int) string {
	const digit = 1_000
	if ppm.Sign() < 0 {
		return "-" + share(new(big.Int).Neg(ppm))
	}
	return phrase.Percent((ppm.Uint64() + digit/2) / digit * digit)
}
