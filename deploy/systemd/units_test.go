//go:build system

package systemd

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// maxExposure limits the result of "systemd-analyze security", of 100. The remaining
// points are for the network sockets, and for files that every user may read.
const maxExposure = "15"

func units(t *testing.T) []string {
	t.Helper()
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("SKIPPED: no systemd-analyze on this machine; the units were NOT checked")
	}
	found, err := filepath.Glob("*.service")
	if err != nil || len(found) != 5 {
		t.Fatalf("units: %v, %v; want one for a node, one for an agent, one for a gateway, one for notifications and one for backups", found, err)
	}
	return found
}

// TestSystemdVerify has systemd read the units. It warns of unknown settings and missing
// programs, so the test replaces our program by another one.
func TestSystemdVerify(t *testing.T) {
	for _, unit := range units(t) {
		text, err := os.ReadFile(unit)
		if err != nil {
			t.Fatal(err)
		}
		standIn := strings.Replace(string(text), "ExecStart=/usr/local/bin/tallyvault ", "ExecStart=/bin/true ", 1)
		if standIn == string(text) {
			t.Errorf("%s does not start /usr/local/bin/tallyvault", unit)
		}
		path := filepath.Join(t.TempDir(), unit)
		if err := os.WriteFile(path, []byte(standIn), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command("systemd-analyze", "verify", "--man=no", path).CombinedOutput()
		if err != nil || strings.Contains(string(out), unit) {
			t.Errorf("systemd-analyze verify %s: %v\n%s", unit, err, out)
		}
	}
}

// TestSystemdTimer has systemd read the timer beside its service.
func TestSystemdTimer(t *testing.T) {
	units(t)
	dir := t.TempDir()
	for _, name := range []string{"tallyvault-backup.timer", "tallyvault-backup.service"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		text = []byte(strings.Replace(string(text), "ExecStart=/usr/local/bin/tallyvault ", "ExecStart=/bin/true ", 1))
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.Command("systemd-analyze", "verify", "--man=no", filepath.Join(dir, "tallyvault-backup.timer")).CombinedOutput()
	if err != nil || strings.Contains(string(out), "tallyvault-backup") {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
}

// TestSystemdCredentials has systemd read each unit with the lines that runbooks/secrets.md adds to it.
func TestSystemdCredentials(t *testing.T) {
	page, err := os.ReadFile("../../runbooks/secrets.md")
	if err != nil {
		t.Fatal(err)
	}
	_, added, _ := strings.Cut(string(page), "```ini\n")
	added, _, _ = strings.Cut(added, "```")
	for _, unit := range units(t) {
		text, err := os.ReadFile(unit)
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), unit)
		standIn := strings.Replace(string(text), "ExecStart=/usr/local/bin/tallyvault ", "ExecStart=/bin/true ", 1)
		if err := os.WriteFile(path, []byte(standIn+added), 0o600); err != nil {
			t.Fatal(err)
		}
		verify := exec.Command("systemd-analyze", "verify", "--man=no", path)
		if out, err := verify.CombinedOutput(); err != nil || strings.Contains(string(out), unit) {
			t.Errorf("systemd-analyze verify %s: %v\n%s", unit, err, out)
		}
		dump := exec.Command("systemd-analyze", "verify", "--man=no", path)
		dump.Env = append(os.Environ(), "SYSTEMD_LOG_LEVEL=debug") // prints the settings as systemd has read them
		out, err := dump.CombinedOutput()
		if want := "TALLYVAULT_PASSPHRASE_FILE=/run/credentials/" + unit + "/passphrase"; err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%s does not get %s: %v", unit, want, err)
		}
	}
}

func TestSystemdSecurity(t *testing.T) {
	for _, unit := range units(t) {
		out, err := exec.Command("systemd-analyze", "security", "--offline=true", "--no-pager", "--threshold="+maxExposure, "./"+unit).CombinedOutput()
		if err != nil {
			t.Errorf("systemd-analyze security %s: %v\n%s", unit, err, out)
		}
	}
}
