package market

import (
	"os"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cluster/governor"
)

// The help and the manual state the rules that the nodes use.
func TestGovernorRulesAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/markets.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"the help": GovernorCommand().Description, "docs/markets.md": string(page)} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), governor.Preset().String()) {
			t.Errorf("%s lacks: %s", name, governor.Preset())
		}
	}
}
