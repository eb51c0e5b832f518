package prometheus

import (
	"flag"
	"os"
	"testing"
)

var update = flag.Bool("update", false, "write the rules and the map anew")

const command = "go test ./deploy/prometheus -update"

// The rules and the map are those of the conditions.
func TestGeneratedFiles(t *testing.T) {
	for path, want := range map[string]string{"tallyvault.rules.yml": rules(), "../../runbooks/observability_map.md": observabilityMap(t)} {
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil { //nolint:gosec // everybody may read it
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s is not what the conditions say: %s (%v)", path, command, err)
		}
	}
}

// A command in an alert works as it stands.
func TestNextSteps(t *testing.T) {
	for _, a := range alerts() {
		if word := fillIn.FindString(a.next); word != "" {
			t.Errorf("%s: nobody can know the %s in %q", a.name, word, a.next)
		}
	}
}
