package conditions

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

const (
	// maxFindings bounds the findings of one kind about the meters of one provider in a market. The others
	// are counted.
	maxFindings = 50

	// fruitless is the number of readings without credit after which a meter's provider should
	// look, and missing the number of expected readings that did not come.
	fruitless, missing = 3, 4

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
			late := r.State == oracle.ReadingPending && s.Height() >= r.AcceptedHeight+max(m.ExpiryBlocks/stalledQuarter, 1)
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
				"In market %s, %s for the votes of the oracles. A reading without a quorum expires, and nothing is paid until a later one is accepted.", m.ID, counted(waiting, "reading", "waits", "wait"))})
		}
	}
	return found
}

// metersNotCounting finds meters that send readings which credit nothing, or not all of their units.
func (s *Sight) metersNotCounting() []Finding {
	first := s.memory.meters == nil
	if first {
		s.memory.meters = map[string]meterHistory{}
	}
	found := s.eachMeter(func(m oracle.Meter) (Finding, bool) {
		lost := s.memory.meter(m, s.Now(), first).lost
		if m.Uncredited < fruitless && lost == 0 || s.hasEnded(m) || s.missingReadings(m) >= missing || claim.IsClaimed(s.View, m) {
			return Finding{}, false
		}
		if m.Uncredited < fruitless {
			row, _ := s.Oracle().Market(m.Market)
			return exclusionFinding(m, row.Unit, lost), true
		}
		next := "The next accepted one covers their units."
		if !m.HasBase {
			next = "It counts from its first accepted one."
		}
		return Finding{Since: m.BaseMeasuredAt, Sentence: fmt.Sprintf("Meter %s sends, but its last %s credited nothing. %s", m.ID, phrase.Count(m.Uncredited, "reading"), next)}, true
	})
	for i := range found {
		m, known := s.Oracle().Meter(found[i].Object)
		if !known || !m.HasBase || m.Uncredited < fruitless || s.Rejected == nil {
			continue
		}
		if last, known := s.Rejected(m.ID); known {
			market, _ := s.Oracle().Market(m.Market)
			found[i].addFall(m, market.Unit, last)
		}
	}
	return found
}

// exclusionFinding describes a meter whose last reading has lost units. That reading was accepted, so the list of
// rejected ones lacks it.
func exclusionFinding(m oracle.Meter, unit string, lost uint64) Finding {
	return Finding{
		Since: m.BaseMeasuredAt,
		Sentence: fmt.Sprintf("Meter %s sends more than the oracles believe: they excluded %s %s of its last reading, which are not paid.",
			m.ID, phrase.Decimal(lost, m.Decimals), unit),
		Advice: &Advice{
			Actor: waiting.Provider, Command: "tallyvault explain " + phrase.Quote("meter/"+m.ID),
			Runbook: "energy-stalled.md#a-meter-sends-and-nothing-counts",
		},
	}
}

// addFall says that the counter of a meter fell, if that is why its last reading did not count. The provider
// cannot help then.
func (f *Finding) addFall(m oracle.Meter, unit string, last api.Reading) {
	if last.Reason != string(oracle.Decreasing) || last.Register == nil || uint64(*last.Register) >= m.BaseRegister {
		return
	}
	value := func(n uint64) string { return phrase.Quantity(phrase.Decimal(n, m.Decimals), unit) }
	f.Sentence = fmt.Sprintf("The counter of meter %s fell from %s to %s, and its last %s earned nothing. Was the meter replaced? Ask an admin to record it.",
		m.ID, value(m.BaseRegister), value(uint64(*last.Register)), phrase.Count(m.Uncredited, "reading"))
	f.Advice = &Advice{Actor: admins, Command: "tallyvault meter exchange --meter " + phrase.Quote(m.ID) + " --register FIRST_VALUE --measured-at TIME --post", Runbook: "meter-exchange.md"}
}

// silentMeters finds meters whose readings have stopped.
func (s *Sight) silentMeters() []Finding {
	return s.eachMeter(func(m oracle.Meter) (Finding, bool) {
		last := s.lastSent(m)
		if owner, _ := s.Oracle().Provider(m.Provider); !owner.Active { // its readings are refused
			return Finding{}, false
		}
		if !m.HasBase || s.hasEnded(m) || s.missingReadings(m) < missing || cluster.TakenAway(m.IntervalMs, s.Now()-last) || claim.IsMonthly(s.View, m.Market) {
			return Finding{}, false
		}
		return Finding{Since: last, Sentence: fmt.Sprintf("Meter %s has sent nothing since %s, and should every %s.", m.ID, waiting.Date(last), phrase.Duration(m.IntervalMs))}, true
	})
}

// hasEnded reports whether nobody expects further readings of a meter.
func (s *Sight) hasEnded(m oracle.Meter) bool {
	return waiting.IsRetired(m, s.Now()) || waiting.IsComplete(m)
}

// lastSent returns when a meter last sent a reading, whether or not it counted.
func (s *Sight) lastSent(m oracle.Meter) int64 {
	last := max(m.BaseMeasuredAt, s.memory.meters[m.ID].sentAt)
	if m.Pending > 0 {
		newest, _ := s.Oracle().NewestReadingOfMeter(m.ID)
		last = max(last, newest.MeasuredAt)
	}
	return last
}

// missingReadings returns how many readings a meter should have sent since its last one.
func (s *Sight) missingReadings(m oracle.Meter) int64 {
	row, _ := s.Oracle().Market(m.Market)
	return (s.Now() - s.lastSent(m) - row.SkewMs) / m.IntervalMs
}

// eachMeter returns the findings of meters. Of one provider in a market it names the first ones, and counts the others.
func (s *Sight) eachMeter(find func(oracle.Meter) (Finding, bool)) (found []Finding) {
	named, unnamed := map[Records]int{}, map[Records][]string{}
	s.Oracle().Meters("", func(m oracle.Meter) bool {
		f, bad := find(m)
		if !bad {
			return true
		}
		f.Object, f.Records = m.ID, Records{m.Market, m.Provider, m.Payer}
		owner := Records{Market: m.Market, Provider: m.Provider}
		if named[owner] < maxFindings {
			named[owner]++
			found = append(found, f)
		} else {
			unnamed[owner] = append(unnamed[owner], m.ID)
		}
		return true
	})
	for owner, meters := range unnamed {
		text := fmt.Sprintf("The same is true of %s of %s more.", phrase.Count(uint64(len(meters)), "meter"), owner.Provider)
		found = append(found, Finding{Object: owner.Provider, Sentence: text, More: meters, Records: owner})
	}
	return sorted(found)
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

// overdueDisputes counts the disputes that the admins should have decided.
func (s *Sight) overdueDisputes() []Finding {
	overdue, since := uint64(0), int64(0)
	for m := range s.Oracle().Markets {
		s.Oracle().Disputes(m.ID, 0, func(d oracle.Dispute) bool {
			if s.Height() >= d.Overdue {
				if at := s.since(d.Overdue); overdue == 0 || at < since {
					since = at
				}
				overdue++
			}
			return true
		})
	}
	if overdue == 0 {
		return nil
	}
	return []Finding{{Object: Committee, Since: since, Sentence: counted(overdue, "dispute", "is", "are") + " overdue for a decision. Without one, the disputer loses the claim."}}
}
