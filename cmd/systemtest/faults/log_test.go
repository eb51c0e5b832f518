//go:build system && linux

package faults

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// A logPipe is a named pipe, so that a reader can leave and come back.
type logPipe struct {
	t    *testing.T
	path string
}

func (p logPipe) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p logPipe) openReader() *os.File {
	p.t.Helper()
	reader, err := os.OpenFile(p.path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	p.check(err)
	p.t.Cleanup(func() { _ = reader.Close() })
	p.check(reader.SetReadDeadline(time.Now().Add(rig.Patience)))
	return reader
}

// fill writes empty lines until the pipe takes no further byte.
func (p logPipe) fill() {
	p.t.Helper()
	writer, err := syscall.Open(p.path, syscall.O_WRONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	p.check(err)
	defer syscall.Close(writer)
	for !errors.Is(err, syscall.EAGAIN) {
		p.check(err)
		_, err = syscall.Write(writer, []byte("\n"))
	}
}

// wrapper returns a command line that sends both output streams of a program to the pipe.
func (p logPipe) wrapper() []string { return []string{"sh", "-c", `exec "$@" >"$0" 2>&1`, p.path} }

// A node starts, works, fails and stops while nobody reads its output. It also survives a closed pipe, and reports the gap.
func TestLogReaderStallsAndLeaves(t *testing.T) {
	r := newTestbed(t)
	n, pipe := r.nodes[0], logPipe{t, filepath.Join(r.dir, "log.pipe")}
	deposit := func(reference string) {
		t.Helper()
		pipe.check(r.committee.SubmitAsAdmins(t.Context(), r.watchers[0], trial.Deposit("treasury", 1, reference)))
	}
	stop := func() {
		t.Helper()
		n.signal(syscall.SIGTERM)
		pipe.check(n.awaitExit(rig.Patience))
	}
	pipe.check(syscall.Mkfifo(pipe.path, 0o600))
	stalled := pipe.openReader()
	pipe.fill()
	stop()
	n.wrapper, n.line = pipe.wrapper(), append(n.line, "--log-level", "debug", "--log-format", "json")
	n.start()
	r.ready()
	deposit("stalled")

	second := newProcess(t, filepath.Join(r.dir, "second.log"), n.line...) // its addresses are in use
	second.wrapper = pipe.wrapper()
	second.endWith(t)
	second.start()
	if ended, is := errors.AsType[*exec.ExitError](second.awaitExit(rig.Patience)); !is || ended.ExitCode() != 1 {
		t.Errorf("a node that cannot start ends with %v, want status 1", ended)
	}
	stop()

	n.start()
	r.ready()
	pipe.check(stalled.Close())
	deposit("closed")
	rig.Await(t, "the node counts dropped lines", func() error {
		n.MustRun(t)
		return countsDroppedLines(n)
	})

	back := pipe.openReader()
	read := make(chan string, 1)
	go func() {
		text, _ := io.ReadAll(back) // it ends with the node; an error shows as missing lines
		read <- string(text)
	}()
	stop()
	text := strings.TrimSpace(<-read) // the pipe has kept its empty lines
	pipe.check(rig.Lacks(text, `(?m)^\{.*"level":"WARN","msg":"log lines were dropped.*"lines":[1-9]\d*\}$`, `"msg":"stopped in order"\}$`))
	if notices := strings.Count(text, "log lines were dropped"); notices != 1 {
		t.Errorf("%d lines report the one gap", notices)
	}
}

func countsDroppedLines(n *node) error {
	response, err := (&http.Client{Timeout: answerWithin}).Get("http://" + n.Ops + "/metrics")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if count, found := strings.CutPrefix(lines.Text(), "tallyvault_log_lines_dropped_total "); found && count != "0" {
			return nil
		}
	}
	return fmt.Errorf("%s reports none", n.Name)
}
