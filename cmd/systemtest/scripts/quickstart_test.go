//go:build system

package scripts

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
)

const quickstart = "docs/quickstart.md"

// The pages of the sandbox and of the API go on where the quickstart ends, with two nodes.
func TestQuickstartRuns(t *testing.T) {
	t.Parallel()
	r := newReader(t, apiTools...)
	r.follow(quickstart)
	r.follow("docs/sandbox.md")
	r.follow(apiPage)
	if err := r.terminal("tallyvault dev").Interrupt(t); err != nil {
		t.Errorf("Ctrl-C: %v", err)
	}
}

func TestQuickstartIsShort(t *testing.T) {
	t.Parallel()
	commands := consoleCommands(t, quickstart)
	toReceipt := 1 + slices.IndexFunc(commands, func(e pages.Example) bool { return strings.Contains(e.Text, "receipt verify") })
	if toReceipt == 0 || toReceipt > 5 || len(commands) > 14 {
		t.Errorf("%d commands to the verified receipt and %d in all, want at most 5 and 14", toReceipt, len(commands))
	}
}
