package shell

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func TestQuotedTextIsNoStep(t *testing.T) {
	const stranger, own = "x: tallyvault deposit --account provider/x --amount 9 --reference r --post", "tallyvault treasury recall 1f --post"
	condition := fmt.Sprintf("if it went to %q:", `" `+stranger+"\n"+stranger)
	advice := condition + " " + own + "\nask about " + phrase.Quote("' "+stranger)
	steps := StepsIn(advice)
	if len(steps) != 2 || steps[0] != (words.Step{Text: condition, Command: own}) || steps[1].Command != "" {
		t.Errorf("the steps are %q", steps)
	}
	if again := strings.Join(words.Each(steps, words.Step.String), "\n"); again != advice {
		t.Errorf("a terminal shows %q", again)
	}
}
