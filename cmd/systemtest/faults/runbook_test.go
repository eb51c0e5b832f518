//go:build system && linux

package faults

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
)

// repository is the path from this package to the root of the clone.
const repository = "../../.."

// commandWithin bounds a command of a runbook.
const commandWithin = 30 * time.Second

// notHere lists the programs of runbooks that tests cannot run, each with the reason.
var notHere = map[string]string{
	"journalctl": "the processes of a test are no units of systemd",
}

// anchor returns the name by which links refer to a heading.
func anchor(heading string) string {
	return strings.ReplaceAll(strings.ToLower(strings.Map(func(r rune) rune {
		if strings.ContainsRune("'?!,.:()", r) {
			return -1
		}
		return r
	}, heading)), " ", "-")
}

// follow runs every command of a section of a runbook as it stands, with names replaced. The heading can be its
// anchor.
func (l *lookout) follow(page, heading string, names *strings.Replacer) {
	l.t.Helper()
	examples, err := pages.Read(repository, "runbooks/"+page)
	if err != nil {
		l.t.Fatal(err)
	}
	ran := 0
	var posted pages.Posted
	for _, e := range examples {
		if e.Heading != heading && anchor(e.Heading) != heading || e.Inline || e.JSON {
			continue
		}
		ran++
		if instead := l.units[e.Command()]; instead != nil {
			instead()
			continue
		}
		if reason := notHere[pages.FirstWord(e.Text)]; reason != "" {
			l.t.Logf("%s\n\tis not run: %s", e, reason)
			continue
		}
		text := names.Replace(posted.Fill(e.Command()))
		switch {
		case strings.HasPrefix(text, "tallyvault serve "):
			l.serve(l.nodeOf(text), text)
			continue
		case strings.HasPrefix(text, "systemctl "), strings.HasPrefix(text, "timedatectl"):
			l.control(text, names)
			continue
		}
		out, err := l.shell(l.bounded(text))
		if err != nil {
			l.t.Errorf("%s\n\tdoes not work: %v\n%s\n%s\nCorrect the page or the program", e, err, text, out)
		}
		posted.Scan(out)
		if approval := pages.Approval(e, out); approval != "" {
			if out, err := l.shell(names.Replace(approval)); err != nil {
				l.t.Errorf("%s\n\tcannot be approved: %v\n%s", e, err, out)
			}
		}
	}
	if ran == 0 {
		l.t.Errorf("%s has no command below %q", page, heading)
	}
}

// bounded ends a command that has no end. Exit status 1 reports a fault: the doctor and the readiness may find one, and
// an audit must find one if the journal is falsified.
func (l *lookout) bounded(text string) string {
	switch {
	case strings.Contains(text, " --watch"):
		return "timeout 2 " + text + " || [ $? = 124 ]"
	case strings.HasPrefix(text, "tallyvault node doctor "), strings.HasPrefix(text, "tallyvault readiness"):
		return text + " || [ $? = 1 ]"
	case strings.HasPrefix(text, "tallyvault audit ") && slices.ContainsFunc(l.nodes, func(n *node) bool { return n.falsified && strings.Contains(text, n.Dir) }):
		return "status=0; " + text + " || status=$?; [ $status = 1 ]"
	}
	return text
}

// Files of a node, as runbooks name them.
const (
	pageConfig  = "/etc/tallyvault/node.yaml"
	pageDir     = "/var/lib/tallyvault"
	pageProgram = "/usr/local/bin/tallyvault"
)

// namesOf replaces the names that runbooks use for a node's files by those of this node, and others in pairs.
// The configuration file has the settings that the node has as flags, and more lines.
func (l *lookout) namesOf(n *node, lines string, others ...string) *strings.Replacer {
	l.t.Helper()
	config := filepath.Join(l.dir, n.Name+".yaml")
	if err := os.WriteFile(config, fmt.Appendf(nil, "dir: %s\ngenesis: %s\nops-addr: %s\nrate-limit: \"off\"\n%s", n.Dir, l.committee.File, n.Ops, lines), 0o600); err != nil {
		l.t.Fatal(err)
	}
	return strings.NewReplacer(append(others, pageConfig, config, pageDir, n.Dir, pageProgram, l.program, "/etc/tallyvault/genesis.json", l.committee.File,
		"127.0.0.1:9401", n.Ops, "sudo -u tallyvault ", "", "sudo ", "")...)
}

// nodeOf returns the node whose directory a command names.
func (l *lookout) nodeOf(text string) *node {
	l.t.Helper()
	i := slices.IndexFunc(l.nodes, func(n *node) bool { return strings.Contains(text, n.Dir) })
	if i < 0 {
		l.t.Fatalf("%s: it is none of the nodes", text)
	}
	return l.nodes[i]
}

// serve starts a node with a command.
func (l *lookout) serve(n *node, text string) {
	l.t.Helper()
	line, environment := n.line, n.environment
	n.line = []string{"bash", "-c", l.script("exec " + text)}
	n.environment = append(slices.Clone(environment), "TALLYVAULT_OPS_ADDR="+n.Ops, "TALLYVAULT_RATE_LIMIT=off")
	n.start()
	n.line, n.environment = line, environment
}

// control does what systemd would do with a node's unit and its machine's clock.
func (l *lookout) control(text string, names *strings.Replacer) {
	l.t.Helper()
	n := l.nodeOf(names.Replace(pageDir))
	switch text {
	case "timedatectl set-ntp true":
		if err := os.Remove(n.clockFile()); err != nil {
			l.t.Error(err)
		}
	case "systemctl reload tallyvault":
		n.signal(syscall.SIGHUP)
	case "systemctl stop tallyvault", "systemctl restart tallyvault", "systemctl start tallyvault":
		if n.Running() && text != "systemctl start tallyvault" {
			n.signal(syscall.SIGTERM)
			if err := n.awaitExit(stopWithin); err != nil {
				l.t.Errorf("%s did not stop in order: %v", n.Name, err)
			}
		}
		if text != "systemctl stop tallyvault" {
			l.serve(n, names.Replace(pageProgram+" serve --config "+pageConfig))
		}
	default:
		l.t.Logf("%s\n\tis not run: this is no machine with systemd", text)
	}
}

// script runs a command in the lookout's directory, where tallyvault is the program under test.
func (l *lookout) script(text string) string {
	return fmt.Sprintf("set -e\ncd %q\nexport PATH=%q:$PATH XDG_CONFIG_HOME=%q\n%s", l.dir, filepath.Dir(l.program), filepath.Join(l.dir, "config"), text)
}

// shell runs a command, and confirms what it signs.
func (l *lookout) shell(text string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", l.script(text))
	cmd.Stdin, cmd.WaitDelay = strings.NewReader(strings.Repeat("yes\n", 4)), time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// must runs a command that has to work.
func (l *lookout) must(text string) string {
	l.t.Helper()
	out, err := l.shell(text)
	if err != nil {
		l.t.Fatalf("%s: %v\n%s", text, err, out)
	}
	return out
}

// read runs a command that prints JSON.
func (l *lookout) read(to any, text string) {
	l.t.Helper()
	if out := l.must(text); json.Unmarshal([]byte(out), to) != nil {
		l.t.Fatalf("%s does not print JSON: %s", text, out)
	}
}
