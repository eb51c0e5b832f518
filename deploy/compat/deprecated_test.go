package compat

import (
	"slices"
	"strings"
	"testing"
)

// withHiddenAliases adds to a surface the route and the member that a node serves, but that its OpenAPI
// document leaves out. The statement of a provider is its position under another path, and the reading of
// an event is one of its readings. So each has the lines of its successor, and loses them with it.
// transport/deprecated_test.go requests both from a committee.
func withHiddenAliases(surface []string) []string {
	rename := strings.NewReplacer(
		"/v1/providers/{provider}/position", "/v1/providers/{provider}/statement", " Position", " Statement", "Event.readings[] ", "Event.reading ")
	all := slices.Clone(surface)
	for _, line := range surface {
		if alias := rename.Replace(line); alias != line {
			all = append(all, alias)
		}
	}
	return all
}

func TestHiddenAliasesFollowTheirSuccessors(t *testing.T) {
	released := slices.DeleteFunc(lines(string(read(t, stored(needsMigration, "surface.txt")))), func(line string) bool {
		return !strings.Contains(line, "}/statement") && !strings.HasPrefix(line, "field Statement") && !strings.HasPrefix(line, "field Event.")
	})
	documented := routeSurface(t, read(t, root, "deploy/openapi.json"))
	expectBreaks(t, released, withHiddenAliases(documented))
	expectBreaks(t, released, withHiddenAliases(without(documented, []string{"field PositionTotals.held string"})), "field StatementTotals.held string")
}
