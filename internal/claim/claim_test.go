package claim

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
)

func TestMidnightClosesTheMonthBefore(t *testing.T) {
	midnight := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	if before, after := MonthOf(midnight), MonthOf(midnight+1); before.String() != "2026-12" || after.String() != "2027-01" || before.End() != midnight {
		t.Errorf("%s until %d, then %s", before, before.End(), after)
	}
}

// A change of the reference would let a claim be paid again.
func TestReferenceIsFixed(t *testing.T) {
	if n, _ := ParseName("grant/kivu/2026-11"); n.Reference(1) != "TVC261156CF9B96-01" {
		t.Error(n.Reference(1))
	}
}

func FuzzParseName(f *testing.F) {
	for _, text := range []string{"grant/sola/2026-11", "grant/sola", "a/b/2026-13", "A/b/2026-01", "a/b/0001-01"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if n, err := ParseName(text); err == nil && n.String() != text {
			t.Errorf("%q became %s", text, n)
		}
	})
}

var verifier, payer = ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, 32)), ed25519.NewKeyFromSeed(bytes.Repeat([]byte{2}, 32))

func drawn(t testing.TB, number byte) *Sample {
	readings := map[string][]string{}
	for i := range 10 {
		readings[fmt.Sprint("m", i)] = []string{fmt.Sprintf("%064x", i)}
	}
	s, err := NewSample(verifier, Name{"grant", "sola", 2026 * 12}, readings, 3)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Answer(payer, [32]byte{number}, 0), s.Reveal(verifier)); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestEachMeterHasItsChance(t *testing.T) {
	counts := map[string]int{}
	for number := range 250 {
		meters, err := drawn(t, byte(number)).Draw()
		if err != nil || len(slices.Compact(slices.Sorted(slices.Values(meters)))) != 3 {
			t.Fatal(meters, err)
		}
		for _, meter := range meters {
			counts[meter]++
		}
	}
	for i := range 10 {
		if n := counts[fmt.Sprint("m", i)]; n < 50 || n > 100 {
			t.Errorf("meter %d was drawn %d times, want about 75", i, n)
		}
	}
}

func TestNoPartOfASampleCanChange(t *testing.T) {
	other := strings.Repeat("ab", 32)
	for name, change := range map[string]func(*Sample){
		"claim":                    func(s *Sample) { s.Claim = "grant/sola/2026-02" },
		"count":                    func(s *Sample) { s.Count-- },
		"a reading":                func(s *Sample) { s.Readings["m1"] = []string{other} },
		"a missing row":            func(s *Sample) { delete(s.Readings, "m1") },
		"an empty row":             func(s *Sample) { s.Readings["x"] = nil },
		"number":                   func(s *Sample) { s.Number = other },
		"no number":                func(s *Sample) { s.Number = "" },
		"secret":                   func(s *Sample) { s.Secret = other },
		"no secret":                func(s *Sample) { s.Secret = "" },
		"her own answer":           func(s *Sample) { _ = s.Answer(verifier, [32]byte{}, 0) },
		"another count of answers": func(s *Sample) { s.Earlier++ },
		"joined rows": func(s *Sample) { // they have the same hash
			s.Readings["m1 "+s.Readings["m1"][0]+"\nm2"] = s.Readings["m2"]
			delete(s.Readings, "m1")
			delete(s.Readings, "m2")
		},
	} {
		s := drawn(t, 0)
		if change(s); func() error { _, err := s.Draw(); return err }() == nil {
			t.Errorf("a sample with a changed part was drawn: %s", name)
		}
	}
}

func FuzzSample(f *testing.F) {
	file, _ := json.Marshal(drawn(f, 0))
	f.Add(file)
	want, _ := drawn(f, 0).Draw()
	f.Fuzz(func(t *testing.T, file []byte) {
		var s Sample
		if json.Unmarshal(file, &s) == nil {
			if meters, err := s.Draw(); err == nil && !slices.Equal(meters, want) {
				t.Errorf("drew %v", meters)
			}
		}
	})
}
