//go:build system

package scripts

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

const clientsPage = "docs/clients.md"

// A libraryCall is one command that each library submits. In its fields, $propose is the id of the last
// command of that name; submitLibraryCalls sets the variables in capitals.
type libraryCall struct {
	key, command, fields string
	refusal              fsm.Code // by the command's own rule; empty if the cluster accepts it
}

var libraryCalls = []libraryCall{
	{"sunny", "submit_reading", `"market":"energy","meter":"roof-1","register":1003500,"measured_at":$FIRST`, ""},
	{"sunny", "submit_readings", `"market":"energy","readings":[{"meter":"roof-1","register":1004000,"measured_at":$SECOND}]`, ""},
	{"olga", "attest", `"market":"energy","ranges":[{"from":90,"to":91,"hash":"$submit_reading"}],"rejects":[90]`, fsm.NotFound},
	{"olga", "attest_prices", `"market":"energy","from":$FIRST,"until":[$SECOND],"unit_prices":[8000]`, fsm.InvalidTransition},
	{"ben", "settle", `"meter":"roof-9"`, fsm.SettlementConflict},
	{"city", "dispute", `"market":"energy","disputes":[{"settlement":90,"owed":0}],"reason":"not_owed"`, fsm.SettlementConflict},
	{"sunny", "agree", `"market":"energy","disputes":[90]`, fsm.NotFound},
	{"city", "withdraw", `"amount":100,"payee":"DE89370400440532013000"`, ""},
	{"city", "cancel_withdrawal", `"withdrawal":"$withdraw"`, ""},
	{"ben", "propose", `"title":"Zähler \"€\"","destination":"provider/sunny","amount":100`, ""},
	{"ben", "cancel", `"disbursement":"$propose"`, ""},
	{"ben", "propose", `"title":"Fuse","destination":"provider/sunny","amount":100`, ""},
	{"ben", "amend", `"disbursement":"$propose","title":"Fuses","destination":"provider/sunny","amount":"200"`, ""},
	{"ben", "queue", `"disbursement":"$propose"`, fsm.InvalidTransition},
	{"ben", "execute", `"disbursement":"$propose"`, fsm.InvalidTransition},
	{"ben", "vote", `"disbursement":"$propose","content":"$propose","verdict":"reject"`, fsm.InvalidTransition},
	{"ben", "open", `"disbursement":"$propose"`, ""},
	{"cleo", "veto", `"disbursement":"$propose","reason":"not needed"`, ""},
	{"ben", "take_transfers", `"document":"list","references":["wire 90"]`, fsm.NotFound},
	{"sunny", "rotate_key", `"public_key":"next.key","overlap_blocks":1000`, ""},
	{"city", "revoke_key", `"key":"$CITY"`, ""},
	{"cleo", "pause", `"scope":"treasury","reason":"a drill"`, ""},
}

func TestLibraryCallsCoverEverySingleKeyCommand(t *testing.T) {
	for _, spec := range fsm.CommandSpecs() {
		covered := slices.ContainsFunc(libraryCalls, func(c libraryCall) bool { return c.command == spec.Name })
		if !spec.Threshold && !covered {
			t.Errorf("no test submits %s with the libraries: add it to libraryCalls", spec.Name)
		}
	}
}

func TestLibraryPageShowsTheExampleFiles(t *testing.T) {
	page := repositoryText(t, clientsPage)
	forLinter := regexp.MustCompile(`(?m)^//nolint:.*\n`)
	for _, name := range []string{"go/propose/main.go", "python/disburse.py"} {
		source := forLinter.ReplaceAllString(repositoryText(t, "deploy/examples/"+name), "")
		if !strings.Contains(page, source+"```") {
			t.Errorf("%s differs from deploy/examples/%s: copy that file into the page", clientsPage, name)
		}
	}
}

func TestLibraryForPython(t *testing.T) {
	t.Parallel()
	for _, python := range []string{"/usr/bin/python3", "python3"} {
		if exec.Command(python, "-c", "import cryptography").Run() != nil {
			continue
		}
		r := newReader(t, "ps")
		r.must(`python3() { command ` + python + ` "$@"; }; export PYTHONDONTWRITEBYTECODE=1`)
		r.useLibrary("Python", "env PYTHONPATH=$CLONE/deploy/examples/python "+python, ".py")
		return
	}
	t.Skip("SKIPPED: no python3 with the package cryptography (Debian: python3-cryptography)")
}

