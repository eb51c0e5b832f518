package fsm

import (
	"reflect"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/sentence"
)

// A later action cannot be forgotten.
func TestStepsHaveTexts(t *testing.T) {
	steps := 0
	for _, receipt := range []any{DisbursementReceipt{}, WithdrawalReceipt{}} {
		action, _ := reflect.TypeOf(receipt).FieldByName("Action")
		for name := range strings.SplitSeq(action.Tag.Get("enum"), ",") {
			steps++
			if sentence.Steps[name].First == "" {
				t.Errorf("step %s has no text", name)
			}
		}
	}
	if steps != len(sentence.Steps) {
		t.Errorf("%d steps have %d texts", steps, len(sentence.Steps))
	}
}
