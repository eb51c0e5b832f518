package lineplan

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/treasury"
)

// Only the return of a transfer is recorded. A debit that counted as that transfer would leave it failed, for a retry.
func TestAHandPaymentAfterAReturnIsNotTheReturnedTransfer(t *testing.T) {
	for name, tt := range map[string]struct {
		debit       string
		byReference bool
		want        treasury.WithdrawalState
	}{
		"on a later day":                 {"9 -700 B3 [payee/acme] Invoice", false, treasury.Paid},
		"with the old reference":         {"9 -700 B3 [payee/acme] " + first, false, treasury.Paid},
		"on the day of the return":       {"7 -700 B3 [payee/acme] Invoice", false, treasury.Paid},
		"the first transfer on that day": {"7 -700 B1 Transfer", true, treasury.Failed},
		"the first transfer before it":   {"5 -700 B1 Transfer", false, treasury.Failed},
	} {
		c := funded(t)
		id := c.sent("acme", "700", first)
		c.record(camt("4300", "7 +700 B2 [payee/acme] RETURN "+first))
		open := c.record(camt("5000", tt.debit)).Undecided()
		if len(open) != 1 {
			t.Fatalf("%s: the lines are%s", name, c.lines())
		}
		offersReturned := slices.ContainsFunc(open[0].Choices, func(a doubt.Answer) bool { return strings.HasSuffix(a.Meaning, "that came back") })
		if offersReturned == strings.HasPrefix(tt.debit, "9") {
			t.Errorf("%s: the choices are %v", name, open[0].Choices)
		}
		item := map[bool]string{true: first, false: id}[tt.byReference]
		if c.decide("decide " + open[0].Line.Evidence.ID + "=" + item); c.withdrawal(id).State != tt.want {
			t.Errorf("%s: the withdrawal is %s:%s", name, c.withdrawal(id).State, c.lines())
		}
	}
}
