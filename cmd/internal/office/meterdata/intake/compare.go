package intake

import (
	"slices"
)

// Finding is the kind of a [Difference].
type Finding string

// The findings.
const (
	agreed Finding = ""
	// Missing units are in the file, but not in the cluster.
	Missing Finding = "missing"
	// Displaced units are missing because a reading with late units has taken the place of their readings.
	Displaced Finding = "displaced"
	// AboveCapacity units are missing, but the meter cannot have counted as many as the file has.
	AboveCapacity Finding = "above_capacity"
	// BeforeStart units are missing, but from before the meter's start or exchange.
	BeforeStart Finding = "before_start"
	// Unknown units may be missing: the cluster counts them only together with a time that the file lacks.
	Unknown Finding = "unknown"
	// Unchecked units are in the same state, but nothing suggests that they are missing.
	Unchecked Finding = "unchecked"
	// Surplus units are in the cluster, but not in the file.
	Surplus Finding = "surplus"
)

// Difference is a period in which a file and the cluster do not agree. Quantities are register units.
type Difference struct {
	Finding Finding `json:"finding"`
	From    int64   `json:"from"`
	To      int64   `json:"to"`
	File    uint64  `json:"file"`
	Cluster uint64  `json:"cluster"`
	Units   uint64  `json:"units"`           // that the finding concerns
	Added   uint64  `json:"added,omitempty"` // by [Plan.Add]
	// NeedsFrom and NeedsTo are the period that a file must cover to decide about unknown or unchecked units.
	NeedsFrom int64 `json:"needs_from,omitempty"`
	NeedsTo   int64 `json:"needs_to,omitempty"`
	// OfRegister means that the file and the cluster both have the device's own register.
	OfRegister bool `json:"-"`
}

// CoveredFrom returns the start of the file, if it has intervals up to the mark.
func (p Plan) CoveredFrom() (from int64, isCovered bool) {
	if len(p.covered) == 0 {
		return 0, false
	}
	return p.covered[0].from, true
}

// IsWholeRegister reports whether the file has all the time from the start of the meter's register to the mark, and
// arrives at the same value. It then needs no ledger, which is long for a file of a whole year.
func (p Plan) IsWholeRegister(rebasedAt int64) bool {
	return p.agrees && p.covered[0].from == rebasedAt && len(splitBy(p.covered, hasGap)) == 1
}

// Compare compares the file's intervals up to the mark with the cluster.
func (p Plan) Compare(l Ledger) (list []Difference) {
	known := slices.DeleteFunc(slices.Clone(p.covered), func(i interval) bool { return i.from < l.KnownFrom })
	for _, gapless := range splitBy(known, hasGap) {
		for _, r := range l.runsOf(gapless) {
			list = append(list, r.compare(l)...)
		}
	}
	if p.hasScaleOf(l) {
		return p.withoutCorrected(l, list)
	}
	return list
}

// HasLate reports whether later readings have units of the intervals up to the mark.
func (p Plan) HasLate(l Ledger) bool {
	return len(p.covered) > 0 && slices.ContainsFunc(l.entries, func(e entry) bool { return e.isLate && e.overlaps(periodOf(p.covered)) })
}

func hasGap(a, b interval) bool { return a.to != b.from }

// splitBy cuts a list between neighbours that are apart.
func splitBy[T any](list []T, areApart func(a, b T) bool) (parts [][]T) {
	begin := 0
	for i := range list {
		if i+1 == len(list) || areApart(list[i], list[i+1]) {
			parts, begin = append(parts, list[begin:i+1]), i+1
		}
	}
	return parts
}

func periodOf(intervals []interval) period {
	return period{intervals[0].from, intervals[len(intervals)-1].to}
}
