package cell

import "testing"

func TestNamesOfMonths(t *testing.T) {
	for word, want := range map[string]int{"mär": 3, "mrz": 3, "juin": 6, "juil": 7, "jui": 0, "ιουλ": 7, "ноября": 11, "lutego": 2, "no": 0} {
		if got := MonthInDate(word); got != want {
			t.Errorf("%s in a date is month %d, want %d", word, got, want)
		}
	}
	for word, want := range map[string]monthWord{"sept": {9, true}, "oktoba": {10, true}, "out": {10, false}, "martha": {}} {
		if month, isPlain := MonthNamed(word); (monthWord{month, isPlain}) != want {
			t.Errorf("%s is month %d, %t, want %v", word, month, isPlain, want)
		}
	}
}
