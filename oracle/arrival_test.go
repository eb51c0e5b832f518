package oracle

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// ballot is one oracle's vote on one reading.
type ballot struct {
	oracle int
	number uint64
	verdict
}

// TestArrival casts the same votes in two orders. Every reading must close in the
// same way with the same money. The median uses only registers that arrive before
// the quorum, so the test adds them only where the quorum needs all oracles.
func TestArrival(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		m := energy()
		values := rapid.Bool().Draw(t, "values")
		m.QuorumThresholdPpm = rapid.SampledFrom([]uint32{500_001, 670_000, 800_000}).Draw(t, "threshold")
		if values {
			m.QuorumThresholdPpm = million
		}
		s := NewState()
		if s.AddMarket(m) != nil || s.AddProvider("sun") != nil {
			t.Fatal("no market")
		}
		oracles := rapid.IntRange(1, 5).Draw(t, "oracles")
		for i := range oracles {
			s.SetOracleWeight("energy", oracleNamed(i), rapid.Uint64Range(1, 4).Draw(t, "weight"))
		}
		s.BeginEpoch(at(0), 0)
		for _, site := range sites {
			s.AddMeter(meterNamed(site))
		}
		var ballots []ballot
		count := rapid.IntRange(1, 9).Draw(t, "readings")
		for i := range count {
			c := at(int64(i+1) * quarter)
			register := 1_000 + rapid.Uint64Range(0, 3_000).Draw(t, "register")
			n, _, ref := s.Submit(c, "sun", reading(c, rapid.SampledFrom(sites).Draw(t, "site"), register), identity(uint64(i+1)))
			if ref != nil {
				t.Fatal(ref)
			}
			for o := range oracles {
				if rapid.IntRange(0, 9).Draw(t, "absent") == 0 {
					continue
				}
				v := verdict{accept: rapid.IntRange(0, 3).Draw(t, "accept") > 0}
				if values && rapid.Bool().Draw(t, "observed") {
					v.observed, v.register = true, register+rapid.Uint64Range(0, 30).Draw(t, "off by")
				}
				if v.accept && rapid.IntRange(0, 3).Draw(t, "excludes") == 0 {
					v.excludes, v.exclusion = true, Exclusion{n, rapid.Uint64Range(0, 900).Draw(t, "excluded"), ExcludedRate}
				}
				ballots = append(ballots, ballot{o, n, v})
			}
		}
		one := cast(t, s.Copy(), ballots)
		other := cast(t, s.Copy(), rapid.Permutation(ballots).Draw(t, "other order"))
		if one != other {
			t.Fatalf("the first order gives\n%s\nthe second one\n%s", one, other)
		}
	})
}

// cast casts the votes one by one and returns how every reading closed, by number.
func cast(t *rapid.T, s *State, ballots []ballot) string {
	c := at(100 * quarter)
	ends := map[uint64]string{}
	for _, b := range ballots {
		a := Attestation{Market: "energy", Ranges: []Range{{b.number, b.number, RangeHash([]Identity{identity(b.number)})}}}
		if !b.accept {
			a.Rejects = []uint64{b.number}
		}
		if b.observed {
			a.Values = []Value{{b.number, b.register}}
		}
		if b.excludes {
			a.Exclusions = []Exclusion{b.exclusion}
		}
		_, fx, ref := s.Attest(c, oracleNamed(b.oracle), a)
		if ref != nil {
			t.Fatal(ref)
		}
		for _, e := range fx {
			switch f := e.(type) {
			case Closed:
				f.Actual = 0 // the weight so far depends on the order, the end does not
				ends[f.Reading.Number] = show(f)
			case Settled:
				ends[f.Settlement.ToNumber] = show(f)
			}
		}
	}
	consistent(t, s)
	var out strings.Builder
	for n := uint64(1); n <= s.LastNumber("energy"); n++ {
		end := ends[n]
		if r, ok := s.Reading("energy", n); ok {
			end = r.State.String()
		}
		fmt.Fprintln(&out, n, end)
	}
	return out.String()
}
