package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/internal/testdisk"
)

// stopWithin bounds an orderly stop of a node.
const stopWithin = 20 * time.Second

// checksPerSecond is the nodes' limit of signature checks for this machine's address. No
// machine reaches it.
const checksPerSecond = 10_000_000

// child is the process of one node, or of an agent.
type child struct {
	name, dir, ops string

	process *os.Process
	killed  atomic.Bool   // on purpose
	ended   chan struct{} // closed when the process has ended
	err     error         // its result
	lifeCPU float64       // seconds of processor time that it used in all, known when it has ended
}

// start runs all nodes. If a node ends while ctx lasts, start calls fail with the reason,
// which ends the run.
func (s *cluster) start(ctx context.Context, c Config, fail context.CancelCauseFunc) error {
	for _, n := range s.nodes {
		if err := s.startNode(ctx, c, n, fail); err != nil {
			return err
		}
	}
	return nil
}

func (s *cluster) startNode(ctx context.Context, c Config, n *child, fail context.CancelCauseFunc) error {
	return n.start(ctx, fail, program(c, "serve", "--dir", n.dir, "--genesis", s.File, "--ops-addr", n.ops, "--rate-limit", "off",
		"--checks-per-second", strconv.Itoa(checksPerSecond), "--connections-per-address", strconv.Itoa(2*MaxClients)))
}

// program returns a call of the program under measurement.
func program(c Config, args ...string) *exec.Cmd {
	cmd := exec.Command(c.Program, args...)
	cmd.Args[0] = "tallyvault"
	// It would take the settings of this process and of its user for its own.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "TALLYVAULT_") })
	cmd.Env = append(testdisk.PassOn(cmd.Env), "XDG_CONFIG_HOME="+filepath.Join(c.Dir, "config"))
	return cmd
}

// start runs a process that logs into the child's directory.
func (n *child) start(ctx context.Context, fail context.CancelCauseFunc, cmd *exec.Cmd) error {
	log, err := os.OpenFile(filepath.Join(n.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = log, log
	n.killed.Store(false)
	err = n.run(cmd, func() {
		if ctx.Err() == nil && !n.killed.Load() {
			fail(fmt.Errorf("%s ended unexpectedly (%w); its log is %s", n.name, n.err, log.Name()))
		}
	})
	if err := errors.Join(err, log.Close()); err != nil {
		return fmt.Errorf("starting %s: %w", n.name, err)
	}
	return nil
}

// run starts the process and waits for it on one thread; see detachedProcess.
func (n *child) run(cmd *exec.Cmd, gone func()) error {
	n.ended = make(chan struct{})
	started := make(chan error, 1)
	go func() {
		cmd.SysProcAttr = detachedProcess()
		if err := cmd.Start(); err != nil {
			close(n.ended)
			started <- err
			return
		}
		n.process = cmd.Process
		started <- nil
		n.err = cmd.Wait()
		n.lifeCPU = (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
		gone()
		close(n.ended)
	}()
	return <-started
}

// stop stops all nodes and returns when all processes have ended.
func (s *cluster) stop() error {
	errs := make([]error, len(s.nodes))
	var all sync.WaitGroup
	for i, n := range s.nodes {
		if n.process != nil {
			all.Go(func() { errs[i] = n.stop() })
		}
	}
	all.Wait()
	return errors.Join(errs...)
}

func (n *child) stop() error {
	n.killed.Store(true)
	if err := n.process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stopping %s: %w", n.name, err)
	}
	select {
	case <-n.ended:
		if n.err != nil {
			return fmt.Errorf("stopping %s: %w", n.name, n.err)
		}
		return nil
	case <-time.After(stopWithin):
	}
	err := n.process.Kill()
	<-n.ended
	return errors.Join(fmt.Errorf("%s did not stop within %v and was killed", n.name, stopWithin), err)
}

// kill ends a node's process at once, as a crash does.
func (n *child) kill() error {
	n.killed.Store(true)
	if err := n.process.Kill(); err != nil {
		return fmt.Errorf("killing %s: %w", n.name, err)
	}
	<-n.ended
	return nil
}
