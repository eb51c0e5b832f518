package fsm

import "testing"

// A method apply with the wrong parameters compiles, and its command would stop every node.
func TestEveryCommandHasItsRule(t *testing.T) {
	for _, row := range commandTable {
		_, single := row.empty().(singleRule)
		_, threshold := row.empty().(thresholdRule)
		if row.threshold && !threshold {
			t.Errorf("the payload of %s is no thresholdRule", row.name)
		}
		if !row.threshold && !single {
			t.Errorf("the payload of %s is no singleRule", row.name)
		}
	}
}
