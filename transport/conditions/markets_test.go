package conditions

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Only the admins can help a meter whose counter fell.
func TestCounterFell(t *testing.T) {
	m := oracle.Meter{ID: "roof", Decimals: 3, HasBase: true, BaseRegister: 3_318_250, Uncredited: 12}
	for _, c := range []struct {
		reason   oracle.Reason
		register api.Uint64
		want     string
	}{
		{oracle.Decreasing, 6_880, "fell from 3,318.3 kWh to 6.88 kWh, and its last 12 readings earned nothing. Was the meter replaced?"},
		{oracle.Decreasing, 3_318_251, "as before"}, // a dispute lowered the base since
		{oracle.Outvoted, 6_880, "as before"},
	} {
		f := Finding{Sentence: "as before"}
		f.addFall(m, "kWh", api.Reading{Reason: string(c.reason), Register: &c.register})
		if !strings.Contains(f.Sentence, c.want) || (f.Advice == nil) != (c.want == "as before") {
			t.Errorf("%s at %d: %+v", c.reason, c.register, f)
		}
	}
	all := Found{&Row{Actor: "the provider"}, Finding{Advice: &Advice{Actor: admins, Runbook: "meter-exchange.md"}}}
	if c := all.Condition("It fell."); c.Actor != admins || c.Runbook != "runbooks/meter-exchange.md" {
		t.Errorf("%+v", c)
	}
}

func TestVerdictIsLateInItsLastQuarter(t *testing.T) {
	if r := (oracle.Reading{AcceptedHeight: 100, ExpiresHeight: 500}); isLate(r, 399) || !isLate(r, 400) {
		t.Error("want late from height 400 on")
	}
}
