//go:build system

package scripts

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
)

const quickstart = "docs/quickstart.md"

// The optional sections at the end of the quickstart.
const (
	ownMeterSection = "Add your own meter"
	fundSection     = "Try a fund"
)

// quickstartTour returns the commands of the quickstart without its optional sections.
func quickstartTour(t *testing.T) []pages.Example {
	t.Helper()
	return slices.DeleteFunc(consoleCommands(t, quickstart), func(e pages.Example) bool {
		return e.Heading == ownMeterSection || e.Heading == fundSection
	})
}

// The reader's own meter and the page of the API continue where the tour ends, with two nodes.
func TestQuickstartRuns(t *testing.T) {
	t.Parallel()
	r := newReader(t, apiTools...)
	for _, e := range quickstartTour(t) {
		r.enter(e)
	}
	checkProseFits(t, r.transcript)
	r.follow(quickstart, ownMeterSection)
	r.follow(apiPage)
	if err := r.terminal("tallyvault dev").Interrupt(t); err != nil {
		t.Errorf("Ctrl-C: %v", err)
	}
}

// checkProseFits checks that only commands to copy are wider than the reader's terminal.
func checkProseFits(t *testing.T, output string) {
	t.Helper()
	for line := range strings.SplitSeq(output, "\n") {
		if utf8.RuneCountInString(line) > 80 && !strings.HasPrefix(strings.TrimSpace(line), "tallyvault ") {
			t.Errorf("wider than 80 columns: %s", line)
		}
	}
}

func TestQuickstartIsShort(t *testing.T) {
	t.Parallel()
	commands := quickstartTour(t)
	toReceipt := 1 + slices.IndexFunc(commands, func(e pages.Example) bool { return strings.Contains(e.Text, "receipt verify") })
	if toReceipt == 0 || toReceipt > 5 || len(commands) > 14 {
		t.Errorf("%d commands to the verified receipt and %d in all, want at most 5 and 14", toReceipt, len(commands))
	}
}

func TestFundOfTheSandboxIsPaidAsItsPageSays(t *testing.T) {
	t.Parallel()
	r := newReader(t, "awk")
	dev := r.startSandbox("--fund")
	r.must(". tallyvault-dev-fund/env")
	for _, market := range []string{"mwh", "connections"} { // a person waits two minutes instead
		r.must("tallyvault market set --from-start --dispute-window 1s --key ann.key --key ben.key --submit --market " + market)
	}
	month := regexp.MustCompile(`grant/sola/(\d{4}-\d\d)`).FindStringSubmatch(r.typeScreen(dev))[1]
	r.awaitOutput("tallyvault claim list", "payable")

	for _, e := range consoleCommands(t, quickstart, fundSection) {
		r.must(strings.ReplaceAll(e.Console.Typed, "2026-11", month))
	}
	r.expect(0, "tallyvault claim list", `4,734\.50 +\S+ +paid`)
}

func TestSandboxOfTheREADMERuns(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.startSandbox("")
	r.follow("README.md", "Get and verify a receipt")
}

func TestIndependentOraclesRun(t *testing.T) {
	t.Parallel()
	r := newReader(t, "jq")
	r.startSandbox("")
	r.must(". tallyvault-dev/env")
	r.follow("runbooks/independent-oracles.md")
}
