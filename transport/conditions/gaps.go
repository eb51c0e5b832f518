package conditions

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// recentGaps has the gaps of a market that were noticed in the last day, the oldest first. A node that starts reads them
// from its journal, and each round adds the new ones.
type recentGaps struct {
	list []noticedGap
	next uint64 // the first leaf that is not read
}

type noticedGap struct {
	oracle.Gap
	at int64
}

// metersWithGaps finds the meters that got the lowest price for a reading in the last day.
func (s *Sight) metersWithGaps() []Finding {
	byMeter, since := map[string][]oracle.Gap{}, map[string]int64{}
	for market := range s.Oracle().Markets {
		for _, g := range slices.Backward(s.recentGaps(market.ID)) {
			byMeter[g.Meter], since[g.Meter] = append(byMeter[g.Meter], g.Gap), g.at
		}
	}
	list := newShortlist("meter", byProvider)
	for _, id := range slices.Sorted(maps.Keys(byMeter)) {
		m, _ := s.Oracle().Meter(id)
		list.add(id, m, func() Finding {
			return Finding{Since: since[id], Sentence: fmt.Sprintf("Meter %s was paid for gaps in the last day: %s.", id, waiting.GapsText(s.View, m, byMeter[id]))}
		})
	}
	return list.findings()
}

func (s *Sight) recentGaps(market string) []noticedGap {
	if s.Gaps == nil || !s.Oracle().Series(market).Exists() {
		return nil
	}
	if s.memory.gaps == nil {
		s.memory.gaps = map[string]recentGaps{}
	}
	recent, since := s.memory.gaps[market], s.Now()-waiting.RecentGapsMs
	notices, next := s.Gaps(market, recent.next, since)
	list := slices.DeleteFunc(recent.list, func(g noticedGap) bool { return g.at <= since })
	for _, n := range notices {
		if gap, is := n.Gap(); is {
			list = append(list, noticedGap{gap, n.At})
		}
	}
	s.memory.gaps[market] = recentGaps{list, next}
	return list
}
