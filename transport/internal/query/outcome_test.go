package query

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

func TestReadingsInAListLearnThatTheMarketHasNoOracles(t *testing.T) {
	o := &fsm.Outcome{Type: fsm.TypeSubmitReadings, Result: []fsm.Field{{Name: "InvalidTransition", Value: "0"}}}
	refused := OutcomeOf(o, 0).Refused
	if len(refused) != 1 || !strings.Contains(refused[0].Cause, "no oracles") || !strings.Contains(refused[0].Recovery, "next epoch") {
		t.Errorf("readings: %+v", refused)
	}
	refused = refusedOf(fsm.TypeRecordPayout, o.RefusedReadings())
	if refused[0].Cause != fsm.InvalidTransition.Cause() {
		t.Errorf("payments: %+v", refused)
	}
}
