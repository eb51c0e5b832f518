package oracle

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// TestTruth lets a provider report false registers: jumps that stay, jumps that fall back, and
// slow inflation. Honest oracles with the required weight know the true register and exclude
// the rest; the others vote as they like, or not at all. No unit that was never delivered is
// credited, and once the readings are honest again, exactly the true quantity is.
func TestTruth(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		honest := rapid.SampledFrom([]int{2, 3, 4, 5}).Draw(t, "honest")
		// 660,000 ppm of all are honest.
		l := newLiar(t, honest, rapid.IntRange(0, honest/2).Draw(t, "hostile"))
		steps := rapid.IntRange(2, 30).Draw(t, "readings")
		for i := range steps + 2 {
			if i > 0 {
				l.truth += rapid.Uint64Range(0, 2_500).Draw(t, "delivered")
				l.lie += rapid.SampledFrom([]uint64{0, 0, 0, 1, 40, 18_000}).Draw(t, "more")
			}
			if i == 0 || i >= steps || rapid.IntRange(0, 4).Draw(t, "falls back") == 0 {
				l.lie = 0
			}
			l.read(at(int64(i) * quarter))
			if l.credited > l.truth-l.start {
				t.Fatalf("after reading %d, %d units are credited and %d were delivered", i, l.credited, l.truth-l.start)
			}
		}
		if meter, _ := l.s.Meter("roof"); meter.Span.Readings > 0 {
			fx, ref := l.s.Settle(at(int64(steps+2)*quarter), "roof", 0)
			l.must(ref)
			l.count(fx)
		}
		if l.credited != l.truth-l.start {
			t.Fatalf("%d units are credited in the end, and %d were delivered", l.credited, l.truth-l.start)
		}
	})
}

// liar is a provider whose only meter shows more than it delivered.
type liar struct {
	t                    *rapid.T
	s                    *State
	honest, hostile      int
	start, truth, lie    uint64
	credited, identities uint64
}

func newLiar(t *rapid.T, honest, hostile int) *liar {
	l := &liar{t: t, s: NewState(), honest: honest, hostile: hostile, start: 1_000, truth: 1_000}
	m := energy()
	m.ExpiryBlocks = 600
	if rapid.Bool().Draw(t, "batch") {
		m.Mode, m.BatchIntervalBlocks = ModeBatch, 5_000
	}
	l.must(l.s.AddMarket(m))
	l.must(l.s.AddProvider("sun"))
	l.must(l.s.AddMeter(meterNamed("roof")))
	for i := range honest + hostile {
		l.must(l.s.SetOracleWeight("energy", oracleNamed(i), 1))
	}
	l.s.BeginEpoch(at(0), 0)
	return l
}

func (l *liar) must(r *Refusal) {
	if r != nil {
		l.t.Fatal(r)
	}
}

func (l *liar) count(effects []Effect) {
	for _, e := range effects {
		if set, ok := e.(Settled); ok {
			l.credited += set.Settlement.Delta
		}
	}
}

// read submits the false register and lets all oracles vote until the reading expires.
func (l *liar) read(c Clock) {
	l.identities++
	id := identity(l.identities)
	n, _, ref := l.s.Submit(c, "sun", reading(c, "roof", l.truth+l.lie), id)
	l.must(ref)
	for o := range l.honest + l.hostile {
		a := Attestation{Market: "energy", Ranges: []Range{{n, n, RangeHash([]Identity{id})}}}
		if o < l.honest {
			a.Exclusions = []Exclusion{{n, l.lie, ExcludedStep}}
		} else if !l.hostileVote(&a, n) {
			continue
		}
		_, fx, ref := l.s.Attest(c, oracleNamed(o), a)
		l.must(ref)
		l.count(fx)
	}
	l.count(l.s.Expire(Clock{Now: c.Now, Height: c.Height + 600}, "energy", n))
	consistent(l.t, l.s)
}

// hostileVote draws a vote. It returns false if the oracle is silent.
func (l *liar) hostileVote(a *Attestation, n uint64) bool {
	switch rapid.IntRange(0, 3).Draw(l.t, "hostile vote") {
	case 0:
		return false
	case 1:
		a.Rejects = []uint64{n}
	case 2:
		a.Exclusions = []Exclusion{{n, rapid.Uint64Range(0, 30_000).Draw(l.t, "stated"), ExcludedRate}}
	}
	return true
}
