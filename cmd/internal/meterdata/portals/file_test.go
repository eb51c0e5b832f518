package portals

import (
	"path"
	"strings"
	"testing"
)

func TestPatterns(t *testing.T) {
	for _, f := range formats {
		for _, pattern := range f.columns {
			if _, err := path.Match(pattern, ""); err != nil || pattern != strings.ToLower(pattern) || strings.ContainsFunc(pattern, func(r rune) bool { return r > '~' }) {
				t.Errorf("%s: column %q: %v", f.Name, pattern, err)
			}
		}
	}
}

func FuzzFormat(f *testing.F) {
	for _, shipped := range Formats() {
		f.Add(shipped.String())
	}
	f.Fuzz(func(t *testing.T, text string) {
		format, err := ParseFormat("x", text)
		if err != nil {
			return
		}
		again, err := ParseFormat("x", format.String())
		if err != nil || again.String() != format.String() {
			t.Errorf("%q is written %q, which is read as %q (%v)", text, format.String(), again.String(), err)
		}
	})
}
