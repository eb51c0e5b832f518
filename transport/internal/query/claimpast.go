package query

import (
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

// claimPast finds the losses of a claim's meters in the other months of its agreement.
type claimPast struct {
	index  *statements.Reader
	claims map[string][]claim.Name // by market: those in which any meter has a loss, the oldest first
}

func readPast(index *statements.Reader, own claim.Name) (claimPast, error) {
	past := claimPast{index: index, claims: map[string][]claim.Name{}}
	err := index.Claims(own.Pair(), func(month claim.Month, market string, sums *claim.Sums) {
		if month != own.Month && len(lossesOf(month, sums)) > 0 {
			past.claims[market] = append(past.claims[market], claim.Name{Payer: own.Payer, Provider: own.Provider, Month: month})
		}
	})
	return past, err
}

func (p claimPast) eventsOf(market, meter string) (events []api.ClaimEvent, err error) {
	for _, n := range p.claims[market] {
		sums, err := p.index.ClaimRow(n, meter)
		if err != nil {
			return nil, err
		}
		events = append(events, lossesOf(n.Month, sums)...)
	}
	return events, nil
}

// lossesOf returns the events in the sums of a month.
func lossesOf(month claim.Month, sums *claim.Sums) (events []api.ClaimEvent) {
	add := func(event, reason string, m *claim.Measure) {
		if m != nil && m.Units.Sign() > 0 {
			events = append(events, api.ClaimEvent{Month: month.String(), Event: event, Reason: reason, Units: claimview.Part(m).Units})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sums.Parts)) {
		if reason, is := strings.CutPrefix(name, claim.Struck); is {
			add(api.ClaimStruck, reason, sums.Parts[name])
		}
	}
	add(api.ClaimRefunded, "", sums.Parts[claim.Refunded])
	add(api.ClaimCorrected, "", sums.Parts[claim.Corrected])
	if sums.Returned > 0 {
		events = append(events, api.ClaimEvent{Month: month.String(), Event: api.ClaimReturned})
	}
	return events
}
