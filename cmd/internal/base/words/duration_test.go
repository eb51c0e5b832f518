package words

import (
	"math"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

func TestDurationsAreReadAndWritten(t *testing.T) {
	for typed, want := range map[string]string{
		"14d": "14d", "2w": "14d", "336h": "14d", "90m": "90m", "1.5h": "90m", "1d12h": "36h", "0.5d": "12h", "+1d": "1d", "0": "0s",
		"100000s": "1d3h46m40s", "3d1h": "3d1h", "200m": "3h20m", "250ms": "250ms", "1µs": "1µs", "106751d": "106751d",
		"-1d": "negative", "-5m": "negative", "106752d": "292 years", "15251w": "292 years", "9999999999999999999s": "292 years",
		"": "want", "14": "want", "d": "want", "1y": "want", "1 d": "want", "1.2.3d": "want", "1.5.d": "want", "1d-2h": "want", "14days": "want",
	} {
		d, err := ParseDuration(typed)
		if err != nil && !strings.Contains(err.Error(), want) || err == nil && Duration(d) != want {
			t.Errorf("%q: %s, %v; want %s", typed, Duration(d), err, want)
		}
	}
}

func TestWrittenDurationsCanBeTyped(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		d := time.Duration(rapid.Int64Min(0).Draw(t, "d")).Truncate(rapid.SampledFrom([]time.Duration{1, time.Second, time.Minute, time.Hour}).Draw(t, "unit"))
		for _, text := range []string{Duration(d), d.String()} {
			if got, err := ParseDuration(text); got != d || err != nil {
				t.Fatalf("%q is %v, %v; want %v", text, got, err, d)
			}
		}
	})
}

func TestOnlyATerminalShowsDurationsOfCounts(t *testing.T) {
	g := &genesis.Signed{Genesis: genesis.Genesis{BlockMs: 5000, EpochBlocks: 720}}
	terminal := Describer{Genesis: g, Terminal: true}
	for _, test := range [][2]string{
		{terminal.Count(1080, "block"), "1 hour 30 minutes"},
		{terminal.Count(336, "epoch"), "14 days"},
		{Describer{Genesis: g}.period(336), "336 epochs (14d)"},
		{terminal.Count(0, "epoch"), "0 epochs"},
		{terminal.Count(math.MaxUint64, "epoch"), "18,446,744,073,709,551,615 epochs"},
		{Describer{Terminal: true}.Count(336, "epoch"), "336 epochs"},
		{Describer{Genesis: g}.Count(336, "epoch"), "336 epochs"},
	} {
		if test[0] != test[1] {
			t.Errorf("%q, want %q", test[0], test[1])
		}
	}
}

func FuzzParseDuration(f *testing.F) {
	for _, text := range []string{"14d", "1.5w2h", "-1d", "90m", ".5d"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := ParseDuration(text)
		if stock, wrong := time.ParseDuration(text); wrong == nil && stock >= 0 && (err != nil || d != stock) {
			t.Errorf("%q is %v, %v; the library reads %v", text, d, err, stock)
		}
		if again, err := ParseDuration(Duration(d)); d < 0 || again != d || err != nil {
			t.Errorf("%q is %v, written as %s: %v", text, d, Duration(d), err)
		}
	})
}
