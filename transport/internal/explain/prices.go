package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// addPriceWait adds the wait of new readings for the prices of their market, if its series has ended.
func addPriceWait(s state, out *api.Explanation, market string) {
	if !s.Oracle().Series(market).Awaits(s.Now()) {
		return
	}
	w := api.Wait{
		For: api.WaitPrices, Who: append(s.withRoles(waiting.WithoutPriceVote(s.View, market)), adminsOf(s)...),
		Do:       "add the next prices; this shows the votes: " + advice.Command("market prices show", "--market", market).String(),
		Sentence: fmt.Sprintf("wait in their gateway, since %s, and %s", waiting.PricesEnd(s.View, market), waiting.PriceVotes(s.View, market)),
	}
	addWait(out, ". New readings ", w)
	out.Runbook = cmp.Or(out.Runbook, "runbooks/"+waiting.LatePricesRunbook)
}

// meanText states the price of units that were measured up to a time, if it is the mean of a series.
func meanText(s state, market string, until int64, unitPrice uint64) string {
	if !s.Oracle().Series(market).Governs(until) {
		return ""
	}
	return " at " + unit.Price(s.Money().Phrase(), unitPrice, query.UnitOf(s.State, market)) + " on average"
}

// addGaps adds the gaps of a meter that were measured in a period. Their notices come before a leaf.
func addGaps(s state, out *api.Explanation, m oracle.Meter, from, until int64, leaf uint64) error {
	if !s.Oracle().Series(m.Market).Governs(until) {
		return nil
	}
	market, _ := s.Oracle().Market(m.Market)
	gaps, err := query.LastGaps(s.State, fsm.Subject("meter", m.ID), from-market.SkewMs, leaf)
	describeGaps(s, out, m, ". Of its units, ", slices.DeleteFunc(gaps, func(g oracle.Gap) bool { return g.Until <= from || g.Until > until }))
	return err
}

// addRecentGaps adds the gaps of a meter that were noticed in the last day.
func addRecentGaps(s state, out *api.Explanation, m oracle.Meter) error {
	if !s.Oracle().Series(m.Market).Exists() {
		return nil
	}
	gaps, err := query.LastGaps(s.State, fsm.Subject("meter", m.ID), s.Now()-waiting.RecentGapsMs, s.TreeSize())
	describeGaps(s, out, m, ". In the last day, ", gaps)
	return err
}

func describeGaps(s state, out *api.Explanation, m oracle.Meter, joint string, gaps []oracle.Gap) {
	if len(gaps) > 0 {
		out.Sentence += joint + waiting.GapsText(s.View, m, gaps)
		out.Runbook = cmp.Or(out.Runbook, "runbooks/"+waiting.GapsRunbook)
	}
}

// addSeries adds how the series of an agreement's markets affect it: their wait, and meters with recent gaps.
func addSeries(s state, out *api.Explanation, a oracle.Agreement) error {
	var seen, meters []string
	for _, l := range a.Lines {
		if slices.Contains(seen, l.Market) || !s.Oracle().Series(l.Market).Exists() {
			continue
		}
		if _, open := oracle.LineAt(a.Lines, l.Market, s.Now()); open {
			addPriceWait(s, out, l.Market)
		}
		seen = append(seen, l.Market)
		gaps, err := query.LastGaps(s.State, fsm.Subject(fsm.NoticeGap, l.Market), s.Now()-waiting.RecentGapsMs, s.TreeSize())
		if err != nil {
			return err
		}
		for _, g := range gaps {
			if g.Payer == a.Payer && g.Provider == a.Provider && !slices.Contains(meters, g.Meter) && len(meters) < maxNamed {
				meters = append(meters, g.Meter)
			}
		}
	}
	if len(meters) > 0 {
		out.Sentence += ". In the last day, " + phrase.List(meters, "and") + " got the lowest price for gaps between readings"
	}
	return nil
}

// linePrice describes the price of an agreement's line.
func linePrice(s state, l api.AgreementLine) string {
	series := s.Oracle().Series(l.Market)
	varies := series.Exists() && (l.Until == 0 || series.Governs(l.Until))
	switch {
	case l.UnitPrice == nil && varies:
		return "the prices of the market's series"
	case l.UnitPrice == nil:
		return "the market's price"
	}
	price := unit.Price(s.Money().Phrase(), uint64(*l.UnitPrice), l.Unit)
	if varies {
		price += ", or nothing while the market's series is 0,"
	}
	return price
}
