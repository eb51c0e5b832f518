package invoice

import (
	"testing"

	"github.com/tallyvault/tallyvault/treasury"
)

func payment(amount uint64, title, memo string, numbers ...string) Payment {
	b := treasury.Body{Title: title, Memo: memo, Amount: treasury.Amount{Lo: amount}}
	for _, number := range numbers {
		b.Expected = append(b.Expected, treasury.ExpectedReceipt{Account: Account(number)})
	}
	return Of(b)
}

func TestSameNumber(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"RE-2031-007", "re 2031/7", true},
		{"RE-2031-007", "RE2031007", true},
		{"RE-2031-007", "RE20317", true},
		{"№ 0042", "42", true},
		{"СЧ-15", "сч 015", true},
		{"ΤΙΜΟΣ 3", "τιμος3", true},
		{"٠٤٢", "42", true},
		{"ＲＥ１４", "RE-14", true},
		{"000", "0", true},
		{"請求-7", "請求7", true},
		{"請求-7", "見積-7", false},
		{"RE-10", "RE-1", false},
		{"RE-101", "RE-11", false},
		{"RE-14", "14", false},
	} {
		if SameNumber(c.a, c.b) != c.same || SameNumber(c.b, c.a) != c.same {
			t.Errorf("%q and %q: want %v", c.a, c.b, c.same)
		}
	}
}

func TestMatch(t *testing.T) {
	const rent = "Rent (7 of 12, every month from 2031-01-11)"
	numbered := payment(700, "Panels", "", "RE-14")
	for name, c := range map[string]struct {
		a, b Payment
		want string // what they share: "number", "text" or nothing
	}{
		"a reminder fee":             {numbered, payment(705, "Reminder", "", "re014"), "number"},
		"one of several":             {numbered, payment(900, "All", "", "RE-13", "RE-14"), "number"},
		"the next number":            {numbered, payment(700, "Panels", "", "RE-15"), ""},
		"a memo beside numbers":      {numbered, payment(50, "Cable", "follows RE-14", "RE-15"), ""},
		"a number in a memo":         {numbered, payment(705, "Roof", "Invoice No.RE 014, thanks"), "number"},
		"a number in a title":        {numbered, payment(705, "Panels (RE-14)", "thanks"), "number"},
		"a longer number in a memo":  {numbered, payment(705, "Roof", "RE-140"), ""},
		"a part of a day or amount":  {payment(1, "A", "", "14"), payment(2, "B", "14.50 on 2031-01-14"), ""},
		"the place in a series":      {payment(1, "A", "", "7"), payment(2, rent, ""), ""},
		"a memo with another amount": {payment(700, "A", "Order 5"), payment(705, "B", "ORDER-05"), "text"},
		"a title with a digit":       {payment(700, "Bill 5", ""), payment(705, "bill 5", "--"), "text"},
		"a plain title":              {numbered, payment(705, "Panels", ""), ""},
		"a plain title and amount":   {numbered, payment(700, "Panels", ""), "text"},
		"two series with one title":  {payment(800, rent, ""), payment(60, rent, ""), ""},
		"one series twice":           {payment(800, rent, ""), payment(800, rent, ""), "text"},
		"two days of a series":       {payment(800, rent, "flat, 2031-01-11"), payment(800, rent, "flat, 2031-11-01"), ""},
	} {
		for _, pair := range [][2]Payment{{c.a, c.b}, {c.b, c.a}} {
			got := ""
			if number, matches := pair[0].Match(pair[1]); number != "" {
				got = "number"
			} else if matches {
				got = "text"
			}
			if got != c.want {
				t.Errorf("%s: they share %q, want %q", name, got, c.want)
			}
		}
	}
}

// Each number matches itself.
func FuzzNumber(f *testing.F) {
	f.Add("RE-2031/007")
	f.Add("№ ٠٤٢ (b)")
	f.Fuzz(func(t *testing.T, number string) {
		if _, is := Number(Account(number)); !is {
			return
		}
		if got, _ := payment(1, "A", "", number).Match(payment(2, "B", "", number)); got != number {
			t.Errorf("%q matches itself as %q", number, got)
		}
	})
}
