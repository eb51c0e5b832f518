package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
)

// The systemd units must call the program with flags that it has, together with the
// settings files that the runbooks describe.
func TestDocumentedUnits(t *testing.T) {
	starts := regexp.MustCompile(`(?m)^ExecStart=\S*/(tallyvault .*)$`)
	config := regexp.MustCompile(` --config (\S+)$`)
	for unit, runbook := range map[string]string{
		"tallyvault.service": "install.md", "tallyvault-agent.service": "install.md", "tallyvault-watch.service": "monitoring.md",
		"tallyvault-backup.service": "backup.md", "tallyvault-gateway.service": "gateway.md",
	} {
		page, err := os.ReadFile(filepath.Join(repository, "runbooks", runbook))
		if err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(filepath.Join(repository, "deploy/systemd", unit))
		if err != nil {
			t.Fatal(err)
		}
		start := starts.FindStringSubmatch(string(text))
		if start == nil {
			t.Fatalf("%s does not start the program", unit)
		}
		named := config.FindStringSubmatch(start[1])
		if named == nil {
			t.Fatalf("%s: %s names no file of settings", unit, start[1])
		}
		// The settings of the page are the first block after the file's name.
		_, after, found := strings.Cut(string(page), "`"+named[1]+"`")
		blocks := strings.Split(after, "```")
		if !found || len(blocks) < 2 {
			t.Fatalf("runbooks/%s does not say what is in %s", runbook, named[1])
		}
		list, err := settings.Parse([]byte(unindented(blocks[1])))
		if err != nil {
			t.Fatalf("%s on runbooks/%s: %v", named[1], runbook, err)
		}
		// Check the settings as flags: a file may also contain settings of other commands.
		line := strings.TrimSuffix(start[1], named[0])
		for _, s := range list {
			line += " --" + s.Name + " '" + strings.Join(s.Values, "' --"+s.Name+" '") + "'"
		}
		if wrong := checkProgram(line); wrong != "" || len(list) == 0 {
			t.Errorf("%s: %s, with %d settings: %s", unit, line, len(list), wrong)
		}
	}
}

// unindented returns the lines of a fenced block, without its language and the indentation of a list item.
func unindented(block string) string {
	_, lines, _ := strings.Cut(block, "\n")
	indent := lines[:len(lines)-len(strings.TrimLeft(lines, " "))]
	return strings.ReplaceAll("\n"+lines, "\n"+indent, "\n")
}

func TestDocumentedContainer(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(repository, "deploy/container/Containerfile"))
	if err != nil {
		t.Fatal(err)
	}
	run := regexp.MustCompile(`(?m) (tallyvault serve .*)$`).FindStringSubmatch(string(text))
	if run == nil {
		t.Fatal("the Containerfile does not run a node")
	}
	if wrong := checkProgram(run[1]); wrong != "" {
		t.Errorf("%s: %s", run[1], wrong)
	}
	if !strings.Contains(string(text), "BINARY=dist/tallyvault-linux-amd64") || !strings.Contains(string(text), "\nFROM scratch\n") {
		t.Error("the container must contain a release binary and nothing else")
	}
}
