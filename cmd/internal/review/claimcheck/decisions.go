package claimcheck

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A Decision upholds some units of a dispute, by the admins or by an agreement of the parties.
type Decision struct {
	Dispute api.Dispute
	Upheld  uint64
	Reason  string // that of the dispute, unless the admins correct it
}

// MovesStart reports whether a decision changes the base or the excluded total of its meter.
func (d Decision) MovesStart() bool { return d.Upheld > 0 && d.Reason != oracle.NotOwed }

func (d Decision) objection(format string, args ...any) Objection {
	subject := "meter " + d.Dispute.Meter
	if d.Dispute.Claim != "" {
		subject = d.Dispute.Claim + ", " + subject
	}
	return Objection{uint64(d.Dispute.Number), subject + ": " + fmt.Sprintf(format, args...)}
}

// OpenVotes finds the decisions that would change a verdict on which only some oracles have voted.
func OpenVotes(s State, decisions []Decision) (found []Objection) {
	for _, d := range decisions {
		m, claimed := s.Meters[d.Dispute.Meter]
		open := s.Open[d.Dispute.Meter]
		voted := slices.IndexFunc(open, func(r api.Reading) bool { return len(r.Votes) > 0 })
		if !claimed || !d.MovesStart() || voted < 0 || s.expectsRefund(d, open[voted]) {
			continue
		}
		found = append(found, d.objection("this would change the verdict on %s, which waits for %s. Do this when that row is decided, or sent again",
			nameOf(m, open[voted]), s.missingVotes(open[voted])))
	}
	return found
}

// expectsRefund reports whether the votes on a reading hold after a decision too. A gateway's reading has a counter and
// no units, so after a false reading it is meant to count the refunded ones.
func (s State) expectsRefund(d Decision, r api.Reading) bool {
	return d.Reason == oracle.FalseReading && s.IsSteady && !IsStated(r)
}

// missingVotes names the oracles for which a reading waits. A node of an older release does not state its electorate.
func (s State) missingVotes(r api.Reading) string {
	missing := r.Awaits
	if missing == nil {
		for _, o := range s.Market.Oracles {
			if !slices.ContainsFunc(r.Votes, func(v api.Vote) bool { return v.Oracle == o.Oracle }) {
				missing = append(missing, o.Oracle)
			}
		}
	}
	if len(missing) == 0 {
		return "an earlier reading"
	}
	return "the vote of " + phrase.List(missing, "and")
}

// Excluded follows the units that are still excluded through the decisions of one run.
type Excluded map[string]uint64 // the units that earlier decisions restore, by meter

// Restore returns how many of some units a contest can still restore, and records them as restored.
func (e Excluded) Restore(d api.Dispute, m api.Meter, units uint64) uint64 {
	var left uint64
	switch {
	case d.StillExcluded != nil:
		left = uint64(*d.StillExcluded)
	case m.Highest > 0 && m.Base != nil: // An older node does not state it. Only the verdict on a house lowers a total.
		left = uint64(m.Base.Excluded)
	default:
		return units
	}
	units = min(units, left-min(left, e[d.Meter]))
	e[d.Meter] += units
	return units
}

// Excesses finds the contests that are upheld for more than the units that are still excluded.
func Excesses(s State, decisions []Decision) (found []Objection) {
	excluded := Excluded{}
	for _, d := range decisions {
		m, claimed := s.Meters[d.Dispute.Meter]
		if !claimed || d.Reason != oracle.WronglyExcluded {
			continue
		}
		if most := excluded.Restore(d.Dispute, m, d.Upheld); most < d.Upheld {
			quantity := quantityOf(m)
			found = append(found, d.objection("this upholds %s, but only %s are still excluded after a later verdict. The admins uphold no more than that, or dismiss the contest",
				quantity(d.Upheld), quantity(most)))
		}
	}
	return found
}

// Consequences describes what decisions do to other months. agreements are by pair, such as grant/sola.
func Consequences(s State, decisions []Decision, agreements map[string]api.Agreement, money phrase.Money) (found []Objection) {
	doubted := map[string]bool{} // meters with a false reading among the decisions so far
	for _, d := range decisions {
		m, claimed := s.Meters[d.Dispute.Meter]
		if !claimed || !d.MovesStart() || m.Base == nil {
			continue
		}
		if d.Reason == oracle.WronglyExcluded {
			if agreements[m.Payer+"/"+m.Provider].Ceiling != "" && (doubted[m.Meter] || m.Base.Refunded > m.Waiting) {
				found = append(found, d.objection("it had a false reading since its last verdict, so restored units above the ceiling are FORFEITED. %s can claim them again",
					m.Provider))
			}
			continue
		}
		if m.Waiting > 0 && !doubted[m.Meter] {
			found = append(found, d.objection("a false reading FORFEITS its %s (%s) that wait above the ceiling. The reason not_owed keeps them: --reason not_owed",
				quantityOf(m)(uint64(m.Waiting)), money.Amount(m.WaitingGross)))
		}
		if open := s.Open[m.Meter]; len(open) > 0 && IsStated(open[0]) && !doubted[m.Meter] {
			found = append(found, d.objection("a false reading returns its row of %s, and %s must send that month again", nameOf(m, open[0]), m.Provider))
		}
		doubted[m.Meter] = true
	}
	return found
}
