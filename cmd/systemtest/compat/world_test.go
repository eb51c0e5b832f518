//go:build system

package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// patience bounds each wait for a state. Only a failing test waits that long.
const patience = 2 * time.Minute

// A world is a copy of stored data, with the programs that work on it.
type world struct {
	t   *testing.T
	dir string
	toolset
}

// today returns the programs and libraries of this checkout.
func today(t *testing.T) toolset {
	t.Helper()
	return toolset{absolute(t, root), *program, build(t, root, "./deploy/examples/go")}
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
	w.await("the end of "+strings.Join(line, " "), p.hasEnded)
	for _, pattern := range patterns {
		if p.err == nil || !regexp.MustCompile(pattern).MatchString(p.output()) {
			w.t.Errorf("%s: want a failure and %q, got %v:\n%s", strings.Join(line, " "), pattern, p.err, p.output())
		}
	}
}

// ask decodes the answer of the program to a question.
func (w *world) ask(question string, answer any) {
	w.t.Helper()
	must(w.t, json.Unmarshal([]byte(w.run(w.tv(question, "--json"))), answer))
}

// await repeats a check until it returns nil.
func (w *world) await(what string, check func() error) {
	w.t.Helper()
	end, again := time.After(patience), time.NewTicker(200*time.Millisecond)
	defer again.Stop()
	for err := check(); err != nil; err = check() {
		select {
		case <-again.C:
		case <-end:
			w.t.Fatalf("waited in vain for %s: %v", what, err)
		}
	}
}

// A process runs in the background, until the test ends at the latest.
type process struct {
	cmd   *exec.Cmd
	log   string
	ended chan struct{}
	err   error // valid once ended is closed
}

func (w *world) start(line []string) *process {
	w.t.Helper()
	return w.startCommand(w.command(line))
}

func (w *world) startCommand(cmd *exec.Cmd) *process {
	w.t.Helper()
	log, err := os.Create(filepath.Join(w.t.TempDir(), "log"))
	must(w.t, err)
	defer log.Close()
	p := &process{cmd: cmd, log: log.Name(), ended: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	must(w.t, p.cmd.Start())
	go func() {
		p.err = p.cmd.Wait()
		close(p.ended)
	}()
	w.t.Cleanup(func() {
		p.cmd.Process.Kill()
		<-p.ended
	})
	return p
}

func (p *process) output() string {
	text, _ := os.ReadFile(p.log) // start has created it
	return string(text)
}

func (p *process) hasEnded() error {
	select {
	case <-p.ended:
		return nil
	default:
		return fmt.Errorf("it still runs:\n%s", p.output())
	}
}

// stop ends processes, which must shut down in order.
func (w *world) stop(all ...*process) {
	w.t.Helper()
	for _, p := range all {
		p.cmd.Process.Signal(syscall.SIGTERM)
	}
	for _, p := range all {
		if w.await("a shutdown", p.hasEnded); p.err != nil {
			w.t.Errorf("%s: %v\n%s", p.cmd, p.err, p.output())
		}
	}
}

func (w *world) serve(node string, flags ...string) []string {
	return w.tv("serve --ops-addr= --raft-timeout 2s --dir "+node, flags...)
}

// startNodes starts nodes, and waits until they answer.
func (w *world) startNodes(nodes []string) (started []*process) {
	w.t.Helper()
	for _, node := range nodes {
		started = append(started, w.start(w.serve(node)))
	}
	w.await("the nodes", func() error {
		_, err := output(w.command(w.tv("accounts --timeout 2s")))
		for _, p := range started {
			if p.hasEnded() == nil {
				w.t.Fatalf("%s has ended: %v\n%s", p.cmd, p.err, p.output())
			}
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
