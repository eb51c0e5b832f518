package format

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
)

// number is the release that this source is, or will become. .ci/version reads this line, and a test
// in deploy/archtest compares the libraries, the changelog and the table of releases with it.
const number = "v1.4.0"

// release replaces the result of [Build]. "make release" sets it with the linker, because it
// also builds outside a clone, where the Go toolchain records no commit.
var release string

// Release returns the number of this release, such as v1.2.0.
func Release() string {
	name, _, _ := strings.Cut(Build(), "+")
	return name
}

// Build returns the number of this release with the commit, if that is known: v1.2.0+0123456789ab.
// "+changes" follows if the source had uncommitted changes. Nodes report and compare this name,
// because many commits have the same number.
func Build() string {
	if release != "" {
		return release
	}
	return recorded()
}

var recorded = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return number
	}
	return buildIn(info)
})

// pseudoVersion finds the commit in the module version that "go install" records.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)

func buildIn(info *debug.BuildInfo) string {
	commit, changed := "", ""
	if found := pseudoVersion.FindStringSubmatch(info.Main.Version); found != nil {
		commit = found[1]
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			changed = "+changes"
		}
	}
	if commit == "" {
		return number
	}
	return fmt.Sprintf("%s+%.12s%s", number, commit, changed)
}
