package treasury

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

func finalized(id, state, summary string) api.Disbursement {
	return api.Disbursement{
		ID: strings.Repeat(id, 64), Status: "finalized", Ended: &api.Moment{}, Amount: "700", Summary: summary, Transfer: &api.BankTransfer{State: state},
	}
}

func TestAmountToRepeat(t *testing.T) {
	c := cli.NewContext(nil, flag.NewFlagSet("submit", flag.ContinueOnError), nil)
	for state, want := range map[string]string{"recalled": "700 <nil>", "failed": "still open", "paid": "no record", "sent": "no record"} {
		if got := fmt.Sprintln(amountToRepeat(c, finalized("a", state, ""))); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", state, got, want)
		}
	}
}

func TestRecalledPaymentHasOneSuccessor(t *testing.T) {
	returned := strings.Repeat("0", 64)
	first := finalized("a", "recalled", claim.RepeatSummary(returned))
	summary, err := replacingSummary(first, []api.Disbursement{first, finalized("d", "paid", "")})
	if err != nil || claim.Repeated(summary) != returned || !strings.Contains(summary, first.ID) {
		t.Fatalf("the first successor: %q, %v", summary, err)
	}
	second, third := finalized("b", "recalled", summary), finalized("c", "requested", summary)
	for _, d := range []api.Disbursement{first, second} {
		if got, err := replacingSummary(d, []api.Disbursement{first, second}); got != summary || err != nil {
			t.Errorf("%.1s, while all are recalled: %q, %v", d.ID, got, err)
		}
		if _, err := replacingSummary(d, []api.Disbursement{first, second, third}); !strings.Contains(fmt.Sprint(err), "cccccccccccc pays") {
			t.Errorf("%.1s, beside an open successor: %v", d.ID, err)
		}
	}
}
