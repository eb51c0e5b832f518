package treasury

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/review/series"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestParseInvoices(t *testing.T) {
	for typed, want := range map[string]string{
		" RE 7 ":           "[{invoice:RE 7 1000}]",
		"A=4.00,B = 6":     "[{invoice:A 400} {invoice:B 600}]",
		"A=4.00,B=5.00":    "add up to 9.00 EUR, but the payment is 10.00 EUR",
		"A=10,00":          `"00" has no amount`,
		"A,B":              `"A" has no amount`,
		"A-1=4.00,a01=6":   "occurs twice",
		"A=12.00,CN=-2.00": "credit note",
		"A=10.00,B=0":      "above zero",
		"A=ten":            `"A=ten": `,
		"--":               "has no number",
		"":                 "has no number",
	} {
		list, err := parseInvoices(strings.Split(typed, ","), fsm.Amount{Lo: 1000}, phrase.Money{Symbol: "EUR", Decimals: 2})
		if got := fmt.Sprint(list, err); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", typed, got, want)
		}
	}
}

func TestCheckOtherAmounts(t *testing.T) {
	s := series.Series{Title: "Rent", Every: "month", Times: 2, First: time.Date(2031, 3, 15, 0, 0, 0, 0, time.UTC)}
	paid, open := api.Disbursement{Amount: "900", Ended: &api.Moment{}}, api.Disbursement{Amount: "900"}
	for want, standing := range map[string]map[time.Time]api.Disbursement{
		"<nil>":      {s.Day(1): paid, s.Day(2): {Amount: "950"}},
		"still open": {s.Day(1): paid, s.Day(2): open},
		"all 2 days": {s.Day(1): paid, s.Day(2): paid},
	} {
		if got := fmt.Sprint(checkOtherAmounts(s, "950", standing, nil)); !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
