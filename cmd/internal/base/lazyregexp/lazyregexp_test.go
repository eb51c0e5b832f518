package lazyregexp

import "testing"

func panics(f func()) (did bool) {
	defer func() { did = recover() != nil }()
	f()
	return false
}

func TestAnExpressionIsCompiledOnceAtItsFirstUse(t *testing.T) {
	wrong := deferred(`(`)
	if !panics(func() { wrong.MatchString("") }) {
		t.Error("a wrong expression was used")
	}
	digits := deferred(`\d+`)
	first := digits.compiled()
	if found := digits.FindString("row 12"); found != "12" || digits.compiled() != first {
		t.Errorf("it finds %q, or was compiled again", found)
	}
}

func TestTestsFindAWrongExpressionWithoutUsingIt(t *testing.T) {
	if !panics(func() { New(`(`) }) {
		t.Error("it was accepted")
	}
}
