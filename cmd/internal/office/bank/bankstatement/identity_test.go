package bankstatement

import (
	"strings"
	"testing"
)

// TestCopiesOfRows puts a table into an archive with a second one.
func TestCopiesOfRows(t *testing.T) {
	const titles = "Receipt,Date,Details,Amount\n"
	const first = titles + "QA71X0,2026-12-03 09:01:10,Pay Bill payer/city,+5.00\n"
	for name, test := range map[string]struct {
		second    string
		movements int // or 0 if the archive is refused
	}{
		"the same":          {first, 1},
		"other columns":     {"Amount,Details,Date,Receipt\n+5.00,Pay Bill payer/city,2026-12-03 09:01:10,QA71X0\n", 1},
		"numbered rows":     {"Pos.," + titles + "1,QZ9,2026-12-02,fee,-1.00\n2,QA71X0,2026-12-03 09:01:10,Pay Bill payer/city,+5.00\n", 2},
		"fewer cells":       {"Date,Details,Amount\n2026-12-03,Pay Bill payer/city,+5.00\n", 1},
		"another receipt":   {strings.Replace(first, "QA71X0", "QA71X1", 1), 2},
		"both":              {strings.Replace(first, "0,2026-12-03 09:01", "1,2026-12-03 09:02", 1), 2},
		"only another time": {strings.Replace(first, "09:01:10", "09:01:11", 1), 0},
		"another payer":     {strings.Replace(first, "city", "town", 1), 2},
		"another zone":      {strings.Replace(first, "09:01:10", "12:01:10", 1), 0},
		"another's wording": {"Date,Text,Amount\n2026-12-03,Transfer payer/city,+5.00\n", 0},
	} {
		s, err := readText(zipOf(t, "a", first, "b", test.second), Options{})
		refused := err != nil && strings.Contains(err.Error(), "may be the same payment")
		if len(s.Movements) != test.movements || refused != (test.movements == 0) {
			t.Errorf("%s: %d movements, %v", name, len(s.Movements), err)
		}
	}
	twoTimes := "Transaction ID,Date,Details,Amount\nB1,2026-12-03 09:01:10,payer/city,+5.00\nB1,2026-12-03 09:02:11,payer/city,+5.00\n"
	if s, err := readText(twoTimes, Options{}); err != nil || len(s.Movements) != 2 {
		t.Errorf("one reference at two times: %d movements, %v", len(s.Movements), err)
	}
}

func TestAnIdentityIsReadAgain(t *testing.T) {
	m := Movement{Texts: []string{"a1 b22 c333 d4444 e55555 f666666"}, Marks: []string{"254700000001", "23:59:59"}}
	text := m.Identity().String()
	again, valid := ParseIdentity(text)
	if !valid || len(text) != 44 || again.String() != text || again.Compare(m.Identity()) != Same {
		t.Errorf("%q is read as %q, %v", text, again, valid)
	}
}
