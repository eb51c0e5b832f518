//go:build system

package scripts

import (
	"html"
	"regexp"
	"strings"
	"testing"
)

// TestTutorialRuns types testdata/tutorial.md in an empty directory, and every example of
// the page that a node serves at /reference.
func TestTutorialRuns(t *testing.T) {
	t.Parallel() // beside the scripts
	r := newReader(t, "curl")
	referenceRan := false
	for _, e := range consoleCommands(t, "cmd/systemtest/scripts/testdata/tutorial.md") {
		r.enter(e)
		if e.Heading == "Use the API" && !referenceRan {
			r.reference()
			referenceRan = true
		}
	}
	if !referenceRan {
		t.Error("the examples of /reference were not run: the tutorial has no section for the API")
	}
}

// values replace the variables in the examples of the reference.
var values = map[string]string{
	"ORIGIN":      strings.Repeat("0", 64),
	"SETTLEMENTS": "1",
	"NAME":        "SubmitReadingPayload", "DAY": "2026-11-01", "LEAF": "0", "TILE": "0/000", "MARKET": "energy", "NUMBER": "1", "PROVIDER": "sunny", "PAYER": "city", "ACCOUNT": "sunny", "ORACLE": "olga",
	"DISBURSEMENT": strings.Repeat("00", 32), "REFERENCE": "bank", "METER": "roof-1", "TEXT": "sunny", "MONTH": "2026-11",
	"SIZE": "1", "ROOT": strings.Repeat("A", 43) + "=",
}

var (
	block    = regexp.MustCompile(`(?s)<pre tabindex="0"><code>(.*?)</code></pre>`)
	variable = regexp.MustCompile(`\$\{([A-Z_]+)\}`)
)

// reference runs every example of the page, as it stands there.
func (r *reader) reference() {
	r.t.Helper()
	blocks := block.FindAllStringSubmatch(r.must("curl -sS --cacert node-a/api.crt https://127.0.0.1:7201/reference"), -1)
	if len(blocks) < 20 {
		r.t.Fatalf("the reference has %d examples", len(blocks))
	}
	// Each example runs in a subshell after these lines, so that the tutorial's shell stays as it is.
	setup := []string{"set -e", "export CURL_HOME=$PWD"}
	r.must(`printf '%s\n' silent show-error fail-with-body 'max-time = 20' > .curlrc`)
	r.must("cp node-a/api.crt api.crt && echo old 0 > request.txt")
	r.must("tallyvault treasury unpause --scope all --out multisig.json")
	// Only receipts have a proof in common, and the tutorial has saved one.
	values["LEAVES"] = strings.TrimSpace(r.must("sed -n 's/^index //p' reading-2.tlog-proof"))
	// The meter of the page was read moments ago, so the examples read another one.
	r.must("tallyvault meter register --meter roof-2 --provider sunny --payer city --capacity 5 --interval 1s --key ann.key --key ben.key --submit --yes")
	for _, b := range blocks {
		text := strings.ReplaceAll(html.UnescapeString(b[1]), "--meter roof-1", "--meter roof-2")
		if strings.HasPrefix(text, "export ") {
			setup = append(setup, text)
			continue
		}
		for _, v := range variable.FindAllStringSubmatch(text, -1) {
			if values[v[1]] == "" {
				r.t.Fatalf("/reference shows\n%s\nGive $%s a value in values (tutorial_test.go)", text, v[1])
			}
			setup = append(setup, "export "+v[1]+"="+values[v[1]])
		}
		if strings.Contains(text, "/v1/events") {
			text = "timeout 2 " + text + " || [ $? = 124 ] # the stream has no end"
		}
		_, status := r.run("(" + strings.Join(setup, "\n") + "\n" + text + "\n) <<< yes &> example.out")
		out := r.must("cat -v example.out") // some responses are binary
		if strings.Contains(out, `"code":"NotFound"`) && !strings.Contains(out, `"kind":"route"`) {
			continue // nothing was settled or paid yet
		}
		if strings.Contains(text, "/v1/treasury/") && strings.Contains(out, `"reason":"other_than_path"`) {
			continue // command.json is a reading, and this route takes another command
		}
		if strings.Contains(out, "this node witnesses no other log") {
			continue
		}
		if strings.Contains(text, "/v1/pending") && strings.Contains(out, `"reason":"one_signature"`) {
			continue // likewise, it takes commands of several admins
		}
		if status != 0 || out == "" {
			r.t.Errorf("the example at /reference does not work: status %d\n%s\n%s", status, text, out)
		}
		if strings.HasPrefix(text, "tallyvault energy submit-reading") {
			r.keep()
		}
	}
}

// keep remembers the command and the key that later examples refer to.
func (r *reader) keep() {
	r.t.Helper()
	r.must("cp command.json commands.ndjson")
	out := r.must("tallyvault submit command.json --json")
	values["ID"] = regexp.MustCompile(`[0-9a-f]{64}`).FindString(out)
	values["KEY"] = regexp.MustCompile(`[0-9a-f]{32}`).FindString(r.must("tallyvault key show ann.key"))
}
