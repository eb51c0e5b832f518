//go:build system

package prometheus

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const observe = "observe.sh"

func TestSystemObserveNamesThePackage(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"bash", "dirname"} {
		program, err := exec.LookPath(name)
		if err != nil {
			t.Skipf("SKIPPED: no %s on this machine; %s was NOT tested", name, observe)
		}
		if err := os.Symlink(program, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("./" + observe)
	cmd.Env = []string{"PATH=" + dir}
	// The kernel starts env with its full name, which finds bash in PATH.
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "apt-get install --no-install-recommends prometheus") || bytes.Count(out, []byte("\n")) != 1 {
		t.Errorf("without Prometheus: %v\n%s", err, out)
	}
}
