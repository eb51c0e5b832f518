package intervals

import (
	"errors"
	"math"
	"math/big"
	"strings"
	"testing"
)

func TestParseDecimal(t *testing.T) {
	for _, c := range []struct {
		text string
		want Decimal
		err  error
	}{
		{"0", Decimal{}, nil},
		{"0.056", Decimal{56, -3, false}, nil},
		{".5", Decimal{5, -1, false}, nil},
		{"5.", Decimal{5, 0, false}, nil},
		{"+7", Decimal{7, 0, false}, nil},
		{" 1.20\t", Decimal{12, -1, false}, nil},
		{"1e-07", Decimal{1, -7, false}, nil},
		{"1.66E-06", Decimal{166, -8, false}, nil},
		{"9.833333e-08", Decimal{9833333, -14, false}, nil},
		{"1.01852415e-07", Decimal{101852415, -15, false}, nil},
		{"12e+3", Decimal{12, 3, false}, nil},
		{"-0.000", Decimal{}, nil},
		{"-0e999", Decimal{}, nil},
		{"9999999999999999999", Decimal{9999999999999999999, 0, false}, nil},
		{"0.1000000000000000000000000000000", Decimal{1, -1, false}, nil},
		{"1" + strings.Repeat("0", 30) + "e-30", Decimal{1, 0, false}, nil},
		{"", Decimal{}, errEmpty},
		{"  ", Decimal{}, errEmpty},
		{"-0.1", Decimal{1, -1, true}, nil},
		{"-1e-7", Decimal{1, -7, true}, nil},
		{"1,5", Decimal{}, errNotExact},
		{"1.2.3", Decimal{}, errNotExact},
		{".", Decimal{}, errNotExact},
		{"e5", Decimal{}, errNotExact},
		{"1e", Decimal{}, errNotExact},
		{"1e+-5", Decimal{}, errNotExact},
		{"1e1.5", Decimal{}, errNotExact},
		{"+-1", Decimal{}, errNotExact},
		{"--1", Decimal{}, errNotExact},
		{"NaN", Decimal{}, errNotExact},
		{"inf", Decimal{}, errNotExact},
		{"0x10", Decimal{}, errNotExact},
		{"1_000", Decimal{}, errNotExact},
		{"١", Decimal{}, errNotExact},
		{"18446744073709551617", Decimal{}, errRange},
		{"1e21", Decimal{}, errRange},
		{"1e-41", Decimal{}, errRange},
		{"1e999999999999999999999", Decimal{}, errRange},
	} {
		got, err := ParseDecimal(c.text)
		if got != c.want || !errors.Is(err, c.err) {
			t.Errorf("ParseDecimal(%q) = %v, %v, want %v, %v", c.text, got, err, c.want, c.err)
		}
	}
}

// FuzzDecimal compares the parser with package math/big, which accepts the same numbers and
// more.
func FuzzDecimal(f *testing.F) {
	for _, text := range []string{"0.056", "1e-07", "1.66E-06", "-0.5", "5.", ".5", "1e400", "0x1p-2", "1_0"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseDecimal(text)
		if err != nil {
			if got != (Decimal{}) {
				t.Errorf("%q returns both %v and %v", text, got, err)
			}
			return
		}
		want, known := new(big.Rat).SetString(strings.Trim(text, " \t"))
		if !known {
			t.Fatalf("%q was parsed as %v, but is not a number", text, got)
		}
		exact, _ := new(big.Rat).SetString(got.String())
		if again, err := ParseDecimal(got.String()); err != nil || again != got {
			t.Errorf("%q is written %s and parsed again as %v, %v", text, got, again, err)
		}
		if exact.Cmp(want) != 0 {
			t.Errorf("%q was parsed as %s", text, exact)
		}
	})
}

func TestMinus(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{"8350.384", "8350.274", "0.11"}, {"1", "1", "0"}, {"0.1", "1000", "-999.9"}, {"-1", "-3.5", "2.5"}, {"1e20", "1e-20", ""}, {"2e-7", "0", "0.0000002"},
	} {
		a, _ := ParseDecimal(c.a)
		b, _ := ParseDecimal(c.b)
		got, err := a.Minus(b)
		if text := got.String(); text != c.want && (err == nil || c.want != "") {
			t.Errorf("%s - %s = %s, %v, want %s", c.a, c.b, text, err, c.want)
		}
	}
}

func TestMicros(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "0.0000019": 1, "-8350.274": -8_350_274_000, "1e-30": 0, "1e20": math.MaxInt64, "-1e15": -math.MaxInt64, "9e12": 9_000_000_000_000_000_000,
	} {
		if d, err := ParseDecimal(text); err != nil || d.Micros() != want {
			t.Errorf("%s has %d millionths (%v), want %d", text, d.Micros(), err, want)
		}
	}
}
