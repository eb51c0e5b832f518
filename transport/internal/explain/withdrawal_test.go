package explain

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/treasury"
)

func TestFailedTransferIsRetriedByThePayRun(t *testing.T) {
	text, do := transferStep(state{}, &treasury.Withdrawal{Account: "payee/acme", State: treasury.Failed, Reference: "P1", Payouts: 1})
	if !strings.Contains(text, `"P1" did not arrive`) || !strings.Contains(do, "payouts --retry") {
		t.Errorf("%s; next: %s", text, do)
	}
}
