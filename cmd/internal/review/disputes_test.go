package review

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestSignersAreToldOfAFine(t *testing.T) {
	for _, c := range []struct {
		reason   string
		decision fsm.Resolution
		want     string
	}{
		{oracle.FalseReading, fsm.Resolution{Upheld: 40}, "about 20.00 USD"},
		{oracle.FalseReading, fsm.Resolution{Upheld: 10}, "about 5.00 USD"},
		{oracle.FalseReading, fsm.Resolution{}, ""},
		{oracle.FalseReading, fsm.Resolution{Upheld: 40, Reason: oracle.NotOwed}, ""},
		{oracle.WronglyExcluded, fsm.Resolution{Upheld: 40}, ""},
	} {
		got := fineText(api.Dispute{Reason: c.reason, Units: 40, Gross: "4000"}, c.decision, 5_000, phrase.Money{Symbol: "USD", Decimals: 2})
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestAFineIsACautionOnAScreen(t *testing.T) {
	r := reviewer{Request: Request{OnScreen: true}}
	r.remarkDecision("energy/5", "Upheld.", " Fined.")
	if len(r.findings) != 1 || r.findings[0].String() != "CAUTION: dispute energy/5: Fined." || r.remarks != "  Upheld.\n" {
		t.Errorf("got %v and %q", r.findings, r.remarks)
	}
}
