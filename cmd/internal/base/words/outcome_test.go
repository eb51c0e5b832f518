package words

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestBriefOutcome(t *testing.T) {
	id := strings.Repeat("ab", 32)
	for want, o := range map[string]api.Outcome{
		"vote":                             {Command: "vote", Result: map[string]string{"disbursement": id, "status": "voting"}},
		"veto (disbursement abababababab)": {Command: "veto", Result: map[string]string{"disbursement": id}},
		`deposit (amount 1.50 EUR, reference "été), amount 9")`: {Command: "deposit", Result: map[string]string{"amount": "150", "reference": "été), amount 9"}},
	} {
		o.Accepted, o.ID = true, id
		if got := BriefOutcome(phrase.Money{Symbol: "EUR", Decimals: 2}, o); got != "accepted: "+want+"; command abababababab\n" {
			t.Errorf("%q, want %s", got, want)
		}
	}
}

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
