//go:build system

package prometheus

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Every alert rises while its figure is bad, and clears afterwards.
func TestSystemAlerts(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"tallyvault.rules.yml": rules(), "test.yml": ruleTests()} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run(t, "promtool", "check", "rules", filepath.Join(dir, "tallyvault.rules.yml"))
	run(t, "promtool", "test", "rules", filepath.Join(dir, "test.yml"))
}

func TestSystemExamples(t *testing.T) {
	run(t, "promtool", "check", "config", "prometheus.yml")
	run(t, "amtool", "check-config", "alertmanager.yml")
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("SKIPPED: no %s on this machine; the files were NOT checked", program)
	}
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", program, err, out)
	}
}