func TestLibraryForNode(t *testing.T) {
	t.Parallel()
	newReader(t, "node", "ps").useLibrary("Node.js", "node", ".mjs")
}

const libraryScripts = "$CLONE/cmd/systemtest/scripts/testdata/clients/"

var libraryDirs = map[string]string{".py": "python", ".mjs": "nodejs"}

// enterSandboxWithClone is enterSandbox, and sets $CLONE as the page does.
func (r *reader) enterSandboxWithClone() {
	r.t.Helper()
	clone, err := filepath.Abs(repository)
	if err != nil {
		r.t.Fatal(err)
	}
	if err := os.Symlink(clone, filepath.Join(r.dir, "tallyvault")); err != nil {
		r.t.Fatal(err)
	}
	r.enterSandbox()
	r.follow(clientsPage, "Run the examples")
}

// runOtherExamples runs the examples of a library that the page only links to.
func (r *reader) runOtherExamples(prefix, extension string) {
	r.t.Helper()
	read := `^roof-1 sunny city\nfirst register: 1000000\s*$`
	meter := `^settled: 2000 disputed: [Tt]rue\nwithdrawal: [0-9a-f]{64}\s*$`
	for _, example := range [][2]string{{"read", read}, {"meter", meter}} {
		if out := r.must(prefix + example[0] + extension); !regexp.MustCompile(example[1]).MatchString(out) {
			r.t.Errorf("%s%s: want %s, got:\n%s", example[0], extension, example[1], out)
		}
	}
}

// useLibrary runs the examples for one language. Then it kills the node that the library tries first,
// and submits every command. A stream that began at that node must have each event once.
func (r *reader) useLibrary(heading, interpreter, extension string) {
	script := func(name string) string { return interpreter + " " + libraryScripts + name + extension }
	caller := script("call")
	r.enterSandboxWithClone()
	r.follow(clientsPage, heading)
	r.runOtherExamples(interpreter+" $CLONE/deploy/examples/"+libraryDirs[extension]+"/", extension)

	r.must("export CLONE")
	if out := r.must(script("order") + " $(cat node-?.pid)"); strings.TrimSpace(out) != "1 2 4 7" {
		r.t.Errorf("want only the withdrawals that were sent in order and in time, got %s", out)
	}
	if out := r.must(caller + ` audrey.key events '{"kind":"none"}'`); !strings.Contains(out, string(fsm.MalformedPayload)) {
		r.t.Errorf("a stream with a wrong filter: %s", out)
	}
	stream := r.start(caller+` audrey.key events '{"after":0,"kind":"disbursement"}'`, "propose open vote")
	r.must("kill -9 $(cat node-a.pid)")
	r.submitLibraryCalls(caller)
	rig.Await(r.t, "the events", func() error {
		stream.MustRun(r.t)
		return r.matcher.Match("propose open vote propose cancel propose amend open veto", rig.Visible(stream.Output()))
	})
}

func (r *reader) submitLibraryCalls(caller string) {
	r.must("tallyvault key new --principal sunny --role provider --out next.key")
	known := map[string]string{
		// An example has just sent a reading, and the meter's interval is one second.
		"FIRST":  strconv.FormatInt(time.Now().Add(time.Second).UnixMilli(), 10),
		"SECOND": strconv.FormatInt(time.Now().Add(2*time.Second).UnixMilli(), 10),
		"CITY":   strings.TrimSpace(r.must("sed -n 's/^id //p' city.key")),
	}
	for _, c := range libraryCalls {
		fields := os.Expand(c.fields, func(name string) string { return known[name] })
		out := r.must(fmt.Sprintf("%s %s.key %s '{%s}'", caller, c.key, c.command, fields))
		var outcome api.Outcome
		if err := json.Unmarshal([]byte(out), &outcome); err != nil {
			r.t.Fatalf("%s: %v\n%s", c.command, err, out)
		}
		if outcome.Code != string(c.refusal) || len(outcome.Refused) > 0 {
			r.t.Errorf("%s: want the refusal %q, got %s", c.command, c.refusal, out)
		}
		known[c.command] = outcome.ID
	}
}
