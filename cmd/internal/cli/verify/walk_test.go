package verify

import (
	"errors"
	"os"
	"strings"
	"testing"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// A walk whose releases do not cover the withdrawal is not reported as verified.
func TestWalkReport(t *testing.T) {
	text, err := os.ReadFile("../../../../deploy/examples/vectors/genesis.json")
	if err != nil {
		t.Fatal(err)
	}
	g, err := genesis.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	basis, err := receipt.TrustGenesis(g, "")
	if err != nil {
		t.Fatal(err)
	}
	walked := func(covered uint64) receipt.Walked {
		return receipt.Walked{Withdrawal: &fsm.WithdrawalReceipt{Amount: uint128.From64(1_000)}, Covered: uint128.From64(covered)}
	}
	for covered, want := range map[uint64]string{900: "NOT EXPLAINED: 100 minor units of the 1,000 minor units withdrawn", 1_000: "", 1_200: ""} {
		missing := unexplained(words.Describer{}, walked(covered))
		if !strings.HasPrefix(missing, want) || (missing == "") != (want == "") {
			t.Errorf("%d covered: %q", covered, missing)
		}
		if r := reportOf(basis, walked(covered), nil); r.Verified != (want == "") || r.Error != "" {
			t.Errorf("%d covered: %+v", covered, r)
		}
	}
	if r := reportOf(basis, receipt.Walked{}, errors.New("reading 2: no")); r.Verified || r.Error != "reading 2: no" {
		t.Errorf("%+v", r)
	}
}
