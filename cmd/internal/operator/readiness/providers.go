package readiness

import (
	"cmp"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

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

// overdueClaims returns the claims that have not come by their deadline, and those that wait too long for a verdict.
func overdueClaims(n *Node) (missing, undecided []string) {
	for _, c := range n.Conditions {
		switch {
		case c.Condition != api.ClaimOverdue:
		case c.Market == "": // only readings have one
			missing = append(missing, c.Object)
		default:
			undecided = append(undecided, c.Object)
		}
	}
	return missing, undecided
}

// faultOf returns the objective that a provider misses, or "".
func faultOf(p api.ProviderService) string {
	name := phrase.Called(p.DisplayName, p.Provider)
	switch {
	case p.AvailabilityPpm != nil && *p.AvailabilityPpm <= minAvailability:
		return fmt.Sprintf("%s delivered %s of its readings", name, phrase.Percent(uint64(*p.AvailabilityPpm)/1_000*1_000))
	case p.LateMeters > p.Meters/2:
		return fmt.Sprintf("%s sends more than an interval late from %d of %s", name, p.LateMeters, phrase.Count(uint64(p.Meters), "meter"))
	case p.LatencyMs != nil && *p.LatencyMs >= maxLatency.Milliseconds():
		return fmt.Sprintf("%s needs %s from signing to acceptance", name, phrase.Duration(*p.LatencyMs))
	}
	return ""
}

// providersDeliver judges the providers from which readings or claims are expected, and the silent meters: among many, one
// hardly changes the share that its provider delivers.
func providersDeliver(s *Snapshot) Verdict {
	services := func(n *Node) Answer[[]api.ProviderService] {
		return Answer[[]api.ProviderService]{n.Services.Value, cmp.Or(n.Services.Err, n.Claims.Err)}
	}
	return ofMarkets(s, services, func(n *Node, _ []Market, list []api.ProviderService) Verdict {
		claiming := map[string]bool{}
		for _, c := range n.Claims.Value {
			claiming[c.Provider] = true
		}
		judged, faults := 0, []string(nil)
		for _, p := range list {
			if p.Expected == 0 && !claiming[p.Provider] {
				continue
			}
			if judged++; faultOf(p) != "" {
				faults = append(faults, faultOf(p))
			}
		}
		silent := silentMeters(n)
		missing, _ := overdueClaims(n)
		v := green(fmt.Sprintf("%d of %s, %s", judged-len(faults), phrase.Count(uint64(judged), "provider"), phrase.Count(uint64(len(silent)), "silent meter")), "")
		if len(claiming)+len(missing) > 0 {
			v.Figure += ", " + phrase.Count(uint64(len(missing)), "missing claim")
		}
		if len(faults) > 0 {
			v = red(v.Figure, firstNames(faults)+".")
		}
		if len(silent) > 0 {
			v = red(v.Figure, v.Reason).withReason("Nothing comes from " + firstNames(silent) + ".")
		}
		if len(missing) > 0 {
			v = red(v.Figure, v.Reason).withReason("The deadline has passed for the claim " + firstNames(missing) + " (runbooks/fund.md#a-claim-is-overdue).")
		}
		if v.State == Green && judged == 0 {
			return grey("No reading was due in the last day, and no claim has come.")
		}
		return v
	})
}
