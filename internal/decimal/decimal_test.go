package decimal

import (
	"strings"
	"testing"
)

func TestMalformedTextsAreErrors(t *testing.T) {
	for _, text := range []string{"-", "--1", "+1", " 1", "1 ", "1.5", "1,000", "1_0", "0x10", "1e3", "1-1", "١", strings.Repeat("9", maxDigits+1)} {
		_, notInt := Int(text)
		_, notAmount := Amount(text)
		if notInt == nil || notAmount == nil || Check("1", text) == nil {
			t.Errorf("%q: %v, %v", text, notInt, notAmount)
		}
	}
	for _, text := range []string{"", "-1", "340282366920938463463374607431768211456"} {
		if a, err := Amount(text); err == nil {
			t.Errorf("%q is the amount %s", text, a)
		}
	}
	defer func() {
		if recover() == nil {
			t.Error("MustSum accepts a malformed text")
		}
	}()
	MustSum("1.5")
}

func TestNumbersAreRead(t *testing.T) {
	const largest = "340282366920938463463374607431768211455"
	if a, err := Amount(largest); err != nil || a.String() != largest {
		t.Errorf("the largest amount: %s, %v", a, err)
	}
	if n, err := Int(strings.Repeat("9", maxDigits)); err != nil || len(n.String()) != maxDigits {
		t.Errorf("the longest number: %s, %v", n, err)
	}
	if got := MustSum("010", "", "-25").String(); got != "-15" {
		t.Errorf("the sum is %s", got)
	}
}

func FuzzInt(f *testing.F) {
	f.Add("-0120")
	f.Fuzz(func(t *testing.T, text string) {
		n, err := Int(text)
		if err == nil && strings.TrimLeft(n.String(), "-0") != strings.TrimLeft(text, "-0") {
			t.Errorf("%q is read as %s", text, n)
		}
	})
}
