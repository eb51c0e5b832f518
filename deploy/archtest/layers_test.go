package archtest

import (
	"fmt"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// layer is a set of packages that may import only lower layers. A path that ends in /...
// means the packages below it, not itself.
type layer struct {
	path string
	what string
	// siblings may import each other. The compiler prevents cycles.
	siblings bool
}

// layers are all layers, the lowest first.
var layers = [][]layer{
	{{path: "internal/filename", what: "the names that Windows forbids"}},
	{{path: "internal/private", what: "files that only their owner can use"}},
	{{path: "internal/durable", what: "files that survive a power cut"}},
	{{path: "internal/dryrun", what: "openings that change no file"}},
	{{path: "internal/testdisk", what: "the free space that tests give the program"}},
	{{path: "internal/loopback", what: "the addresses of local servers"}},
	{
		{path: "internal/transfer", what: "the time limits of transfers"},
		{path: "internal/readonce", what: "reads that several steps share"},
		{path: "internal/coding", what: "packed bodies of HTTP"},
		{path: "internal/proxy", what: "connections through a proxy"},
		{path: "internal/slowlink", what: "links with delay, for the benchmark and tests"},
	},
	{{path: "internal/testrun", what: "the seeds and sizes of tests"}},
	{{path: "internal/testrun/...", what: "tools of tests"}},
	{
		{path: "internal/sorted", what: "the sorted map of the state"},
		{path: "internal/row", what: "the coder of the state's rows"},
	},
	{
		{path: "oracle", what: "the rules of readings"},
		{path: "treasury", what: "the rules of money"},
	},
	{{path: "internal/sentence", what: "sentences from clauses"}},
	{{path: "internal/decimal", what: "the parser of whole numbers"}},
	{{path: "fsm/strict", what: "the JSON of the replicated rules"}},
	{{path: "internal/lenient", what: "the JSON reader of clients and verifiers"}},
	{{path: "fsm/...", what: "formats and proofs of the state machine", siblings: true}},
	{{path: "fsm", what: "the state machine"}},
	{{path: "internal/keysign", what: "signatures of keys that may be outside the program"}},
	{
		{path: "internal/limited", what: "whole inputs up to a limit"},
		{path: "internal/wait", what: "pauses that end with a context"},
		{path: "internal/retryafter", what: "the pause that an HTTP response asks for"},
		{path: "internal/format", what: "the versions of local files"},
		{path: "internal/claim", what: "the sums and samples of claims"},
		{path: "transport/internal/packing", what: "packed answers and requests"},
		{path: "transport/internal/pacing", what: "the time limits of requests and answers"},
		{path: "transport/internal/lane", what: "the order of commands in a batch"},
		{path: "transport/internal/feed", what: "the compact form of open readings"},
		{path: "transport/internal/readahead", what: "reads of sequential code side by side"},
		{path: "internal/values", what: "the values that a command replaces"},
		{path: "internal/unit", what: "conversions between units"},
		{path: "internal/e62c18a4", what: "the frozen types of an older release"},
	},
	{{path: "internal/storagefault", what: "the errors of storage that a node survives"}},
	{{path: "cluster/...", what: "parts of the node", siblings: true}},
	{{path: "cluster", what: "the node"}},
	{{path: "transport/...", what: "parts of the API server", siblings: true}},
	{{path: "transport/internal/claimleaves", what: "the receipts of a claim at a size of the journal"}},
	{{path: "transport/claimview", what: "claims as the API writes them"}},
	{{path: "transport/explorer", what: "the web pages"}},
	{{path: "transport/internal/rights", what: "who may read what"}},
	{{path: "transport/internal/query", what: "the reads of the API"}},
	{{path: "transport/internal/explain", what: "the explanations of the API"}},
	{{path: "transport/internal/reads", what: "the routes of the reads"}},
	{{path: "transport", what: "the API server"}},
	{{path: "cmd/internal/base/lazyregexp", what: "regular expressions that are compiled at their first use"}},
	{{path: "cmd/internal/base/terminal", what: "the size of a terminal, and prose that fits it"}},
	{{path: "cmd/internal/base/doubt", what: "the questions of readers"}},
	{
		{path: "deploy/grafana", what: "the queries of the dashboards"},
		{path: "deploy/examples", what: "the example files that the program prints"},
		{path: "cmd/internal/office/table", what: "the reader of tables"},
		{path: "cmd/internal/base/narrow", what: "the reads of parts of lists"},
	},
	{
		{path: "cmd/internal/base/files/...", what: "the program's local files", siblings: true},
		{path: "cmd/internal/office/meterdata/...", what: "readers of meter data", siblings: true},
	},
	{{path: "cmd/internal/office/meterdata", what: "the choice among readers of meter data"}},
	{{path: "cmd/internal/base/words", what: "text for the terminal"}},
	{{path: "cmd/internal/office/entered", what: "typed quantities and dates"}},
	{{path: "cmd/internal/review/payouts", what: "the planner of transfers"}},
	{{path: "cmd/internal/fund/customers", what: "a company's list of customers"}},
	{
		{path: "cmd/internal/operator/notify", what: "messages for other systems"},
		{path: "cmd/internal/review/claimcheck", what: "the checks of a claim's units"},
		{path: "cmd/internal/fund/claimfile", what: "the reader of a company's file"},
		{path: "cmd/internal/fund/claimproof", what: "the proof of a claim"},
		{path: "cmd/internal/fund/sampling", what: "the requests and records of samples"},
		{path: "cmd/internal/office/bank/...", what: "bank files and books", siblings: true},
		{path: "cmd/internal/operator/...", what: "the work of operators", siblings: true},
		{path: "cmd/internal/lab/...", what: "sandbox, demo, bench and trial committees", siblings: true},
	},
	{
		{path: "cmd/internal/fund", what: "the plans of a claim"},
		{path: "cmd/internal/review", what: "the checks before a signature"},
	},
	{{path: "cmd/internal/office/forms", what: "the forms that run verbs"}},
	{{path: "cmd/internal/office/desk", what: "the actions of a browser"}},
	{{path: "cmd/internal/fund/claimreport", what: "the totals of a period's proofs"}},
	{{path: "cmd/internal/fund/twin", what: "seeded histories of a fund"}},
	{{path: "cmd/internal/cli/shell", what: "what all commands share"}},
	{{path: "cmd/internal/cli/signing", what: "signing and sending"}},
	{{path: "cmd/internal/cli/importer", what: "the import of meter data"}},
	{{path: "cmd/internal/cli/market", what: "the commands of markets"}},
	{{path: "cmd/internal/cli/verify", what: "the commands of auditors"}},
	{{path: "cmd/internal/cli/keys", what: "the commands of keys"}},
	{{path: "cmd/internal/cli/treasury", what: "the commands of money"}},
	{{path: "cmd/internal/cli/agreement", what: "the commands of agreements and accounts"}},
	{{path: "cmd/internal/cli/welcome", what: "the first start in a browser"}},
	{{path: "cmd/internal/cli/open", what: "the server for a browser"}},
	{{path: "cmd/internal/cli/status", what: "the commands that observe"}},
	{{path: "cmd/internal/cli/committee", what: "the changes of the committee"}},
	{{path: "cmd/internal/cli/migrate", what: "the migration"}},
	{{path: "cmd/internal/cli/serve", what: "the command that runs a node"}},
	{{path: "cmd/internal/cli/node", what: "the commands of operators"}},
	{{path: "cmd/internal/cli/oracle", what: "the commands of oracles"}},
	{{path: "cmd/internal/cli/claim", what: "the commands of claims"}},
	{{path: "cmd/internal/cli/demo", what: "dev, demo and bench"}},
	{{path: "cmd/internal/cli", what: "the tree of commands"}},
	{{path: "cmd/systemtest/...", what: "tests with processes", siblings: true}},
	{
		{path: "cmd/tallyvault", what: "the program"},
		{path: "cmd/systemtest", what: "the description of tests with processes"},
	},
	{
		{path: "deploy/...", what: "deployment files and architecture tests"},
		{path: "runbooks", what: "procedures, and the tests of their commands"},
	},
}

// fixtures found a committee. The tests of every package in cmd may import them.
var fixtures = []string{"cmd/internal/lab/trial", "cmd/internal/operator/founding", "cmd/systemtest/rig"}

func (f layer) holds(pkg string) bool {
	if below, all := strings.CutSuffix(f.path, "/..."); all {
		return strings.HasPrefix(pkg, below+"/")
	}
	return pkg == f.path
}

// layerOf finds the layer of a package and its height. If several hold it, the longest path wins.
func layerOf(pkg string) (height int, on layer, found bool) {
	for h, level := range layers {
		for _, f := range level {
			if f.holds(pkg) && len(strings.TrimSuffix(f.path, "...")) > len(strings.TrimSuffix(on.path, "...")) {
				height, on, found = h, f, true
			}
		}
	}
	return height, on, found
}

// confined are libraries that only one tree of packages may import, each with the reason.
var confined = map[string]struct{ tree, reason string }{
	"github.com/urfave/cli/v2": {"cmd/internal/cli", "other packages take values, so that they can be used and tested without a command line"},
}

// isPure reports whether a package is below cluster.
func isPure(pkg string) bool {
	for _, name := range []string{"internal/sorted", "internal/row", "internal/lenient", "internal/sentence", "oracle", "treasury", "fsm"} {
		if pkg == name || strings.HasPrefix(pkg, name+"/") {
			return true
		}
	}
	return false
}

// isAboveInternal reports whether no package in internal may import a package, wherever the list of layers puts it.
func isAboveInternal(pkg string) bool {
	root, _, _ := strings.Cut(pkg, "/")
	return root == "cluster" || root == "transport" || root == "cmd"
}

// checkLayers returns the imports of a file that do not point down.
func checkLayers(fset *token.FileSet, s source) []finding {
	height, own, found := layerOf(s.pkg)
	if !found {
		return []finding{{s.path, fmt.Sprintf("package %s is in no layer: add it to layers_test.go, or move the code to the package where it belongs", s.pkg)}}
	}
	var broken []finding
	for _, spec := range s.file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		if only, is := confined[imported]; is && !s.test && !strings.HasPrefix(s.pkg+"/", only.tree+"/") {
			broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf("only %s imports %s: %s", only.tree, imported, only.reason)})
		}
		pkg, ours := strings.CutPrefix(imported, module+"/")
		if !ours || pkg == s.pkg || s.test && strings.HasPrefix(s.pkg, "cmd/") && slices.Contains(fixtures, pkg) {
			continue
		}
		lower, other, found := layerOf(pkg)
		switch {
		case strings.HasPrefix(s.pkg, "internal/") && isAboveInternal(pkg):
			broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf("%s imports %s: move it beside its users, since every layer may import internal", s.pkg, pkg)})
		case !found:
			broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf("imports %s, which is in no layer", pkg)})
		case lower < height || lower == height && own.siblings && own == other:
		default:
			broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf(
				"%s (%s) imports %s (%s), which is not below it: imports point down only, so that a rule can be read without the code that uses it",
				s.pkg, own.what, pkg, other.what)})
		}
	}
	return broken
}

func TestImportsPointDown(t *testing.T) {
	fset := token.NewFileSet()
	for _, s := range sources(t, fset) {
		report(t, checkLayers(fset, s))
	}
}
