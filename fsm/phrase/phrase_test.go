package phrase_test

import (
	"math"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func TestDuration(t *testing.T) {
	const second, minute, hour, day = 1000, 60_000, 3_600_000, 86_400_000
	for _, test := range []struct {
		ms           int64
		exact, about string
	}{
		{0, "0 s", "about 0 s"},
		{50, "50 ms", "about 0 s"},
		{999, "999 ms", "about 1 s"},
		{90 * second, "90 s", "about 90 s"},
		{120*second - 1, "2 min", "about 2 min"},
		{150 * second, "2 min 30 s", "about 3 min"},
		{90 * minute, "90 min", "about 90 min"},
		{2*hour - second, "2 h", "about 2 h"},
		{2*hour + 30*minute, "2 h 30 min", "about 3 h"},
		{26 * hour, "26 h", "about 26 h"},
		{2*day - 1, "2 days", "about 2 days"},
		{2*day + 5*hour, "2 days 5 h", "about 2 days"},
		{2*day + 23*hour + 59*minute, "3 days", "about 3 days"},
		{3000 * day, "3,000 days", "about 3,000 days"},
		{-26 * hour, "-26 h", "about -26 h"},
		{math.MaxInt64, "53,375,995,583 days 16 h", "about 53,375,995,584 days"},
		{math.MinInt64, "-53,375,995,583 days 16 h", "about -53,375,995,584 days"},
	} {
		if got := phrase.Duration(test.ms); got != test.exact {
			t.Errorf("%d ms is %q, want %q", test.ms, got, test.exact)
		}
		if got := phrase.About(test.ms); got != test.about {
			t.Errorf("%d ms is %q, want %q", test.ms, got, test.about)
		}
	}
}

func TestNumbers(t *testing.T) {
	for _, test := range []struct{ got, want string }{
		{phrase.Count(0, "block"), "0 blocks"},
		{phrase.Count(1, "block"), "1 block"},
		{phrase.Count(3600, "block"), "3,600 blocks"},
		{phrase.Group("999"), "999"},
		{phrase.Group("1000"), "1,000"},
		{phrase.Group("-123456"), "-123,456"},
		{phrase.Group("-1234567"), "-1,234,567"},
		{phrase.Group("340282366920938463463374607431768211455"), "340,282,366,920,938,463,463,374,607,431,768,211,455"},
		{phrase.Decimal(1500, 0), "1,500"},
		{phrase.Decimal(1, 3), "0.001"},
		{phrase.Decimal(1_500_250, 3), "1,500.250"},
		{phrase.Decimal(math.MaxUint64, 9), "18,446,744,073.709551615"},
		{phrase.Percent(0), "0 %"},
		{phrase.Percent(1), "0.0001 %"},
		{phrase.Percent(12_500), "1.25 %"},
		{phrase.Percent(670_000), "67 %"},
		{phrase.Percent(1_000_000), "100 %"},
	} {
		if test.got != test.want {
			t.Errorf("%q, want %q", test.got, test.want)
		}
	}
}

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		"plain, ü 漢 →\t\n":       "plain, ü 漢 →\t\n",
		"\x1b[2J\r\a":            `\u001b[2J\u000d\u0007`,
		"a\u009bm\x7f":           `a\u009bm\u007f`,
		"\u202etxt.exe\u2066":    `\u202etxt.exe\u2066`,
		"\x9bm":                  `\ufffdm`,
		`{"a": "\u001b"}` + "\n": `{"a": "\u001b"}` + "\n",
	} {
		if got := phrase.Escape(text); got != want {
			t.Errorf("%q is shown as %q, want %q", text, got, want)
		}
	}
}
