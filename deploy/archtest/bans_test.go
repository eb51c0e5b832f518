package archtest

import (
	"fmt"
	"go/token"
	"maps"
	"slices"
	"strings"
	"testing"
)

// A ban names the folders and libraries that a package must not import, also not through other packages of this module.
type ban struct {
	from  string
	never []string
	why   string
}

const excelize = "github.com/xuri/excelize"

var bans = []ban{
	{verbs + "/serve", []string{office, fund, lab, review, "transport/agent", excelize}, "an auditor reads all that a node imports"},
	{verbs + "/signing", []string{office, fund, lab, excelize}, "what a signer sees must not depend on readers of sheets, the fund or test tools"},
	{"oracle", []string{"treasury", "fsm"}, "only fsm joins readings and money"},
	{"treasury", []string{"oracle", "fsm"}, "only fsm joins readings and money"},
	{"transport/client", []string{"cluster"}, "other people's programs use the client, and must not link a node"},
	{"transport/explorer", []string{"transport/internal/rights"}, "pages use only responses of the API, so they show nothing that their reader may not know"},
}

// importGraph has the imports of each package, for all systems and build tags, without those of tests.
type importGraph map[string][]string

func graphOf(all []source) importGraph {
	graph := importGraph{}
	for _, s := range slices.DeleteFunc(all, func(s source) bool { return s.test }) {
		for _, spec := range s.file.Imports {
			pkg, _ := importedBy(spec)
			graph[s.pkg] = append(graph[s.pkg], pkg)
		}
	}
	return graph
}

// check returns the shortest chain of imports to each banned package.
func (b ban) check(graph importGraph) (broken []finding) {
	chains := map[string]string{b.from: b.from}
	for queue := []string{b.from}; len(queue) > 0; queue = queue[1:] {
		for _, pkg := range graph[queue[0]] {
			if chains[pkg] != "" {
				continue
			}
			chains[pkg] = chains[queue[0]] + " > " + pkg
			if within(pkg, b.never...) {
				broken = append(broken, finding{chains[pkg], fmt.Sprintf("remove one of these imports; %s must not reach %s, because %s",
					b.from, strings.Join(b.never, ", "), b.why)})
			} else {
				queue = append(queue, pkg)
			}
		}
	}
	return broken
}

func TestBannedImports(t *testing.T) {
	graph := graphOf(sources(t, token.NewFileSet()))
	imported := slices.Concat(slices.Collect(maps.Values(graph))...)
	for _, b := range bans {
		report(t, b.check(graph))
		for _, name := range append([]string{b.from}, b.never...) {
			if !slices.ContainsFunc(imported, func(pkg string) bool { return within(pkg, name) }) {
				t.Errorf("a ban names %s, which nothing imports: if it has moved, correct bans_test.go", name)
			}
		}
	}
}
