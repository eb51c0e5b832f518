//go:build system

package compat

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// A world is a copy of stored data, with the programs that work on it.
type world struct {
	t   *testing.T
	dir string
	toolset
}

// today returns the programs and libraries of this checkout.
func today(t *testing.T) toolset {
	t.Helper()
	return toolset{absolute(t, root), rig.Program(), build(t, root, "./deploy/examples/go")}
}

func openWorld(t *testing.T, archive string, tools toolset) *world {
	t.Helper()
	w := &world{t, t.TempDir(), tools}
	must(t, untar(bytes.NewReader(decompressed(t, archive)), w.dir))
	for _, name := range w.files("config/tallyvault/*.json") {
		write(t, w.path(name), bytes.ReplaceAll(read(t, w.path(name)), []byte("@WORLD@"), []byte(w.dir)))
	}
	return w
}

func (w *world) path(name string) string { return filepath.Join(w.dir, name) }

// files returns the names that match a pattern.
func (w *world) files(pattern string) []string {
	paths, err := filepath.Glob(w.path(pattern))
	must(w.t, err)
	for i := range paths {
		paths[i] = strings.TrimPrefix(paths[i], w.dir+"/")
	}
	return paths
}

// tv returns a command line of the program. The words of the text are its first arguments.
func (w *world) tv(words string, more ...string) []string {
	return slices.Concat([]string{w.program}, strings.Fields(words), more)
}

func (w *world) command(line []string) *exec.Cmd {
	cmd := command(w.dir, line...)
	cmd.Env = append(cmd.Env, "XDG_CONFIG_HOME="+w.path("config"), "TZ=UTC")
	return cmd
}

// run returns the standard output of a command, which must succeed.
func (w *world) run(line []string) string {
	w.t.Helper()
	text, err := output(w.command(line))
	must(w.t, err)
	return text
}

// expect checks that a command succeeds, and that its output matches a pattern.
func (w *world) expect(pattern string, line []string) {
	w.t.Helper()
	text, err := w.command(line).CombinedOutput()
	if err != nil || !regexp.MustCompile(pattern).Match(text) {
		w.t.Errorf("%s: want success and %q, got %v:\n%s", strings.Join(line, " "), pattern, err, text)
	}
}

// refuses checks that a command fails, and that its output matches all patterns.
func (w *world) refuses(line []string, patterns ...string) {
	w.t.Helper()
	p := w.start(line)
	err := p.Wait(w.t)
	for _, pattern := range patterns {
		if err == nil || !regexp.MustCompile(pattern).MatchString(p.Output()) {
			w.t.Errorf("%s: want a failure and %q, got %v:\n%s", strings.Join(line, " "), pattern, err, p.Output())
		}
	}
}

// ask decodes the answer of the program to a question.
func (w *world) ask(question string, answer any) {
	w.t.Helper()
	must(w.t, json.Unmarshal([]byte(w.run(w.tv(question, "--json"))), answer))
}

// start runs a command in the background.
func (w *world) start(line []string) *rig.Process {
	w.t.Helper()
	return rig.Start(w.t, w.command(line))
}

func (w *world) serve(node string, flags ...string) []string {
	return w.tv("serve --ops-addr= --raft-timeout 3s --dir "+node, flags...)
}

// startNodes starts nodes, and waits until they answer.
func (w *world) startNodes(nodes []string, flags ...string) (started []*rig.Process) {
	w.t.Helper()
	for _, node := range nodes {
		started = append(started, w.start(w.serve(node, flags...)))
	}
	rig.Await(w.t, "the nodes", func() error {
		_, err := output(w.command(w.tv("accounts --timeout 2s")))
		for _, p := range started {
			p.MustRun(w.t)
		}
		return err
	})
	return started
}

// fates returns the stage of each measurement in the outbox of a library.
func (w *world) fates(language, outbox string) string {
	w.t.Helper()
	var fates []string
	for _, line := range lines(w.run(w.library(language, "show", "--json", "--outbox", outbox))) {
		var row struct{ Fate string }
		must(w.t, json.Unmarshal([]byte(line), &row))
		fates = append(fates, row.Fate)
	}
	return strings.Join(fates, " ")
}
