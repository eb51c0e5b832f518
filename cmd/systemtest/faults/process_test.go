//go:build system && linux

package faults

import (
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// process is a program that can be started again after it has ended.
type process struct {
	*rig.Process // the last one that was started

	t           *testing.T
	log         string // file name of its output
	line        []string
	wrapper     []string // a command line before the program's, or nothing
	environment []string // variables besides those of the test
}

func newProcess(t *testing.T, log string, line ...string) *process {
	return &process{t: t, log: log, line: line}
}

// endWith lets the end of a test kill the process, and show one log for all its starts.
func (p *process) endWith(t *testing.T) {
	t.Cleanup(func() { p.cleanUp(t) })
}

func (p *process) cleanUp(t *testing.T) {
	if p.Process != nil {
		p.CleanUp(t)
	}
}

// Running is also false before the first start.
func (p *process) Running() bool { return p.Process != nil && p.Process.Running() }

// start runs the program.
func (p *process) start() {
	p.t.Helper()
	if p.Running() {
		p.t.Fatalf("%s runs already", p)
	}
	line := slices.Concat(p.wrapper, p.line)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = append(os.Environ(), p.environment...)
	started, err := rig.Launch(cmd, p.log)
	if err != nil {
		p.t.Fatal(err)
	}
	p.Process = started
}

func (p *process) pause()                              { p.signal(syscall.SIGSTOP) }
func (p *process) resume()                             { p.signal(syscall.SIGCONT) }
func (p *process) signal(s syscall.Signal)             { p.Signal(p.t, s) }
func (p *process) awaitExit(bound time.Duration) error { return p.WaitWithin(p.t, bound) }

// writeKey writes a key file for a program.
func (r *testbed) writeKey(path string, private ed25519.PrivateKey) {
	r.t.Helper()
	key, err := keytext.FromSeed(keyfile.Ed25519, [32]byte(private.Seed()))
	if err == nil {
		err = keyfile.Write(path, key, "")
	}
	if err != nil {
		r.t.Fatal(err)
	}
}
