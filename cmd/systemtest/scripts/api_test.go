//go:build system

package scripts

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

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

func TestAPIPageRuns(t *testing.T) {
	t.Parallel()
	r := newReader(t, apiTools...)
	r.enterSandbox()
	r.follow(apiPage)
}

// The quickstart kills the leader, which may be any node. Here it is the one that the page tries first.
func TestAPIPageRunsInAUsedSandbox(t *testing.T) {
	t.Parallel()
	r := newReader(t, apiTools...)
	r.enterSandbox()
	earlier := time.Now().Add(-time.Minute).UTC().Format(time.RFC3339)
	r.must("tallyvault energy submit-reading --meter roof-1 --register 1003.5 --key sunny.key --wait-closed --measured-at " + earlier)
	r.must("tallyvault key rotate --key ann.key --overlap 0s")
	r.must("kill -9 $(cat node-a.pid)")
	r.must("tallyvault treasury submit --to provider/sunny --amount 5.00 --title Fuse --key ben.key") // waits for a leader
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
