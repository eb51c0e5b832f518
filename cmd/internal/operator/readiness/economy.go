package readiness

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

func governorOf(n *Node) Answer[api.Governor] { return n.Governor }

// economySteady judges the newest comparison of all markets together, and of each monthly one beside them.
func economySteady(s *Snapshot) Verdict {
	return ofMarkets(s, governorOf, func(_ *Node, used []Market, g api.Governor) Verdict {
		if g.Economy == nil {
			return grey("The node shows no figures of all markets.")
		}
		all := []api.GovernorSeries{*g.Economy}
		for _, row := range used {
			if m := judgementOf(row, g); m.Monthly && !g.Economy.Monthly && !isTooRare(row, m) {
				all = append(all, m.GovernorSeries)
			}
		}
		var changed, unknown []string
		count := 0
		for _, series := range all {
			if series.State == "unknown" || len(series.Judgements) == 0 {
				unknown = append(unknown, plain(series.Advice))
			} else if changes := changesOf(series); len(changes) > 0 {
				count, changed = count+len(changes), append(changed, "Against the "+periodOf(series)+" before: "+firstNames(changes)+".")
			}
		}
		figure := phrase.Count(uint64(count), "changed figure")
		switch {
		case count > 0:
			return red(figure, strings.Join(changed, " "))
		case len(unknown) > 0:
			return grey("Not everything can be compared yet.").withReason(unknown[0])
		}
		return green(figure, "")
	})
}

// judgementOf returns the governor's judgement of a market. Its state is empty if there is none.
func judgementOf(row Market, g api.Governor) api.GovernorMarket {
	if i := slices.IndexFunc(g.Markets, func(m api.GovernorMarket) bool { return m.Market == row.Name }); i >= 0 {
		return g.Markets[i]
	}
	return api.GovernorMarket{Market: row.Name}
}

// isTooRare reports whether a market of connections has no two months with one. They may never come.
func isTooRare(row Market, m api.GovernorMarket) bool {
	return row.Connections && m.Monthly && m.State == "unknown"
}

func periodOf(series api.GovernorSeries) string {
	if series.Monthly {
		return "month"
	}
	return "week"
}

// changesOf lists the figures that changed by more than the tolerance in the newest comparison.
func changesOf(series api.GovernorSeries) (out []string) {
	if len(series.Judgements) == 0 {
		return nil
	}
	for _, c := range series.Judgements[0].Changes {
		out = append(out, fmt.Sprintf("%s %+.1f %%", c.Figure, float64(c.Ppm)/10_000))
	}
	return out
}

// mayGoLive demands that each market is steady in its rehearsal, or else in its live figures. It only names one that
// changed after a rehearsal: that goes on, because another rehearsal would stop the payment of new readings.
func mayGoLive(s *Snapshot) Verdict {
	return ofMarkets(s, governorOf, func(_ *Node, used []Market, g api.Governor) Verdict {
		var steady, changed, unsteady, unknown, rare []string
		live := 0
		for _, row := range used {
			m := judgementOf(row, g)
			isLive, unrehearsed := m.Stage == "live", ""
			if isLive && !row.Rehearsed {
				unrehearsed = ", which went live without a rehearsal"
			}
			switch {
			case m.State == "steady" && isLive:
				live++
			case m.State == "steady":
				steady = append(steady, m.Market)
			case m.State == "unsteady" && isLive && row.Rehearsed:
				live, changed = live+1, append(changed, named(m))
			case m.State == "unsteady" && len(changesOf(m.GovernorSeries)) == 0:
				unknown = append(unknown, "more epochs without a change in "+m.Market)
			case m.State == "unsteady":
				unsteady = append(unsteady, named(m)+unrehearsed)
			case isTooRare(row, m):
				rare = append(rare, m.Market)
			default:
				unknown = append(unknown, "two "+periodOf(m.GovernorSeries)+"s of "+m.Market+unrehearsed)
			}
		}
		v := green(fmt.Sprintf("%d live, %d steady in rehearsal, %d not", live, len(steady), len(unsteady)+len(unknown)), "")
		if len(changed) > 0 {
			v.Figure += "; look at " + firstNames(changed)
		}
		if len(rare) > 0 {
			v.Figure += "; too few months to judge " + firstNames(rare)
		}
		if len(rare) == len(used) {
			v.State = Grey
		}
		if len(unknown) > 0 {
			v = greyWith(v.Figure, "The figures are judged once they can be compared. That takes "+firstNames(unknown)+".")
		}
		if len(unsteady) > 0 {
			v = red(v.Figure, "Not steady: "+firstNames(unsteady)+".").withReason(v.Reason)
		}
		if len(steady) > 0 {
			v = v.withReason("The admins can let " + firstNames(steady) + " go live.")
		}
		return v
	})
}

// named returns the name of a market with its changes.
func named(m api.GovernorMarket) string {
	changes := changesOf(m.GovernorSeries)
	if len(changes) == 0 {
		return m.Market
	}
	return m.Market + " (" + firstNames(changes) + ")"
}
