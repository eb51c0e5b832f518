package words

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func TestRefusalShowsTheEndOfAMeterAsATime(t *testing.T) {
	const end = 1738368000000
	for _, c := range []struct{ beside, until, want string }{
		{"measured_at", "1738368000000", Time(end)},
		{"closed_until", "1738368000000", Time(end)},
		{"height", "4711", "until 4711"},
	} {
		got := Refusal(phrase.Money{}, "code", "cause", "next step", map[string]string{c.beside: "1", "until": c.until})
		if !strings.Contains(got, c.want) {
			t.Errorf("beside %s: %q lacks %q", c.beside, got, c.want)
		}
	}
}
