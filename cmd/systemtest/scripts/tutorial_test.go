//go:build system

package scripts

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"html"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// pause is the time that a slow reader of docs/tutorial.md takes before the steps that have a
// deadline. .ci/run runs the test once more with half a minute.
var pause = flag.Duration("pause", 0, "time to wait before an oracle attests and before the second vote, as a slow reader of docs/tutorial.md would")

// exceptions lists the lines of docs/tutorial.md that are not simply run, by their beginning.
// Every other line runs once, as it stands, in its place.
var exceptions = []struct {
	begins string
	how    string // "" leaves the line to TestDocumentedCommandsExist
	why    string
}{
	{"tallyvault open", "", "it runs until Ctrl-C; testdata/pages.txtar opens its pages"},
	{"tallyvault serve", "stays", "it is a node"},
	{"tallyvault status", "again", "the nodes take a moment to elect a leader"},
	{"tallyvault explain", "again", "a reading takes a moment to close"},
	{"tallyvault receipt get", "again", "a receipt takes a moment to become final"},
	{"tallyvault oracle attest", "pauses", "the oracles have half an hour"},
	{"tallyvault treasury vote $ID --verdict approve --key ben.key", "pauses", "the vote lasts half an hour"},
}

// steps are the lines that change the shell for all later lines.
var steps = []string{"export ", "mkdir -p trial && cd trial"}

// reader types the lines of a page into a shell.
type reader struct {
	t     *testing.T
	dir   string
	steps []string // run before every line
	ports *strings.Replacer
	nodes map[string]*rig.Process // by their directories
}

// TestTutorialRuns types docs/tutorial.md in an empty directory, and every example of
// the page that a node serves at /reference.
func TestTutorialRuns(t *testing.T) {
	for _, program := range []string{"bash", "curl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED: no %s here; the examples of docs/tutorial.md were NOT run", program)
		}
	}
	t.Parallel() // beside the scripts
	r := &reader{t: t, dir: t.TempDir(), ports: freePorts(t), nodes: map[string]*rig.Process{}}
	r.write("curl/.curlrc", "silent\nshow-error\nfail-with-body\nmax-time = 20\n")
	r.steps = []string{"export CURL_HOME=" + r.dir + "/curl XDG_CONFIG_HOME=" + r.dir + "/config TALLYVAULT_OPS_ADDR=127.0.0.1:0 " + rig.CalmRaft}
	examples, err := pages.Read(repository, "docs/tutorial.md")
	if err != nil {
		t.Fatal(err)
	}
	ran := 0
	for _, e := range examples {
		if e.JSON || e.Inline || !r.types(e) {
			continue
		}
		ran++
		if strings.HasPrefix(e.Text, "curl") && strings.Contains(e.Text, "schemas") {
			r.reference()
		}
	}
	if ran < 60 {
		t.Errorf("only %d lines of docs/tutorial.md were run; it has more", ran)
	}
}

// types runs one line in the way that exceptions lists for it.
func (r *reader) types(e pages.Example) bool {
	r.t.Helper()
	how := "once"
	for _, s := range exceptions {
		if strings.HasPrefix(e.Text, s.begins) {
			how = s.how
		}
	}
	if how == "" {
		return false
	}
	if strings.HasPrefix(e.Text, "tallyvault audit") {
		rig.Stop(r.t, r.nodes["a"]) // the page says so in words
	}
	text := r.ports.Replace(e.Command())
	switch {
	case slices.ContainsFunc(steps, func(s string) bool { return strings.HasPrefix(text, s) }):
		r.steps = append(r.steps, text)
	case how == "stays":
		r.stay(text)
	case how == "again":
		r.again(e, text)
	default:
		if how == "pauses" {
			<-time.After(*pause)
		}
		if out, err := r.shell(text, rig.Patience); err != nil {
			r.t.Fatalf("%s\n\tdoes not work: %v\n%s\nCorrect the page. If the line cannot run as it stands, add it to exceptions (tutorial_test.go)", e, err, out)
		}
	}
	return true
}

func (r *reader) write(name, text string) {
	r.t.Helper()
	path := filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		r.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		r.t.Fatal(err)
	}
}

func (r *reader) command(ctx context.Context, text string) *exec.Cmd {
	script := strings.Join(slices.Concat([]string{"set -e"}, r.steps, []string{text}), "\n")
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir, cmd.WaitDelay = r.dir, time.Second
	cmd.Stdin = strings.NewReader(strings.Repeat("yes\n", 4)) // confirms what it signs
	return cmd
}

func (r *reader) shell(text string, limit time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), limit)
	defer cancel()
	out, err := r.command(ctx, text).CombinedOutput()
	return string(out), err
}

