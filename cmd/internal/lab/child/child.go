// Package child runs this program, or a release of it, as a child process: the nodes, agents and
// commands of the sandbox, the demo, the bench and the system tests.
package child

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/internal/testdisk"
)

// stopWithin bounds an orderly stop.
const stopWithin = 20 * time.Second

// Command returns a call of the program that gets none of the person's settings. It keeps its own in settingsDir.
func Command(program, settingsDir string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Args[0] = "tallyvault"
	others := slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "TALLYVAULT_") })
	cmd.Env = append(testdisk.PassOn(others),
		settings.DirVariable+"="+settingsDir,
		"XDG_CONFIG_HOME="+settingsDir, // for releases before v1.2.0
	)
	return cmd
}

// Process is a started child. On Linux it gets no Ctrl-C from the terminal, and ends if its parent is killed.
type Process struct {
	cmd   *exec.Cmd
	ended chan struct{}
	err   error // valid when ended is closed
}

// Start starts a command.
func Start(cmd *exec.Cmd) (*Process, error) { return StartWith(cmd, detachedProcess()) }

// StartWith is [Start] with other attributes of the process.
func StartWith(cmd *exec.Cmd, attributes *syscall.SysProcAttr) (*Process, error) {
	cmd.SysProcAttr = attributes
	p := &Process{cmd: cmd, ended: make(chan struct{})}
	started := make(chan error)
	go func() {
		defer close(p.ended)
		runtime.LockOSThread() // Linux kills the child when the thread ends that has started it
		err := cmd.Start()
		started <- err
		if err == nil {
			p.err = cmd.Wait()
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// StartLogged starts a command, and appends its output to a file. If the command has its own standard output,
// only its messages go there.
func StartLogged(cmd *exec.Cmd, path string) (*Process, error) {
	log, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close() //nolint:errcheck // only the child writes, through its own descriptor
	if cmd.Stdout == nil {
		cmd.Stdout = log
	}
	cmd.Stderr = log
	return Start(cmd)
}

// Pid returns the id of the process.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Ended returns a channel that is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Running reports whether the process has not ended yet.
func (p *Process) Running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// Wait waits for the end of the process, and returns its result. It can be called more than once.
func (p *Process) Wait() error {
	<-p.ended
	return p.err
}

// CPU waits for the end of the process, and returns the processor time that it used.
func (p *Process) CPU() time.Duration {
	<-p.ended
	return p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()
}

// Stop ends the process in order, and returns its result. It kills a process that takes too long.
func (p *Process) Stop() error {
	if err := p.signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.ended:
		return p.err
	case <-time.After(stopWithin):
		return errors.Join(fmt.Errorf("it did not stop within %v and was killed", stopWithin), p.Kill())
	}
}

// Kill ends the process at once, as a crash does.
func (p *Process) Kill() error {
	if err := p.signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.ended
	return nil
}

func (p *Process) signal(signal os.Signal) error {
	if err := p.cmd.Process.Signal(signal); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}
