package prometheus

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// counterRow matches a counter of the committee on the page of metrics, with its meaning.
var counterRow = regexp.MustCompile("(?m)^\\| `((?:treasury|governance|energy|oracle|receipt|settlement)_\\w+)` \\| counter \\|.*\\| (.*) \\|$")

// Each node counts the events of the committee, so that only the maximum of the nodes is right. Events of one
// node need the sum.
func TestSums(t *testing.T) {
	page, err := os.ReadFile("../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	expressions := map[string]string{} // by their places
	for _, p := range panels(t) {
		for _, target := range p.Targets {
			expressions["panel "+p.Title] += target.Expr + "\n"
		}
	}
	for _, a := range alerts() {
		expressions["alert "+a.name] = a.expr
	}
	checked := 0
	for _, row := range counterRow.FindAllStringSubmatch(string(page), -1) {
		call, ofNode := regexp.MustCompile(`(.*)\((?:increase|rate)\(`+row[1]+`[{\[]`), strings.Contains(row[2], "this node")
		for place, expr := range expressions {
			for _, found := range call.FindAllStringSubmatch(expr, -1) {
				checked++
				if sums := !strings.Contains(found[1], "max"); sums != ofNode && !strings.Contains(found[1], "by (instance") {
					t.Errorf("%s: %s needs the sum of the nodes if the page of metrics says \"this node\", else their maximum", place, row[1])
				}
			}
		}
	}
	if checked < 5 {
		t.Errorf("only %d counters were found in panels and alerts", checked)
	}
}
