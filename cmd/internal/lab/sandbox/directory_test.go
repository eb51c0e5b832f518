package sandbox

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
)

const completeRecord = `{"version":1,"host":"127.0.0.1","port":7300,"month":"2026-11","complete":true}`

func TestRefusedDirectoryStaysAsItIs(t *testing.T) {
	for _, c := range []struct {
		file, text string
		config     Config
		want       string
	}{
		{"ann.key", "a real key", Config{}, "is no sandbox"},
		{recordFile, `{"template":"node"}`, Config{}, "belongs to another program"},
		{recordFile, `{"host":`, Config{}, "is corrupt"},
		{recordFile, strings.Replace(completeRecord, "127.0.0.1", "0.0.0.0", 1), Config{}, "is corrupt"},
		{recordFile, strings.Replace(completeRecord, `"version":1`, `"version":2`, 1), Config{}, "newer"},
		{recordFile, completeRecord, Config{Fund: true}, "Omit --fund"},
		{recordFile, completeRecord, Config{Host: "127.0.0.2"}, "Omit --host"},
	} {
		sh := Shell{Dir: t.TempDir()}
		mustWrite(t, sh, c.file, c.text)
		c.config.Dir = sh.Dir
		if err := Run(t.Context(), c.config); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.text, err, c.want)
		}
		entries, _ := os.ReadDir(sh.Dir)
		text, _ := os.ReadFile(sh.path(c.file))
		if len(entries) != 1 || string(text) != c.text {
			t.Errorf("%s: the directory now has %v, and the file %s", c.text, entries, text)
		}
	}
}

func TestFilesOfAnInterruptedStartAreKept(t *testing.T) {
	sh := Shell{Dir: t.TempDir()}
	mustWrite(t, sh, recordFile, "{}")
	if folder, err := setAside(sh); folder != "" || err != nil {
		t.Fatalf("a new sandbox: %q, %v", folder, err)
	}
	mustWrite(t, sh, "mine.csv", "her data")
	folder, err := setAside(sh)
	if err != nil || !sh.has(filepath.Join(folder, "mine.csv")) || sh.has("mine.csv") || !sh.has(recordFile) {
		t.Errorf("%q, %v", folder, err)
	}
}

func TestNoSandboxIsFoundedInsideAnother(t *testing.T) {
	sh := Shell{Dir: t.TempDir()}
	t.Chdir(sh.Dir)
	t.Setenv(settings.DirVariable, sh.path(settingsDir))
	if usual, fund := DefaultDir(false), DefaultDir(true); usual != "tallyvault-dev" || fund != "tallyvault-dev-fund" {
		t.Errorf("outside: %s and %s", usual, fund)
	}
	mustWrite(t, sh, recordFile, completeRecord)
	if usual, fund := DefaultDir(false), DefaultDir(true); usual != "." || fund != "../tallyvault-dev-fund" {
		t.Errorf("inside: %s and %s", usual, fund)
	}
	t.Chdir(t.TempDir())
	if usual := DefaultDir(false); usual != sh.Dir {
		t.Errorf("elsewhere, in a connected terminal: %s", usual)
	}
}

func mustWrite(t *testing.T, sh Shell, name, text string) {
	t.Helper()
	if err := sh.write(name, text); err != nil {
		t.Fatal(err)
	}
}
