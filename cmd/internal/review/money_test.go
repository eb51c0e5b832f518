package review

import (
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func TestTheOldestPayableClaimIsNamed(t *testing.T) {
	var claims []api.Claim
	for month, payable := range map[string]string{"2026-11": "100", "2026-10": "100", "2026-09": "0"} {
		one := api.Claim{}
		one.Payer, one.Provider, one.Month, one.Monthly, one.Payable = "grant", "luna", month, true, payable
		claims = append(claims, one)
	}
	if got := oldestPayable(claims); got != "grant/luna/2026-10" {
		t.Errorf("got %q", got)
	}
}
