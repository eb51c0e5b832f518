package intake

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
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
func (p Plan) withoutCorrected(l Ledger, list []Difference) []Difference {
	last := len(p.covered) - 1
	next := slices.IndexFunc(l.entries, func(e entry) bool { return !e.isLate && e.to > p.covered[last].to })
	if p.isRaw || next >= 0 && l.entries[next].reading.Register >= p.registers[last] {
		return slices.DeleteFunc(list, func(d Difference) bool { return d.Finding != BeforeStart })
	}
	for i := range list {
		list[i].OfRegister = true
	}
	return list
}
