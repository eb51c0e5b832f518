package intake

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// hasScaleOf reports whether the file has readings of a register, of which the cluster has one too.
func (p Plan) hasScaleOf(l Ledger) bool {
	if !p.isRegister {
		return false
	}
	inFile := map[narrow.Mark]bool{}
	for i, covered := range p.covered {
		inFile[narrow.Mark{Register: p.registers[i], MeasuredAt: covered.to}] = true
		inFile[narrow.Mark{Register: p.registers[i] - covered.units, MeasuredAt: covered.from}] = true
	}
	return p.isRaw || slices.ContainsFunc(l.entries, func(e entry) bool {
		return !e.isLate && (inFile[e.reading] || inFile[narrow.Mark{Register: e.fromRegister, MeasuredAt: e.from}])
	})
}

// withoutCorrected drops the differences of the device's own register that a later reading of it has corrected.
func (p Plan) withoutCorrected(l Ledger, list []Difference) (left []Difference) {
	end, register := p.covered[len(p.covered)-1].to, p.registers[len(p.covered)-1]
	var next entry
	if at := slices.IndexFunc(l.entries, func(e entry) bool { return !e.isLate && e.to > end }); at >= 0 {
		next = l.entries[at]
	}
	for _, d := range list {
		switch {
		case d.Finding == BeforeStart:
		case p.isRaw:
			continue
		case next.reading.Register < register:
			d.OfRegister = true
		case d.Finding == Surplus, isNear(next.fromRegister, register):
			continue
		case d.Finding == Missing: // no import continues a register from so far below, so it may have skipped that time
			d.Finding, d.NeedsFrom, d.NeedsTo = Unknown, d.From, next.to
		}
		left = append(left, d)
	}
	return left
}

// isNear reports whether a file's register can be of the same scale as the cluster's.
func isNear(cluster, file uint64) bool { return distance(cluster, file) <= cluster/leastShare }

func distance(a, b uint64) uint64 { return max(a, b) - min(a, b) }

// contradiction returns the file's register at the time of the mark, if that is a little higher or lower.
func contradiction(readings []intervals.Point, mark narrow.Mark) *uint64 {
	at := slices.IndexFunc(readings, func(r intervals.Point) bool { return r.MeasuredAt == mark.MeasuredAt })
	if at < 0 || !isNear(mark.Register, readings[at].Register) || distance(mark.Register, readings[at].Register) <= 1 {
		return nil
	}
	return &readings[at].Register
}
