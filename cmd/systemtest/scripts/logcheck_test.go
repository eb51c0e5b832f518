//go:build system

package scripts

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
)

// logs METHODS FILE...: checks logs in JSON, which together must be about so many kinds of
// commands.
func logs(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: logs METHODS FILE...")
	}
	least, err := strconv.Atoi(args[0])
	ts.Check(err)
	check, err := newLogCheck(ts.MkAbs("."))
	ts.Check(err)
	for _, name := range args[1:] {
		for i, line := range strings.Split(strings.TrimSpace(ts.ReadFile(name)), "\n") {
			if strings.HasPrefix(line, "Voting on readings of ") {
				continue // a message for people
			}
			if err := check.line(line); err != nil {
				ts.Fatalf("%s:%d: %v\n%s", name, i+1, err, line)
			}
		}
	}
	if len(check.methods) < least {
		ts.Fatalf("the logs are about %d kinds of commands: %v", len(check.methods), check.methods)
	}
}

// findlines IDENTITY FILE...: runs the commands of docs/logs.md that follow one command. The files
// have the output and the log of a node, as the systemd journal does.
func findLines(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: findlines IDENTITY FILE...")
	}
	examples, err := pages.Read(repository, "docs/logs.md")
	ts.Check(err)
	names, ran := strings.NewReplacer("journalctl -u tallyvault -o cat", "cat "+strings.Join(args[1:], " "), "HEX", args[0]), 0
	for _, e := range examples {
		program := regexp.MustCompile(`\| (\w+)`).FindStringSubmatch(e.Text)
		if e.Heading != "Follow one command" || e.Inline || program == nil {
			continue
		}
		ran++
		if _, err := exec.LookPath(program[1]); err != nil {
			ts.Logf("SKIPPED: no %s here; %s was NOT run", program[1], e)
			continue
		}
		ts.Check(ts.Exec("sh", "-c", names.Replace(e.Command())))
		found := strings.TrimSpace(ts.ReadFile("stdout"))
		for line := range strings.SplitSeq(found, "\n") {
			if !strings.Contains(line, args[0]) {
				ts.Fatalf("%s finds %q", e, line)
			}
		}
	}
	if ran < 2 {
		ts.Fatalf("docs/logs.md follows a command in %d ways", ran)
	}
}

// logCheck checks the lines of a log.
type logCheck struct {
	keys    string // the first cells of the tables in docs/logs.md
	secrets []string
	methods map[string]bool
}

// newLogCheck reads the private keys below a directory, and the passphrase in a file of this name.
// No log may contain them, nor a token, which begins like all JSON in base64.
func newLogCheck(dir string) (*logCheck, error) {
	page, err := os.ReadFile(filepath.Join(repository, "docs/logs.md"))
	keys := strings.Join(regexp.MustCompile("(?m)^\\| `[^|]*").FindAllString(string(page), -1), "")
	c := &logCheck{keys: keys, secrets: []string{"Bearer ", "eyJ"}, methods: map[string]bool{}}
	if err != nil {
		return nil, err
	}
	return c, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		secret := regexp.MustCompile(`(?m)^seed ([0-9a-f]{64})$`)
		switch {
		case err != nil:
			return err
		case filepath.Base(path) == "passphrase":
			secret = regexp.MustCompile(`^(.+)\n`)
		case filepath.Ext(path) != ".key":
			return nil
		}
		text, err := os.ReadFile(path)
		if found := secret.FindSubmatch(text); found != nil {
			c.secrets = append(c.secrets, string(found[1]))
		}
		return err
	})
}

func (c *logCheck) line(text string) error {
	var values map[string]any
	if err := json.Unmarshal([]byte(text), &values); err != nil {
		return fmt.Errorf("not JSON: %w", err)
	}
	for key := range values {
		if !strings.Contains(c.keys, "`"+key+"`") {
			return fmt.Errorf("unknown key %q", key)
		}
		if values["level"] != "DEBUG" && slices.Contains([]string{"register", "value", "explanation"}, key) {
			return fmt.Errorf("the value of a meter at the level %v", values["level"])
		}
	}
	for _, secret := range c.secrets {
		if strings.Contains(text, secret) {
			return fmt.Errorf("the secret %.12s...", secret)
		}
	}
	method, named := values["method"].(string)
	about := strings.Contains(fmt.Sprint(values["msg"]), " a command") || values["path"] == "/v1/commands"
	if id, _ := values["identity"].(string); (named || about) && (method == "" || len(id) != 64) {
		return fmt.Errorf("a line about a command without its identity and method")
	}
	c.methods[method] = true
	return nil
}
