package intake

import (
	"cmp"
	"slices"
	"time"
)

// A piece is a period with the units of the file and those of the cluster.
type piece struct {
	period
	file, least, most uint64
	// returnedLeast and returnedMost bound the units that disputes have taken out of the period.
	returnedLeast, returnedMost uint64
}

func (p piece) lacks() uint64   { return minus(p.file, minus(p.most, p.returnedLeast)) }
func (p piece) exceeds() uint64 { return minus(minus(p.least, p.returnedMost), p.file) }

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
		last.returnedLeast, last.returnedMost = last.returnedLeast+p.returnedLeast, last.returnedMost+p.returnedMost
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
