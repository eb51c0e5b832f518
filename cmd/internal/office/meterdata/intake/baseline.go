package intake

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Beginning has the readings of a meter without a base, in order of time.
type Beginning struct{ Expired, Open []narrow.Mark }

// Resumption says how an import continues after a meter's first readings have expired.
type Resumption struct {
	Mark   *narrow.Mark // from which the file continues; nil if it begins with its own baseline
	Resend []Reading    // before those of the file
	Lost   uint64       // register units of expired readings that no later one will credit
}

// EarliestBaseline returns the time before which a baseline needs oracles that observed the register.
func EarliestBaseline(m api.Meter) int64 { return m.CountsFrom - m.IntervalMs }

// Resume selects the oldest expired reading that can still become the baseline. fileFrom is the
// first time of the file, and oldest the first one that the market accepts.
func (b Beginning) Resume(m api.Meter, fileFrom, oldest, maxGapMs int64) Resumption {
	out := Resumption{Mark: narrow.MarkOf(m)}
	chain := b.chain(EarliestBaseline(m), fileFrom)
	if len(chain) == 0 || len(b.Open) == 0 && chain[0].MeasuredAt == fileFrom {
		return out
	}
	last := chain[len(chain)-1]
	at := slices.IndexFunc(chain, func(r narrow.Mark) bool {
		return r.MeasuredAt >= oldest && canFollow(r, last, uint64(m.Capacity), maxGapMs)
	})
	out.Lost = growth(chain, uint64(m.Capacity), maxGapMs)
	if at < 0 {
		return out
	}
	out.Lost -= min(out.Lost, last.Register-chain[at].Register)
	if chain[at] != last {
		out.Resend = append(out.Resend, readingOf(chain[at]))
	}
	if out.Mark == nil {
		out.Mark = &last
		out.Resend = append(out.Resend, readingOf(last))
	}
	return out
}

// chain returns the expired readings from a time on, up to and including the oldest open reading.
// If none is open, it ends where the file begins, because the file replaces the later ones.
func (b Beginning) chain(from, fileFrom int64) []narrow.Mark {
	until := fileFrom
	if len(b.Open) > 0 {
		until = b.Open[0].MeasuredAt - 1
	}
	chain := slices.DeleteFunc(slices.Clone(b.Expired), func(r narrow.Mark) bool {
		return r.MeasuredAt < from || r.MeasuredAt > until
	})
	if len(b.Open) > 0 {
		chain = append(chain, b.Open[0])
	}
	return chain
}

// canFollow reports whether the rules could credit a reading after a baseline. Any other baseline
// would make them reject the meter's later readings too.
func canFollow(baseline, next narrow.Mark, capacity uint64, maxGapMs int64) bool {
	most := oracle.MostUnits(capacity, next.MeasuredAt-baseline.MeasuredAt, maxGapMs)
	return baseline.Register <= next.Register && next.Register-baseline.Register <= most
}

// growth sums the steps that could have been credited. A register falls where an earlier import began again at 0.
func growth(chain []narrow.Mark, capacity uint64, maxGapMs int64) (units uint64) {
	for i, r := range chain[1:] {
		if canFollow(chain[i], r, capacity, maxGapMs) {
			units += r.Register - chain[i].Register
		}
	}
	return units
}

func readingOf(m narrow.Mark) Reading { return Reading{Register: m.Register, MeasuredAt: m.MeasuredAt} }
