package oracle

import (
	"fmt"
	"runtime"
	"testing"
)

// fleet returns n names of meters.
func fleet(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("site-%06d.main", i)
	}
	return names
}

// BenchmarkSubmit submits readings for 20,000 meters in turn, up to 200,000 pending
// ones.
func BenchmarkSubmit(b *testing.B) {
	const most = 200_000
	names := fleet(20_000)
	s := world(b, energy(), 3, names...)
	empty := s.Copy()
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		if i%most == 0 {
			s = empty.Copy()
		}
		round := int64(i % most / len(names))
		c := at(quarter * (1 + round))
		_, _, ref := s.Submit(c, "sun", reading(c, names[i%len(names)], uint64(round)), identityFast(uint64(i)))
		if ref != nil {
			b.Fatal(ref)
		}
	}
}

// BenchmarkSubmitCopied also copies the state every 200 readings, as each log entry
// does for its readers.
func BenchmarkSubmitCopied(b *testing.B) {
	const most = 200_000
	names := fleet(20_000)
	s := world(b, energy(), 3, names...)
	empty := s.Copy()
	var view *State
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		if i%most == 0 {
			s = empty.Copy()
		}
		if i%200 == 0 {
			view = s.Copy()
		}
		round := int64(i % most / len(names))
		c := at(quarter * (1 + round))
		if _, _, ref := s.Submit(c, "sun", reading(c, names[i%len(names)], uint64(round)), identityFast(uint64(i))); ref != nil {
			b.Fatal(ref)
		}
	}
	runtime.KeepAlive(view)
}

// BenchmarkAttest has three oracles attest to ranges of 256 readings of as many
// meters. One operation is one attestation. The second attestation completes the
// quorum, so every third operation settles 256 readings.
func BenchmarkAttest(b *testing.B) {
	benchmarkAttest(b, false)
}

// BenchmarkAttestValues is BenchmarkAttest with an observed register for each
// reading.
func BenchmarkAttestValues(b *testing.B) {
	benchmarkAttest(b, true)
}

func benchmarkAttest(b *testing.B, values bool) {
	const perRange, backlog = 256, 100_000
	names := fleet(20_000)
	base := world(b, energy(), 3, names...)
	c := at(quarter)
	for _, name := range names {
		take(b, base, c, name, 0)
	}
	for n := uint64(1); n <= uint64(len(names)); n += 500 {
		attest(b, base, c, oracleNamed(0), n, n+499)
		attest(b, base, c, oracleNamed(1), n, n+499)
	}
	for i := range backlog {
		take(b, base, at(quarter*int64(2+i/len(names))), names[i%len(names)], uint64(1+i/len(names)))
	}
	first := uint64(len(names)) + 1
	var jobs []Attestation
	for n := first; n+perRange-1 < first+backlog; n += perRange {
		a := Attestation{Market: "energy", Ranges: []Range{rangeOf(b, base, n, n+perRange-1)}}
		for i := range uint64(perRange) {
			if values {
				a.Values = append(a.Values, Value{n + i, 1 + (n+i-first)/uint64(len(names))})
			}
		}
		jobs = append(jobs, a)
	}
	s := base.Copy()
	c = at(20 * quarter)
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		j := i % (3 * len(jobs))
		if j == 0 {
			s = base.Copy()
		}
		if _, _, ref := s.Attest(c, oracleNamed(j%3), jobs[j/3]); ref != nil {
			b.Fatal(ref)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/perRange, "ns/verdict")
}

// BenchmarkCopy copies a state with 200,000 pending readings.
func BenchmarkCopy(b *testing.B) {
	s := backlog(b, 200_000)
	b.ReportAllocs()
	b.ResetTimer()
	for range b.N {
		s = s.Copy()
	}
}

// backlog returns a state with n pending readings of 20,000 meters.
func backlog(t testing.TB, n int) *State {
	names := fleet(20_000)
	s := world(t, energy(), 3, names...)
	for i := range n {
		c := at(quarter * int64(1+i/len(names)))
		if _, _, ref := s.Submit(c, "sun", reading(c, names[i%len(names)], 0), identityFast(uint64(i))); ref != nil {
			t.Fatal(ref)
		}
	}
	return s
}

