package explorer

import "github.com/tallyvault/tallyvault/transport/api"

// steadiness shows whether the figures of a market, or of all markets, are steady from week to week.
type steadiness struct{ api.GovernorSeries }

// Class and Word are for the template "state".
func (s steadiness) Class() string {
	switch s.State {
	case "steady":
		return "ok"
	case "unsteady":
		return "wait"
	}
	return "soft"
}

func (s steadiness) Word() string {
	switch s.State {
	case "steady":
		return "steady"
	case "unsteady":
		return "not steady"
	}
	return "not known yet"
}

// steadiness reads the judgements of one market, or of all, by name. The one of all together has no name.
func (v *visit) steadiness(market string) map[string]steadiness {
	out := map[string]steadiness{}
	g := part(v, api.GetGovernor, stale("market", market), notComputed)
	if g == nil {
		return out
	}
	if g.Economy != nil {
		out[""] = steadiness{*g.Economy}
	}
	for _, m := range g.Markets {
		out[m.Market] = steadiness{m.GovernorSeries}
	}
	return out
}
