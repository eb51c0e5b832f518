package oracle

import (
	"cmp"
	"slices"
	"strings"
)

// The reasons for which an oracle excludes units of a register. The set is closed.
const (
	ExcludedRate  = "rate"
	ExcludedStep  = "step"
	ExcludedNight = "night"
	ExcludedDark  = "dark"

	// A verifier's reasons, from rules 2 on.
	ExcludedNotFound   = "not_found"
	ExcludedNotWorking = "not_working"
	ExcludedDuplicate  = "duplicate"
	ExcludedIneligible = "ineligible"
	ExcludedNoEvidence = "no_evidence"
	ExcludedSample     = "sample"
)

// ValidExclusionReason reports whether an oracle can state the reason under the newest rules.
func ValidExclusionReason(reason string) bool { return validExclusionReason(reason, true) }

func validExclusionReason(reason string, rules2 bool) bool {
	switch reason {
	case ExcludedRate, ExcludedStep, ExcludedNight, ExcludedDark:
		return true
	case ExcludedNotFound, ExcludedNotWorking, ExcludedDuplicate, ExcludedIneligible, ExcludedNoEvidence, ExcludedSample:
		return rules2
	}
	return false
}

// Exclusion is the excluded total that an oracle states for a meter with a reading that it
// accepts: the units of the register that do not count, from the last rebase on.
type Exclusion struct {
	Number, Total uint64
	Reason        string
}

// StatedExclusion is the exclusion that a member of the electorate stated.
type StatedExclusion struct {
	Member uint8
	Total  uint64
	Reason string
}

// excludedTotal is the result of the votes on an accepted reading.
type excludedTotal struct {
	total  uint64
	reason string // empty if the total is that of the meter
	state  totalState
	below  uint64 // the weight that accepts the reading with a lower total
	by     uint64 // mask of the members that stated the total or a higher one
}

// totalState is the state of the votes on a total.
type totalState uint8

const (
	totalOpen   totalState = iota // missing votes could change the result
	totalAgreed                   // the reading closes with the total
	totalFailed                   // too little weight excludes the units, and too little accepts them
)

// own returns the meter's excluded total at a register, as if no oracle stated one. If the
// register fell, the total falls by as much.
func (p point) own(register uint64) uint64 {
	return p.excluded - min(p.excluded, p.register-min(p.register, register))
}

// excluded returns the excluded total that a reading gives its meter: the smallest one that
// accepting members with the required weight state or undercut. A member that stated none
// agrees with the meter's own. No total takes back units that were credited before.
//
// Excluded units are lost for ever, while the units of a rejected reading are only left to the
// next one. So a total above the meter's own needs members that could have outvoted the
// reading. Otherwise one oracle with little weight could exclude everything as soon as another
// one rejects.
func excluded(base point, row liveRow, e *Electorate) excludedTotal {
	own := base.own(row.sub.register)
	if row.details == nil || len(row.details.exclusions) == 0 {
		// Members with the required weight agree. They have more than half of all weight, so
		// the others cannot lower the total.
		return excludedTotal{total: own, state: totalAgreed}
	}
	most := row.sub.register - base.counted()
	accept := e.weigh(row.accept)
	votes := []excludedVote{{total: own, weight: accept}}
	for _, x := range row.details.exclusions {
		weight := e.Members[x.Member].Weight
		votes[0].weight -= weight
		if total := min(x.Total, most); total != own {
			votes = append(votes, excludedVote{total, weight, x.Reason})
		} else {
			votes[0].weight += weight
		}
	}
	slices.SortFunc(votes, func(a, b excludedVote) int {
		return cmp.Or(cmp.Compare(a.total, b.total), strings.Compare(a.reason, b.reason))
	})
	var out excludedTotal
	var sum uint64
	for i, v := range votes {
		if i == 0 || v.total != votes[i-1].total {
			out = excludedTotal{total: v.total, reason: v.reason, below: sum}
		}
		if sum += v.weight; sum >= e.Required {
			break
		}
	}
	for _, x := range row.details.exclusions {
		if min(x.Total, most) >= out.total {
			out.by |= 1 << x.Member
		}
	}
	out.decide(own, e.Total-accept-e.weigh(row.reject), e)
	return out
}

// decide sets the state of a total, given the meter's own one and the weight that has not
// voted.
func (x *excludedTotal) decide(own, missing uint64, e *Electorate) {
	lowest := x.total == 0 || x.below+missing < e.Required
	against, blocking := e.weigh(x.by), e.Total-e.Required
	switch {
	case lowest && (x.total <= own || against > blocking):
		x.state = totalAgreed
	case lowest && against+missing <= blocking:
		x.state = totalFailed
	}
}

// excludedVote is a total with the weight that stated it.
type excludedVote struct {
	total, weight uint64
	reason        string
}
