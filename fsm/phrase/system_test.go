//go:build system

package phrase

import (
	"os/exec"
	"strings"
	"testing"
)

func TestSystemShellReadsQuoted(t *testing.T) {
	for text := range quoted {
		out, err := exec.Command("sh", "-c", "printf %s "+Quote(text)).Output()
		if err != nil || string(out) != strings.ReplaceAll(text, "\n", " ") {
			t.Errorf("%q: a shell reads %q, %v", text, out, err)
		}
	}
}
