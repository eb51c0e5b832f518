package oracle

import (
	"testing"

	"github.com/tallyvault/tallyvault/transport/agent"
)

// A credited reading waits for its settlement, and the next one is measured from it.
func TestOutcomesOfPastReadings(t *testing.T) {
	for status, want := range map[string]agent.Outcome{
		"baseline": agent.OutcomeAccepted, "credited": agent.OutcomeAccepted, "settled": agent.OutcomeAccepted,
		"rejected": agent.OutcomeRejected, "pending": agent.OutcomeUnknown, "quorum_failed": agent.OutcomeUnknown,
	} {
		if got := outcomeOf(status); got != want {
			t.Errorf("%s: %v, want %v", status, got, want)
		}
	}
}
