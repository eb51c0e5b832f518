package conditions

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// The pages select the readers of a condition by its actor. A new actor needs a name in package waiting.
func TestActorsAreKnown(t *testing.T) {
	for _, row := range append(Rows(), NoAnswer, NotRead, ToApprove) {
		if waiting.ForAdmins(row.Actor) != strings.Contains(row.Actor, "admin") || waiting.ForOperators(row.Actor) != strings.Contains(row.Actor, "operator") {
			t.Errorf("%s: package waiting does not know %q", row.Name, row.Actor)
		}
		first, _, _ := strings.Cut(row.Actor, ",")
		want := map[string]string{"the provider": "sunny", "the payer": "city", "the oracle": "it", "its owner": "it", "its operator": "it"}[first]
		if got := (Found{&row, Finding{Object: "it", Records: Records{Provider: "sunny", Payer: "city"}}}).Who(); got != want {
			t.Errorf("%s: %q can act, want %q", row.Name, got, want)
		}
	}
}
