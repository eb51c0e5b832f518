package conditions

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

const (
	// repeatedExclusions is the number of readings with exclusions from which a payer should look.
	repeatedExclusions = 3
	// maxNamed bounds the settlements or meters that one sentence names.
	maxNamed = 5
)

// exclusions sums up a meter's span and its settlements that are not released.
type exclusions struct {
	readings int // with an exclusion
	causes   map[string]bool
	units    uint64
	// No dispute concerns these units of the newest settlement or span.
	undisputed uint64

	// The provider can still claim these of the units.
	claimable uint64
	claim     disputable
	// The payer can still dispute this money.
	held disputable
}

// disputable is money in dispute windows.
type disputable struct {
	gross oracle.Amount
	ends  uint64   // the earliest height at which one of the windows can end
	names []string // of the first settlements
	more  uint64
}

// add adds money of a settlement, or of a span if its number is zero.
func (d *disputable) add(set oracle.Settlement, gross oracle.Amount, ends uint64) {
	d.gross = d.gross.Add(gross)
	if d.ends == 0 || ends < d.ends {
		d.ends = ends
	}
	switch {
	case len(d.names) == maxNamed:
		d.more++
	case set.Number == 0:
		d.names = append(d.names, "the meter's next settlement")
	default:
		d.names = append(d.names, "settlement "+fsm.NumberKey(set.Market, set.Number))
	}
}

// deadline names the settlements and the end of the first window.
func (s *Sight) deadline(d disputable) string {
	names := d.names
	if d.more > 0 {
		names = append(slices.Clip(names), phrase.Number(d.more)+" more (tallyvault settlements lists them)")
	}
	return phrase.List(names, "and") + " by " + waiting.Date(waiting.TimeOf(s.View, d.ends))
}

// because continues a sentence with the causes, if they are known.
func (x *exclusions) because() string {
	if len(x.causes) == 0 {
		return ""
	}
	return ", because " + phrase.List(slices.Sorted(maps.Keys(x.causes)), "and")
}

// count counts the readings that raised an excluded total: at least one, also if the list was not read.
func (x *exclusions) count(total uint64, readings []oracle.CreditedReading) {
	raised := 0
	for _, r := range readings {
		if r.Reason == "" {
			continue
		}
		if r.Excluded > total {
			raised++
			x.causes[waiting.Exclusion(r.Reason)] = true
		}
		total = r.Excluded
	}
	x.readings += max(raised, 1)
}

// excludedUnits finds meters with excluded units that their provider can still dispute.
func (s *Sight) excludedUnits() []Finding {
	claimable := func(x *exclusions) bool { return x.claimable > 0 }
	return s.eachExcluded(newShortlist("meter", byProvider), claimable, func(m oracle.Meter, x *exclusions) string {
		return fmt.Sprintf("Meter %s is not paid for %s, worth %s: the oracles excluded them%s. "+
			"To claim those that were delivered, dispute %s. Each dispute can take a bond.",
			m.ID, waiting.Units(s.View, m, x.claimable), s.amount(x.claim.gross), x.because(), s.deadline(x.claim))
	})
}

// suspectMeters finds meters with repeated exclusions whose payer can still dispute the other units.
func (s *Sight) suspectMeters() []Finding {
	suspect := func(x *exclusions) bool { return x.readings >= repeatedExclusions && !x.held.gross.IsZero() }
	return s.eachExcluded(newShortlist("meter", byPayer), suspect, func(m oracle.Meter, x *exclusions) string {
		return fmt.Sprintf("Meter %s has repeated exclusions: the oracles excluded %s of %s%s. "+
			"Its other units may be false too, and %s for them are not paid out yet. "+
			"If the meter is faulty, dispute %s, with the reason not_owed.",
			m.ID, waiting.Units(s.View, m, x.units), phrase.Count(uint64(x.readings), "reading"), x.because(),
			s.amount(x.held.gross), s.deadline(x.held))
	})
}

func (s *Sight) amount(a oracle.Amount) string { return s.Money().Phrase().Amount(a.String()) }

// eachExcluded returns a finding for each meter whose exclusions are selected.
func (s *Sight) eachExcluded(list *shortlist, selects func(*exclusions) bool, say func(oracle.Meter, *exclusions) string) []Finding {
	all := s.excluded()
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if x := all[id]; selects(x) {
			m, _ := s.Oracle().Meter(id)
			list.add(id, m, func() Finding { return Finding{Sentence: say(m, x)} })
		}
	}
	return list.findings()
}

