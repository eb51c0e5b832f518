package intake

import (
	"cmp"
	"slices"
	"time"
)

// Finding is the kind of a [Difference].
type Finding string

// The findings.
const (
	// Missing units are in the file, but not in the cluster.
	Missing Finding = "missing"
	// Displaced units are missing because a reading with late units has taken the place of their readings.
	Displaced Finding = "displaced"
	// BeforeStart units are missing, but from before the meter's start or exchange.
	BeforeStart Finding = "before_start"
	// Unknown units may be missing: the cluster counts them only together with a time that the file lacks.
	Unknown Finding = "unknown"
	// Unchecked units are in the same state, but the cluster's growth suggests that it has them.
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
}

// ComparesFrom returns the time from which [Plan.Compare] needs a ledger. It needs none for a file that is new, or that
// has all the readings since the meter's register began.
func (p Plan) ComparesFrom(rebasedAt int64) (from int64, needsLedger bool) {
	if len(p.covered) == 0 {
		return 0, false
	}
	from = p.covered[0].from
	return from, !p.agrees || from != rebasedAt || len(splitBy(p.covered, hasGap)) > 1
}

// Compare compares the file's intervals up to the mark with the cluster.
func (p Plan) Compare(l Ledger) (list []Difference) {
	known := slices.DeleteFunc(slices.Clone(p.covered), func(i interval) bool { return i.from < l.KnownFrom })
	for _, gapless := range splitBy(known, hasGap) {
		for _, r := range l.runsOf(gapless) {
			r.isRegister = p.isRegister
			list = append(list, r.compare(l)...)
		}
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

// A run is successive intervals of a file that are compared as a whole, so that more in one makes up for less in another.
type run struct {
	intervals  []interval
	lack       Finding // what it means if the cluster has less
	isRegister bool
}

// runsOf cuts gapless intervals where the meaning of a lack changes.
func (l Ledger) runsOf(gapless []interval) (runs []run) {
	whole := periodOf(gapless)
	special := slices.DeleteFunc(slices.Clone(l.entries), func(e entry) bool {
		return !e.isDisplaced && (!e.isLate || whole.contains(e.period))
	})
	lackIn := func(i interval) Finding {
		switch {
		case i.from < l.Start:
			return BeforeStart
		case slices.ContainsFunc(special, func(e entry) bool { return e.isLate && e.overlaps(i.period) }):
			return Unknown // units were added for a longer period, and nothing says for which of its parts
		case slices.ContainsFunc(special, func(e entry) bool { return e.isDisplaced && e.contains(i.period) }):
			return Displaced
		}
		return Missing
	}
	for _, part := range splitBy(gapless, func(a, b interval) bool { return lackIn(a) != lackIn(b) }) {
		runs = append(runs, run{intervals: part, lack: lackIn(part[0])})
	}
	return runs
}

// unitsIn returns the units of the intervals that overlap a period.
func (r run) unitsIn(p period) (units uint64) {
	for _, i := range r.intervals {
		if i.overlaps(p) {
			units += i.units
		}
	}
	return units
}

// compare returns the differences of one run.
func (r run) compare(l Ledger) (list []Difference) {
	whole := periodOf(r.intervals)
	var pieces []piece
	for _, i := range r.intervals {
		pieces = append(pieces, piece{period: i.period, file: i.units})
	}
	for _, e := range l.entries {
		if !e.overlaps(whole) {
			continue
		}
		counted := piece{period: e.period, least: e.least, most: e.most}
		if !whole.contains(e.period) {
			// Any part of its units may lie outside the file.
			inFile := r.unitsIn(e.period)
			counted.least, counted.most = 0, min(e.most, inFile)
			switch finding := r.judgeGap(l, e, inFile); finding {
			case Missing:
				continue
			case Unknown, Unchecked:
				list = append(list, Difference{Finding: finding, From: e.from, To: e.to, File: inFile, Cluster: e.most, Units: counted.most})
			default:
			}
		}
		pieces = append(pieces, counted)
	}
	if d, differs := r.net(joined(pieces)); differs {
		list = append(list, d)
	}
	return list
}

// A piece is a period with the units of the file and those of the cluster.
type piece struct {
	period
	file, least, most uint64
}

func (p piece) lacks() uint64   { return minus(p.file, p.most) }
func (p piece) exceeds() uint64 { return minus(p.least, p.file) }

// rounding is the difference that imports cause by rounding down: a unit for each day's file, and one for this one.
func (p period) rounding() uint64 {
	const day = 24 * time.Hour
	return 1 + uint64((p.to-p.from+time.Hour.Milliseconds())/day.Milliseconds())
}

// joined merges pieces that overlap, and returns them in order of time.
func joined(pieces []piece) (list []piece) {
	slices.SortFunc(pieces, func(a, b piece) int { return cmp.Compare(a.from, b.from) })
	for _, p := range pieces {
		if len(list) == 0 || list[len(list)-1].to <= p.from {
			list = append(list, p)
			continue
		}
		last := &list[len(list)-1]
		last.to, last.file, last.least, last.most = max(last.to, p.to), last.file+p.file, plus(last.least, p.least), plus(last.most, p.most)
	}
	return list
}

// balance returns the units that pieces lack or exceed together. One of them is zero.
func balance(pieces []piece) (lack, excess uint64) {
	for _, p := range pieces {
		lack, excess = plus(lack, p.lacks()), plus(excess, p.exceeds())
	}
	return minus(lack, excess), minus(excess, lack)
}

// net returns the difference of the whole run beyond rounding, for the shortest period that has it.
func (r run) net(pieces []piece) (d Difference, differs bool) {
	whole := periodOf(r.intervals)
	var rounded uint64
	first, last := len(pieces), -1
	for i, p := range pieces {
		if distance := max(p.lacks(), p.exceeds()); distance <= p.rounding() {
			rounded += distance
		} else {
			first, last = min(first, i), i
		}
	}
	lack, excess := balance(pieces)
	if max(lack, excess) <= min(rounded, whole.rounding()) {
		return d, false
	}
	if last >= 0 {
		pieces = pieces[first : last+1]
	}
	ownLack, ownExcess := balance(pieces)
	d = Difference{From: max(pieces[0].from, whole.from), To: min(pieces[len(pieces)-1].to, whole.to)}
	d.File = r.unitsIn(period{d.From, d.To})
	if lack > 0 {
		d.Finding, d.Units = r.lack, min(lack, ownLack)
		d.Cluster = d.File - d.Units
	} else {
		d.Finding, d.Units = Surplus, min(excess, ownExcess)
		d.Cluster = plus(d.File, d.Units)
	}
	return d, d.Units > 0
}
