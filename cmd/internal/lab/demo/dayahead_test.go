package demo

import (
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
)

func TestDayAheadPrices(t *testing.T) {
	first := time.Date(2026, time.June, 10, 0, 0, 0, 0, time.UTC)
	for seed := range uint64(50) {
		steps := append(dayAhead(seed, first), dayAhead(seed, first.Add(day))...)
		if refusal := oracle.ValidateSetPrices(oracle.PricesOf(solar, first.UnixMilli(), steps), highestPrice); refusal != nil {
			t.Fatalf("seed %d: %v", seed, refusal)
		}
		free := len(slices.DeleteFunc(slices.Clone(steps), func(s oracle.Step) bool { return s.UnitPrice > 0 }))
		if len(steps) != 192 || free < 8 || free > 24 {
			t.Errorf("seed %d: %d of %d quarter hours have price zero", seed, free, len(steps))
		}
		// The oracles continue a series that admins have cut off within a step.
		if rest := dayAhead(seed, first.Add(23*time.Hour+time.Minute)); !slices.Equal(rest, steps[92:96]) {
			t.Errorf("seed %d: the last hour is %v, want %v", seed, rest, steps[92:96])
		}
	}
}

func TestPricesAreKnownAhead(t *testing.T) {
	for hour, ahead := range map[int]time.Duration{0: 24, 11: 13, 12: 36, 23: 25} {
		at := time.Date(2026, time.June, 10, hour, 0, 0, 0, time.UTC)
		if got := knownUntil(at).Sub(at); got != ahead*time.Hour {
			t.Errorf("at %d:00 prices are known for %v", hour, got)
		}
	}
}
