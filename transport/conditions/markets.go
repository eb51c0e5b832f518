package conditions

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// oracleSilence is the time for a late vote. A far agent needs up to eight round trips for one.
	oracleSilence = 5 * time.Second

	minOutvoted    = 5
	outvotedShare  = 10 // one tenth
	stalledQuarter = 4
)

// counted returns a number of things with a verb.
func counted(n uint64, noun, one, many string) string {
	return phrase.Count(n, noun) + " " + phrase.Verb(n, one, many)
}

// votedUpTo returns the highest reading on which, or on a later one, oracles with enough weight for a
// quorum have voted.
func (s *Sight) votedUpTo(market string) uint64 {
	type vote struct{ highest, weight uint64 }
	var votes []vote
	newest, _ := s.Oracle().Electorate(market, 0)
	for _, m := range newest.Members {
		if r, known := s.Oracle().OracleRecord(market, m.Oracle); known {
			votes = append(votes, vote{r.Highest, m.Weight})
		}
	}
	slices.SortFunc(votes, func(a, b vote) int { return cmp.Compare(b.highest, a.highest) })
	weight := uint64(0)
	for _, v := range votes {
		if weight += v.weight; weight >= newest.Required {
			return v.highest
		}
	}
	return 0
}

// stalledMarkets finds markets whose oldest open reading has waited for too long. Readings that wait
// for an earlier one of their meter do not count. Nor do those that the oracles have passed over: they
// abstain from strange readings, and one provider must not raise an alarm for the whole market.
func (s *Sight) stalledMarkets() (found []Finding) {
	for m := range s.Oracle().Markets {
		waiting, since, passed := uint64(0), int64(0), s.votedUpTo(m.ID)
		s.Oracle().LiveReadings(m.ID, 0, func(r oracle.Reading) bool {
			late := r.State == oracle.ReadingPending && s.hasWaited(r)
			if meter, _ := s.Oracle().Meter(r.Meter); late && r.Number > passed && !claim.IsClaimed(s.View, meter) {
				if waiting == 0 {
					since = r.AcceptedAt
				}
				waiting++
			}
			return late || r.State != oracle.ReadingPending // the next ones came later
		})
		if waiting > 0 {
			found = append(found, Finding{Object: m.ID, Since: since, Sentence: fmt.Sprintf(
				"In market %s, %s for the votes of the oracles. A reading without a quorum expires, and nothing is paid until a later one is accepted. "+
					"If the agents run, they may lack a reference.", m.ID, counted(waiting, "reading", "waits", "wait"))})
		}
	}
	return found
}

// silentOracles finds oracles without which readings were decided since they last voted.
func (s *Sight) silentOracles() []Finding {
	return s.eachOracle(func(m oracle.Market, r oracle.OracleRecord, h *oracleHistory) string {
		patience := oracleSilence + api.GatherTime(m.Mode, m.ExpiryBlocks, m.BatchIntervalBlocks, int64(s.Genesis().BlockMs))
		if h.silentSince == 0 || s.ms()-h.silentSince < patience.Milliseconds() {
			return ""
		}
		return fmt.Sprintf("Oracle %s does not vote in market %s: %s decided without it.", r.Oracle, m.ID, counted(r.Silent-h.silentBefore, "reading", "was", "were"))
	}, func(_ oracle.OracleRecord, h *oracleHistory) int64 { return h.silentSince })
}

// outvotedOracles finds oracles that often vote against the others.
func (s *Sight) outvotedOracles() []Finding {
	return s.eachOracle(func(m oracle.Market, r oracle.OracleRecord, h *oracleHistory) string {
		outvoted, votes := r.Outvoted-h.hourAgo.Outvoted, r.Outvoted+r.InTime-h.hourAgo.Outvoted-h.hourAgo.InTime
		if outvoted < minOutvoted || outvoted*outvotedShare <= votes {
			return ""
		}
		return fmt.Sprintf("Oracle %s was outvoted on %d of its last %s in market %s.", r.Oracle, outvoted, phrase.Count(votes, "vote"), m.ID)
	}, func(oracle.OracleRecord, *oracleHistory) int64 { return 0 })
}

// contradictoryOracles finds oracles that contradicted themselves since the admins set their weight.
func (s *Sight) contradictoryOracles() []Finding {
	return s.eachOracle(func(m oracle.Market, r oracle.OracleRecord, _ *oracleHistory) string {
		if r.Contradicted == 0 {
			return ""
		}
		return fmt.Sprintf("Oracle %s contradicted itself in market %s, on %s in all. Set its weight: to 0, or to the present one if it can explain that.",
			r.Oracle, m.ID, phrase.Count(r.Equivocations, "reading"))
	}, func(r oracle.OracleRecord, _ *oracleHistory) int64 { return s.since(r.Contradicted) })
}

// eachOracle returns the findings of the oracles that have weight.
func (s *Sight) eachOracle(say func(oracle.Market, oracle.OracleRecord, *oracleHistory) string, since func(oracle.OracleRecord, *oracleHistory) int64) (found []Finding) {
	for m := range s.Oracle().Markets {
		newest, _ := s.Oracle().Electorate(m.ID, 0)
		for _, member := range newest.Members {
			record, known := s.Oracle().OracleRecord(m.ID, member.Oracle)
			history := s.memory.oracles[m.ID+"/"+member.Oracle]
			if !known || history == nil {
				continue
			}
			if sentence := say(m, record, history); sentence != "" {
				found = append(found, Finding{Object: member.Oracle, Since: since(record, history), Sentence: sentence, Records: Records{Market: m.ID, Provider: member.Oracle}})
			}
		}
	}
	return found
}
