package format

import (
	"fmt"
	"runtime/debug"
	"sync"
)

const module = "github.com/tallyvault/tallyvault"

// release is the tag or the commit of a release. "make release" sets it with the linker. The
// version that the Go toolchain records is not enough for releases: it lacks the tag in a
// shallow clone, and is empty outside a clone.
var release string

// Release returns the name of this release, or else the version that the Go toolchain has
// recorded. In a program that imports the client, it is the version of this module.
func Release() string {
	if release != "" {
		return release
	}
	return recorded()
}

var recorded = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return versionIn(info)
})

func versionIn(info *debug.BuildInfo) string {
	for _, dependency := range info.Deps {
		if dependency.Path == module {
			return dependency.Version
		}
	}
	if text := info.Main.Version; text != "" && text != "(devel)" {
		return text
	}
	revision, changed := "", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			changed = "+changes"
		}
	}
	if revision == "" {
		return "devel"
	}
	return fmt.Sprintf("devel-%.12s%s", revision, changed)
}
