package bench

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/child"
)

// checksPerSecond is the nodes' limit of signature checks for this machine's address. No
// machine reaches it.
const checksPerSecond = 10_000_000

// server is the process of one node, or of an agent.
type server struct {
	name, dir, ops string
	flags          []string // further flags of serve, or all arguments of an agent

	process *child.Process
	killed  *atomic.Bool // this process was ended on purpose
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

func (s *cluster) startNode(ctx context.Context, c Config, n *server, fail context.CancelCauseFunc) error {
	args := []string{
		"serve", "--dir", n.dir, "--genesis", s.File, "--ops-addr", n.ops,
		"--checks-per-second", strconv.Itoa(checksPerSecond), "--connections-per-address", strconv.Itoa(2 * MaxClients),
	}
	if c.Fleet { // gateways and agents keep their limits; an admin's key registers the meters and watches
		args = append(args, "--rate-limit", "*@admin=off", "--rate-limit", "reads@admin=off")
	} else {
		args = append(args, "--rate-limit", "off")
	}
	return n.start(ctx, fail, program(c, append(args, n.flags...)...))
}

// program returns a call of the program under measurement.
func program(c Config, args ...string) *exec.Cmd {
	return child.Command(c.Program, filepath.Join(c.Dir, "config"), args...)
}

// start runs a process that logs into the server's directory.
func (n *server) start(ctx context.Context, fail context.CancelCauseFunc, cmd *exec.Cmd) error {
	log := filepath.Join(n.dir, "log")
	process, err := child.StartLogged(cmd, log)
	if err != nil {
		return fmt.Errorf("starting %s: %w", n.name, err)
	}
	killed := new(atomic.Bool)
	n.process, n.killed = process, killed
	go func() {
		err := process.Wait()
		if ctx.Err() != nil || killed.Load() {
			return
		}
		if err == nil {
			err = errors.New("exit status 0")
		}
		fail(fmt.Errorf("%s ended unexpectedly (%w); its log is %s", n.name, err, log))
	}()
	return nil
}

// stopAll stops servers and returns when all their processes have ended.
func stopAll(servers []*server) error {
	errs := make([]error, len(servers))
	var all sync.WaitGroup
	for i, n := range servers {
		if n.process != nil {
			all.Go(func() { errs[i] = n.stop() })
		}
	}
	all.Wait()
	return errors.Join(errs...)
}

func (n *server) stop() error {
	n.killed.Store(true)
	if err := n.process.Stop(); err != nil {
		return fmt.Errorf("stopping %s: %w", n.name, err)
	}
	return nil
}

// kill ends a node's process at once, as a crash does.
func (n *server) kill() error {
	n.killed.Store(true)
	if err := n.process.Kill(); err != nil {
		return fmt.Errorf("killing %s: %w", n.name, err)
	}
	return nil
}
