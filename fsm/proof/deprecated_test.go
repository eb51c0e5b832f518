package proof

import (
	"slices"
	"testing"
)

func TestDeprecatedNames(t *testing.T) {
	l := newLife(t)
	h, err := VerifyChain(l.policyOf(0), l.steps)
	if err != nil {
		t.Fatal(err)
	}
	if terms := h.Terms(); len(terms) != len(l.steps)+1 || !slices.ContainsFunc(terms, func(x Term) bool { return x.From == l.sizes[0] }) {
		t.Errorf("the terms are %+v", terms)
	}
	if got, want := MadeBy("a", [32]byte{1}, 7, [64]byte{2}), NewCosignature("a", [32]byte{1}, 7, [64]byte{2}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