// excluded returns the result of sumExclusions for this round.
func (s *Sight) excluded() map[string]*exclusions {
	if s.memory.excluded == nil {
		s.memory.excluded = s.sumExclusions()
	}
	return s.memory.excluded
}

// undisputedLoss returns the units that the settlement of a meter's newest reading has excluded, and that no dispute concerns.
func (s *Sight) undisputedLoss(m oracle.Meter) uint64 {
	if x := s.excluded()[m.ID]; x != nil {
		return x.undisputed
	}
	return 0
}

// sumExclusions returns the sums of the meters with exclusions. The sheet of a claim shows those of its meters.
func (s *Sight) sumExclusions() map[string]*exclusions {
	sums := map[string]*exclusions{}
	s.eachUnreleased(func(set oracle.Settlement, ends uint64) {
		if set.ExcludedAfter <= set.ExcludedBefore {
			return
		}
		m, _ := s.Oracle().Meter(set.Meter)
		if claim.IsClaimed(s.View, m) {
			return
		}
		if sums[m.ID] == nil {
			sums[m.ID] = &exclusions{causes: map[string]bool{}}
		}
		s.addExclusion(sums[m.ID], set, ends)
		if set.Number == 0 || set.ToMeasuredAt == m.BaseMeasuredAt {
			sums[m.ID].undisputed = set.ExcludedAfter - set.ExcludedBefore - set.Reclaimed
		}
	})
	if len(sums) == 0 {
		return sums
	}
	s.eachUnreleased(func(set oracle.Settlement, ends uint64) {
		if x := sums[set.Meter]; x != nil && !set.Rest().Gross.IsZero() {
			x.held.add(set, set.Rest().Gross, ends)
		}
	})
	return sums
}

func (s *Sight) addExclusion(x *exclusions, set oracle.Settlement, ends uint64) {
	x.units += set.ExcludedAfter - set.ExcludedBefore
	x.count(set.ExcludedBefore, s.readingsOf(set))
	if units := s.Oracle().Reclaimable(set, x.claimable); units > 0 && set.Reclaimed == 0 { // a claim for a part gives up the rest
		x.claimable += units
		x.claim.add(set, oracle.PriceOf(units, set.UnitPrice, set.Decimals), ends)
	}
}

// readingsOf returns the readings of a settlement or span that changed the excluded total, and maybe others.
func (s *Sight) readingsOf(set oracle.Settlement) []oracle.CreditedReading {
	if set.Number == 0 {
		return s.Oracle().SpanReadings(set.Meter)
	}
	if s.Exclusions == nil {
		return nil
	}
	list, _ := s.memory.settled.get(fsm.NumberKey(set.Market, set.Number), version{}, func() []oracle.CreditedReading {
		return s.Exclusions(set.Market, set.Number)
	})
	return list
}

// eachUnreleased yields the settlements whose money can be disputed, with the earliest end of their window.
// The spans follow, as settlements with the number zero.
func (s *Sight) eachUnreleased(yield func(set oracle.Settlement, ends uint64)) {
	windows := map[string]uint64{}
	for m := range s.Oracle().Markets {
		windows[m.ID] = m.DisputeWindowBlocks
		recovered := s.WindowEnd(m.ID, 0)
		s.Oracle().Settlements(m.ID, 0, func(set oracle.Settlement) bool {
			switch {
			case set.Released, set.Rehearsal, set.Restores != 0:
			case set.ReleaseHeight == 0: // the window starts with the payer's deposit
				yield(set, s.Height()+m.DisputeWindowBlocks)
			default:
				yield(set, max(set.ReleaseHeight, recovered))
			}
			return true
		})
	}
	s.Oracle().Meters("", func(m oracle.Meter) bool {
		if sp := m.Span; sp.Readings > 0 && !sp.Rehearsal {
			yield(oracle.Settlement{
				Market: m.Market, Meter: m.ID, Decimals: m.Decimals, FromMeasuredAt: sp.FromMeasuredAt,
				ExcludedBefore: sp.FromExcluded, ExcludedAfter: m.Excluded, UnitPrice: sp.UnitPrice, Gross: sp.Gross,
			}, s.Height()+windows[m.Market]) // either party can have it settled now
		}
		return true
	})
}
