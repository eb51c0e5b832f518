package archtest

import (
	"fmt"
	"go/token"
	"maps"
	"path"
	"slices"
	"testing"
)

// maxFiles is the limit of source files in a package.
const maxFiles = 35

// large are the packages above the limit or near it, with their number of files. The number rises only
// for a new rule, page or noun of the API. That of portalcsv never does: a new portal is a file in
// portals/formats.
var large = map[string]int{
	"cluster":            78,
	"fsm":                64,
	"oracle":             36,
	"treasury":           34,
	"transport":          41,
	"transport/api":      42,
	"transport/explorer": 41,
	"cmd/internal/office/meterdata/portalcsv": 46,
}

func TestPackageSizes(t *testing.T) {
	report(t, checkSizes(sources(t, token.NewFileSet()), large))
}

// checkSizes returns the packages with too many files. Tests and deprecated.go do not count.
func checkSizes(all []source, large map[string]int) (broken []finding) {
	count := map[string]int{}
	for _, s := range all {
		if !s.test && path.Base(s.path) != "deprecated.go" {
			count[s.pkg]++
		}
	}
	for _, pkg := range slices.Sorted(maps.Keys(count)) {
		switch n, listed := large[pkg]; {
		case listed && count[pkg] != n:
			broken = append(broken, finding{pkg, fmt.Sprintf("has %d files, not %d: put new code into an internal package, unless it is a new rule, page or noun of the API; else correct sizes_test.go", count[pkg], n)})
		case !listed && count[pkg] > maxFiles:
			broken = append(broken, finding{pkg, fmt.Sprintf("has %d files, more than %d: divide it, so that a reader can hold it in mind", count[pkg], maxFiles)})
		}
	}
	return broken
}

func TestLargePackagesAreNoticed(t *testing.T) {
	full := slices.Repeat([]source{{pkg: "a", path: "a/a.go"}}, maxFiles)
	expect(t, checkSizes(append(full, source{pkg: "a", test: true}, source{pkg: "a", path: "a/deprecated.go"}), nil))
	expect(t, checkSizes(append(full, full[0]), nil), "divide it")
	expect(t, checkSizes(full[:3], map[string]int{"a": 2}), "has 3 files, not 2")
}
