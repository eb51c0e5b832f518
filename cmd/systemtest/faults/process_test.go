//go:build system && linux

package faults

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/files/keyfile"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// process is a program that can be started again after it has ended. It dies with the test.
type process struct {
	t           *testing.T
	log         string // file name of its output
	line        []string
	wrapper     []string // a command line before the program's, or nothing
	environment []string // variables besides those of the test

	child   *os.Process
	ended   chan struct{}
	err     error
	running atomic.Bool
}

func newProcess(t *testing.T, log string, line ...string) *process {
	return &process{t: t, log: log, line: line}
}

func (p *process) name() string { return strings.TrimSuffix(filepath.Base(p.log), ".log") }

// start runs the program.
func (p *process) start() {
	p.t.Helper()
	if p.running.Load() {
		p.t.Fatalf("%s runs already", p.name())
	}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		p.t.Fatal(err)
	}
	defer log.Close()
	line := slices.Concat(p.wrapper, p.line)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = append(os.Environ(), p.environment...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	p.ended = make(chan struct{})
	ended, started := p.ended, make(chan error, 1)
	go func() {
		// Pdeathsig applies when the starting thread ends, so the thread must live as
		// long as the process.
		runtime.LockOSThread()
		err := cmd.Start()
		p.running.Store(err == nil) // here, because the process may end before start returns
		started <- err
		if err == nil {
			p.err = cmd.Wait()
			p.running.Store(false)
			close(ended)
		}
	}()
	if err := <-started; err != nil {
		p.t.Fatalf("starting %s: %v", p.name(), err)
	}
	p.child = cmd.Process
}

// kill kills the process with signal 9.
func (p *process) kill() {
	_ = p.child.Kill()
	<-p.ended
}

func (p *process) pause()  { p.signal(syscall.SIGSTOP) }
func (p *process) resume() { p.signal(syscall.SIGCONT) }

func (p *process) signal(s syscall.Signal) {
	p.t.Helper()
	if err := p.child.Signal(s); err != nil {
		p.t.Fatalf("signalling %s: %v", p.name(), err)
	}
}

// awaitExit waits until the process has ended by itself, and returns its result.
func (p *process) awaitExit(bound time.Duration) error {
	p.t.Helper()
	select {
	case <-p.ended:
		return p.err
	case <-time.After(bound):
		p.t.Fatalf("%s has not ended within %v", p.name(), bound)
		return nil
	}
}

// cleanUp kills the process if it still runs, and prints the end of its log if the test
// failed.
func (p *process) cleanUp() {
	if p.running.Load() {
		_ = p.child.Signal(syscall.SIGCONT)
		p.kill()
	}
	if p.t.Failed() {
		p.t.Logf("the end of %s's log:\n%s", p.name(), p.tail(25))
	}
}

func (p *process) tail(lines int) string {
	text, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// writeKey writes a key file for a program.
func (r *rig) writeKey(path string, private ed25519.PrivateKey) {
	r.t.Helper()
	key, err := keytext.FromSeed(keyfile.Ed25519, [32]byte(private.Seed()))
	if err == nil {
		err = keyfile.Write(path, key, "")
	}
	if err != nil {
		r.t.Fatal(err)
	}
}