func (r *reader) must(text string, limit time.Duration) string {
	r.t.Helper()
	out, err := r.shell(text, limit)
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", text, err, out)
	}
	return out
}

// again runs a line until it succeeds.
func (r *reader) again(e pages.Example, text string) {
	r.t.Helper()
	rig.Await(r.t, fmt.Sprint(e), func() error {
		if out, err := r.shell(text, rig.Patience); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
}

// stay starts a program that runs until the test ends or until its node is stopped.
func (r *reader) stay(text string) {
	r.t.Helper()
	p := rig.Start(r.t, r.command(context.Background(), "exec "+text))
	if m := regexp.MustCompile(`serve --dir (\w+)`).FindStringSubmatch(text); m != nil {
		r.nodes[m[1]] = p
	}
}

// pagePorts are the addresses that docs/tutorial.md uses.
var pagePorts = []string{"127.0.0.1:7101", "127.0.0.1:7102", "127.0.0.1:7103", "127.0.0.1:7201", "127.0.0.1:7202", "127.0.0.1:7203", "127.0.0.1:9402", "127.0.0.1:9403"}

func freePorts(t *testing.T) *strings.Replacer {
	t.Helper()
	free, err := trial.FreeAddresses(len(pagePorts))
	if err != nil {
		t.Fatal(err)
	}
	var pairs []string
	for i, page := range pagePorts {
		pairs = append(pairs, page, free[i])
	}
	return strings.NewReplacer(pairs...)
}

// values replace the variables in the examples of the reference.
var values = map[string]string{
	"ORIGIN": strings.Repeat("0", 64),
	"NAME":   "SubmitReadingPayload", "DAY": "2026-11-01", "LEAF": "0", "TILE": "0/000", "MARKET": "energy", "NUMBER": "1", "PROVIDER": "sunny", "PAYER": "city", "ACCOUNT": "sunny", "ORACLE": "olga",
	"DISBURSEMENT": strings.Repeat("00", 32), "REFERENCE": "bank", "METER": "roof-1", "TEXT": "sunny", "MONTH": "2026-11",
}

var (
	block    = regexp.MustCompile(`(?s)<pre tabindex="0"><code>(.*?)</code></pre>`)
	variable = regexp.MustCompile(`\$\{([A-Z_]+)\}`)
)

// reference runs every example of the page, as it stands there.
func (r *reader) reference() {
	r.t.Helper()
	blocks := block.FindAllStringSubmatch(r.page(), -1)
	if len(blocks) < 20 {
		r.t.Fatalf("the reference has %d examples", len(blocks))
	}
	kept := r.steps
	defer func() { r.steps = kept }()
	r.must("cp a/api.crt api.crt && echo old 0 > request.txt", rig.Patience)
	// The meter of the page was read moments ago, so the examples read another one.
	r.must("tallyvault meter register --meter roof-2 --provider sunny --payer city --capacity 5 --interval 1s --key ann.key --key ben.key --submit --yes", rig.Patience)
	for _, b := range blocks {
		text := strings.ReplaceAll(html.UnescapeString(b[1]), "--meter roof-1", "--meter roof-2")
		if strings.HasPrefix(text, "export ") {
			r.steps = append(r.steps, text)
			continue
		}
		for _, v := range variable.FindAllStringSubmatch(text, -1) {
			if values[v[1]] == "" {
				r.t.Fatalf("/reference shows\n%s\nGive $%s a value in values (tutorial_test.go)", text, v[1])
			}
			r.steps = append(r.steps, "export "+v[1]+"="+values[v[1]])
		}
		if strings.Contains(text, "/v1/events") {
			text = "timeout 2 " + text + " || [ $? = 124 ] # the stream has no end"
		}
		out, err := r.shell(text, rig.Patience)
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
		if err != nil || out == "" {
			r.t.Errorf("the example at /reference does not work: %v\n%s\n%s", err, text, out)
		}
		if strings.HasPrefix(text, "tallyvault energy submit-reading") {
			r.keep()
		}
	}
}

// keep remembers the command and the key that later examples refer to.
func (r *reader) keep() {
	r.t.Helper()
	r.must("cp command.json commands.ndjson", rig.Patience)
	out := r.must("tallyvault submit command.json --json", rig.Patience)
	values["ID"] = regexp.MustCompile(`[0-9a-f]{64}`).FindString(out)
	values["KEY"] = regexp.MustCompile(`[0-9a-f]{32}`).FindString(r.must("tallyvault key show ann.key", rig.Patience))
}

// page returns the reference as a browser receives it.
func (r *reader) page() string {
	r.t.Helper()
	c := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, Timeout: rig.Patience} // only the text matters here
	defer c.CloseIdleConnections()
	response, err := c.Get(r.ports.Replace("https://127.0.0.1:7201/reference"))
	if err != nil {
		r.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return string(text)
}
