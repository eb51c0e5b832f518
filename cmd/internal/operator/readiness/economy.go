package readiness

import (
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

func governorOf(n *Node) Answer[api.Governor] { return n.Governor }

// economySteady judges the newest comparison of all markets together.
func economySteady(s *Snapshot) Verdict {
	return agreed(s, governorOf, func(_ *Node, g api.Governor) Verdict {
		e := g.Economy
		if e == nil || e.State == "unknown" || len(e.Judgements) == 0 {
			v := grey("There are no two weeks to compare yet.")
			if e != nil {
				v = v.withReason(plain(e.Advice))
			}
			return v
		}
		changed := changesOf(*e)
		figure := phrase.Count(uint64(len(changed)), "changed figure")
		if len(changed) > 0 {
			return red(figure, "Against the week before: "+firstNames(changed)+".")
		}
		return green(figure, "")
	})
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

// mayGoLive evaluates the markets in rehearsal that have a meter. It only names live ones that changed: they go on,
// because a rehearsal would stop the payment of new readings.
func mayGoLive(s *Snapshot) Verdict {
	return agreed(s, governorOf, func(n *Node, g api.Governor) Verdict {
		m := stagesOf(n.Markets.Value, g)
		v := green(fmt.Sprintf("%d live, %d steady in rehearsal, %d not", m.live, len(m.steady), len(m.unsteady)+len(m.unknown)), "")
		if len(m.changed) > 0 {
			v.Figure += "; look at " + firstNames(m.changed)
		}
		if m.live+len(m.steady)+len(m.unsteady)+len(m.unknown) == 0 {
			return grey("No market has a meter yet.")
		}
		if len(m.unknown) > 0 {
			v.State = Grey
			v = v.withReason("There are no two weeks to compare yet in " + firstNames(m.unknown) + ".")
		}
		if len(m.unsteady) > 0 {
			v.State = Red
			v = v.withReason("Not steady in rehearsal: " + firstNames(m.unsteady) + ".")
		}
		if len(m.steady) > 0 {
			v = v.withReason("The admins can let " + firstNames(m.steady) + " go live.")
		}
		return v
	})
}

// stages has the names of markets with a meter.
type stages struct {
	live                      int
	changed                   []string // live ones that are not steady
	steady, unsteady, unknown []string // in rehearsal
}

func stagesOf(markets []Market, g api.Governor) (out stages) {
	used := map[string]bool{}
	for _, m := range markets {
		used[m.Name] = m.Meters
	}
	for _, m := range g.Markets {
		switch {
		case !used[m.Market]:
			continue
		case m.Stage == "live":
			out.live++
			if m.State == "unsteady" {
				out.changed = append(out.changed, named(m))
			}
		case m.State == "steady":
			out.steady = append(out.steady, m.Market)
		case m.State == "unsteady":
			out.unsteady = append(out.unsteady, named(m))
		default:
			out.unknown = append(out.unknown, m.Market)
		}
	}
	return out
}

// named returns the name of a market with its changes.
func named(m api.GovernorMarket) string {
	changes := changesOf(m.GovernorSeries)
	if len(changes) == 0 {
		return m.Market
	}
	return m.Market + " (" + firstNames(changes) + ")"
}

// The objectives of providers.
const (
	maxLatency      = 5 * time.Second
	minAvailability = 950_000 // millionths
)

// silentMeters returns the meters that a node reports as silent.
func silentMeters(n *Node) (names []string) {
	for _, c := range n.Conditions {
		if c.Condition == api.MeterSilent {
			names = append(names, c.Object)
		}
	}
	return names
}

// providersDeliver judges the providers from which readings are expected, and the silent meters: among many, one
// hardly changes the share that its provider delivers.
func providersDeliver(s *Snapshot) Verdict {
	return agreed(s, func(n *Node) Answer[[]api.ProviderService] { return n.Services }, func(n *Node, list []api.ProviderService) Verdict {
		expected, late := 0, []string(nil)
		for _, p := range list {
			if p.Expected == 0 || p.AvailabilityPpm == nil {
				continue
			}
			expected++
			name := phrase.Called(p.DisplayName, p.Provider)
			if *p.AvailabilityPpm <= minAvailability {
				late = append(late, fmt.Sprintf("%s delivered %s of its readings", name, phrase.Percent(uint64(*p.AvailabilityPpm)/1_000*1_000)))
			} else if p.LatencyMs != nil && *p.LatencyMs >= maxLatency.Milliseconds() {
				late = append(late, fmt.Sprintf("%s needs %s for a reading", name, phrase.Duration(*p.LatencyMs)))
			}
		}
		silent := silentMeters(n)
		figure := fmt.Sprintf("%d of %s, %s", expected-len(late), phrase.Count(uint64(expected), "provider"), phrase.Count(uint64(len(silent)), "silent meter"))
		v := green(figure, "")
		if len(late) > 0 {
			v = red(figure, firstNames(late)+".")
		}
		if len(silent) > 0 {
			v = red(figure, v.Reason).withReason("Nothing comes from " + firstNames(silent) + ".")
		}
		if v.State == Green && expected == 0 {
			return grey("No reading was expected in the last day.")
		}
		return v
	})
}
