package readiness

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write generated pages anew")

const pageHead = "# Can we go live?\n" + `One command checks this, with the key of an admin or an auditor:

    tallyvault readiness --key auditor.key --genesis genesis.json

It exits with status 0 only if all rows below are green. A row is grey if it
cannot be evaluated, and then the cluster is not ready either. Fix the red rows
first. The command beside each question shows the details.

Two kinds of evidence come from outside the cluster. The release gate writes a
report about exactly one build, and your Prometheus shows whether the dashboards
work. Pass both:

    tallyvault readiness --gate-report gate-report.json --prometheus http://prometheus.example.org:9090

One row replays a whole journal, which takes as long as ` + "`tallyvault audit`" + `.
` + "`--skip-replay`" + ` skips it.

Advice follows the rows, and changes neither a colour nor the exit status. It
reports three gaps: an [old protocol version](upgrade.md), no admin
[delay](approve.md#set-a-delay), and providers without a
[registered account](markets.md#bank-accounts).

Check one thing yourself: ask each market's oracles whether their
[policy](oracle-agent.md) has a ` + "`reference`" + ` to a file or URL that the provider
does not control. Without one, they only check that the provider's own numbers
are plausible. The command cannot know this, because policies stay with the
oracles, and a vote does not name its source.

The rows ` + "`providers`" + `, ` + "`markets`" + `, ` + "`economics`" + ` and ` + "`governor`" + ` do not apply while
no market has a meter. They count as green until then, so run the check again
before the first meter earns money. In ` + "`providers`" + `, "accepted" means logged.

A single node can be Byzantine. A figure that all nodes share therefore needs
responses from a majority, and the worst response counts. A node counts as a
member only if the committee's signatures prove it.
`

// titleOf returns the heading to which a link leads.
func titleOf(t *testing.T, link string) string {
	t.Helper()
	page, section, _ := strings.Cut(link, "#")
	text, err := os.ReadFile(filepath.Join("../../../../runbooks", page))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		title, heading := strings.CutPrefix(strings.TrimLeft(line, "#"), " ")
		title = strings.TrimSpace(title)
		anchor := strings.ReplaceAll(strings.ToLower(punctuation.ReplaceAllString(title, "")), " ", "-")
		if heading && line[0] == '#' && (section == "" || anchor == section) {
			return title
		}
	}
	t.Fatalf("%s has no section %s", page, section)
	return ""
}

var punctuation = regexp.MustCompile(`[^\w -]`)

// runbooks/MAINNET_READINESS_CHECKLIST.md is made from the rows.
func TestChecklist(t *testing.T) {
	var b strings.Builder
	b.WriteString(pageHead)
	for _, r := range Rows() {
		command := strings.NewReplacer("URL", "https://a.example.org:7200", "PROMETHEUS", "http://prometheus.example.org:9090").Replace(r.Command)
		fmt.Fprintf(&b, "\n## %s\n%s (`%s`)\n- Measured: %s\n- Green: %s\n- Red: %s See [%s](%s).\n", r.ID, r.Question, command, r.Measured, r.Threshold,
			r.WhenRed, titleOf(t, r.Runbook), r.Runbook)
	}
	b.WriteString("\nThis page is generated from the table that the command uses: `go test ./cmd/internal/operator/readiness -run Checklist -update`\n")
	const page = "../../../../runbooks/MAINNET_READINESS_CHECKLIST.md"
	if *update {
		if err := os.WriteFile(page, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(page)
	if err != nil || string(got) != b.String() {
		t.Errorf("%s is not what the table says: go test ./cmd/internal/operator/readiness -run Checklist -update (%v)", page, err)
	}
}
