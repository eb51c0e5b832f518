//go:build system

package scripts

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

const apiPage = "docs/api.md"

// apiTools are the programs that the page needs.
var apiTools = []string{"curl", "openssl", "jq", "xxd"}

// enterSandbox starts tallyvault dev in another terminal, and connects the reader's shell to it.
func (r *reader) enterSandbox() {
	r.t.Helper()
	r.start("tallyvault dev", "...\nReady...")
	r.must(". tallyvault-dev/env")
}

func repositoryText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestQuickstartRuns types the page into a used sandbox, where any node may be dead.
// Here the sandbox is new, and lacks the node that the page tries first.
func TestAPIPageRuns(t *testing.T) {
	t.Parallel()
	r := newReader(t, apiTools...)
	r.enterSandbox()
	r.must("kill -9 $(cat node-a.pid)")
	r.must("tallyvault key rotate --key ann.key") // a command waits for a leader
	r.follow(apiPage)
}

func TestAPIPageListsEverySingleKeyCommand(t *testing.T) {
	_, table, _ := strings.Cut(repositoryText(t, apiPage), "\n## Commands\n")
	for _, spec := range fsm.CommandSpecs() {
		if spec.Threshold {
			continue
		}
		var required []string
		for _, field := range spec.Shape.Members[reflect.TypeFor[fsm.Header]().NumField():] {
			if !field.Optional {
				required = append(required, "`"+field.Name+"`")
			}
		}
		fields := strings.Join(required, ", ")
		row := regexp.MustCompile("(?m)^[|][^|]*`" + spec.Name + "`.*[|] " + fields + " [|]$")
		if !row.MatchString(table) {
			t.Errorf("%s lacks a row for %s with the fields %s", apiPage, spec.Name, fields)
		}
	}
}