// TestMemory checks the memory of 200,000 pending readings against a budget.
func TestMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("short")
	}
	before := heap()
	s := backlog(t, 200_000)
	used := heap() - before
	t.Logf("200,000 pending readings of 20,000 meters: %d MB", used>>20)
	if used > 100<<20 {
		t.Errorf("200,000 pending readings take %d MB, more than 100", used>>20)
	}
	runtime.KeepAlive(s)
}

// identityFast returns a distinct identity without hashing.
func identityFast(n uint64) Identity {
	var id Identity
	for i := range 8 {
		id[i] = byte(n >> (8 * i))
	}
	id[31] = 1
	return id
}

// BenchmarkSettle submits and settles readings of 10,000 meters of 100 pairs, without and with agreements. One
// operation is one reading. As in a node, the state is copied after each call of 250.
func BenchmarkSettle(b *testing.B) {
	for _, agreed := range []bool{false, true} {
		b.Run(fmt.Sprint("agreements=", agreed), func(b *testing.B) {
			const perCall = 250
			names, s := fleet(10_000), world(b, energy(), 1)
			for i, name := range names {
				m := meterNamed(name)
				m.Payer = fmt.Sprint("grid", i%100)
				allowed(b, s.AddMeter(m))
				if a := agreement(1, 1<<60, Line{Market: "energy", Priced: true, UnitPrice: 25}); agreed && i < 100 {
					a.Payer = m.Payer
					allowed(b, s.SetAgreement(at(0), a))
				}
			}
			var view *State
			settle := func(i int) {
				round := i / len(names)
				c := at(quarter * int64(round))
				if _, _, ref := s.Submit(c, "sun", reading(c, names[i%len(names)], 1_000*uint64(round)), identityFast(uint64(i))); ref != nil {
					b.Fatal(ref)
				}
				if n := uint64(i + 1); n%perCall == 0 {
					attest(b, s, c, oracleNamed(0), n-perCall+1, n)
					view = s.Copy()
				}
			}
			for i := range names {
				settle(i)
			}
			b.ReportAllocs()
			for i := len(names); b.Loop(); i++ {
				settle(i)
			}
			runtime.KeepAlive(view)
		})
	}
}

// BenchmarkSettleDays submits and credits readings of 2,000 meters, which are settled once a day, without and with a
// series of 170 days. One operation is one reading.
func BenchmarkSettleDays(b *testing.B) {
	for _, series := range []bool{false, true} {
		b.Run(fmt.Sprint("series=", series), func(b *testing.B) {
			const perCall = 250
			m := energy()
			m.UnitPrice, m.Mode, m.BatchIntervalBlocks = 6_000, ModeBatch, 86_400
			names := fleet(2_000)
			s := world(b, m, 1, names...)
			prices := make([]uint64, MaxStepsPerCommand)
			for i := range prices {
				prices[i] = uint64(1_000 * (i % 16))
			}
			for first := int64(0); series && first < MaxSteps; first += MaxStepsPerCommand {
				allowed(b, setPrices(s, at(0), quarters(morning+first*quarter, prices...)))
			}
			var view *State
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				round := i / len(names)
				c := at(quarter*int64(round) + 2_000)
				if _, _, ref := s.Submit(c, "sun", reading(c, names[i%len(names)], 1_000*uint64(round)), identityFast(uint64(i))); ref != nil {
					b.Fatal(ref)
				}
				if n := uint64(i + 1); n%perCall == 0 {
					attest(b, s, c, oracleNamed(0), n-perCall+1, n)
					view = s.Copy()
				}
			}
			runtime.KeepAlive(view)
		})
	}
}

// BenchmarkImage writes the rows of 20,000 meters, 50,000 pending readings and 50,000 settlements, as a digest does.
func BenchmarkImage(b *testing.B) {
	s := backlog(b, 120_000)
	for n := uint64(1); n < 70_000; n += 1_000 {
		attest(b, s, at(6*quarter), oracleNamed(0), n, n+999)
		attest(b, s, at(6*quarter), oracleNamed(1), n, n+999)
	}
	b.ReportAllocs()
	for b.Loop() {
		s.Image(func([]byte) {})
	}
}
