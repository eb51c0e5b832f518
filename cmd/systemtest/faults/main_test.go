//go:build system && linux

package faults

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

var full = flag.Bool("full", false, "run every fault, which takes some minutes")

// insideVariable is set in the new namespaces.
const insideVariable = "TALLYVAULT_FAULTS_INSIDE"

// otherPrograms has the programs of the few tests that need another build, by the tests' names.
var otherPrograms sync.Map

func programOf(t *testing.T) string {
	if program, other := otherPrograms.Load(t.Name()); other {
		return program.(string)
	}
	return rig.Program()
}

func TestMain(m *testing.M) {
	// The parallel tests mostly wait. A flag on the command line replaces this number.
	if err := flag.Set("test.parallel", "3"); err != nil {
		panic(err)
	}
	flag.Parse()
	if os.Getenv(insideVariable) == "" {
		code, err := buildAndRun(m)
		if err != nil {
			fmt.Fprintln(os.Stderr, "faults:", err)
			code = 1
		}
		os.Exit(code) // nolint:forbidigo // the status of the child that ran the tests
	}
	if err := prepareNamespaces(); err != nil {
		fmt.Fprintln(os.Stderr, "faults:", err)
		os.Exit(1) // nolint:forbidigo // no test has started
	}
	m.Run() // its status is the process's
}

// buildAndRun builds the program if necessary, and runs the tests in new namespaces, or in this process
// if that is not possible.
func buildAndRun(m *testing.M) (int, error) {
	cleanUp, err := rig.Prepare()
	if err != nil {
		return 1, err
	}
	defer cleanUp()
	code, err := runInNamespaces()
	if errors.Is(err, errNoNamespaces) {
		return m.Run(), nil
	}
	return code, err
}

var errNoNamespaces = errors.New("cannot create namespaces")

// runInNamespaces runs this program again as the first process of new namespaces. All
// processes in them die with it, and it dies with this one. Mounts and networks disappear
// with them.
func runInNamespaces() (int, error) {
	if os.Geteuid() != 0 {
		return 0, errNoNamespaces
	}
	if _, err := exec.LookPath("ip"); err != nil {
		return 0, errNoNamespaces
	}
	runtime.LockOSThread() // Pdeathsig applies when the starting thread ends
	child := exec.Command("/proc/self/exe", os.Args[1:]...)
	child.Env = append(os.Environ(), insideVariable+"=1")
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	child.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL,
	}
	if err := child.Start(); err != nil {
		return 0, errNoNamespaces
	}
	err := child.Wait()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return max(failed.ExitCode(), 1), nil
	}
	return 0, err
}

// prepareNamespaces mounts the file systems and starts the loopback device that the new
// namespaces need.
func prepareNamespaces() error {
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("keeping mounts private: %w", err)
	}
	if err := syscall.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return fmt.Errorf("mounting /proc: %w", err)
	}
	// Named network namespaces are files below /run.
	if err := syscall.Mount("tmpfs", "/run", "tmpfs", 0, "mode=755"); err != nil {
		return fmt.Errorf("mounting /run: %w", err)
	}
	return runProgram("ip", "link", "set", "lo", "up")
}

// runProgram runs a program and returns an error with its output if it fails.
func runProgram(name string, args ...string) error {
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return nil
}

// requireFull skips a test unless -full is set.
func requireFull(t *testing.T) {
	t.Helper()
	if !*full {
		t.Skip("only with -full: go test -tags system ./cmd/systemtest/faults -full")
	}
}

// parallelIfShort lets a test that mostly waits run beside others of its kind, unless the run checks times.
func parallelIfShort(t *testing.T) {
	t.Helper()
	if !*full && !testrun.Full() {
		t.Parallel()
	}
}

// sleep lets a fault last for a while.
func sleep(d time.Duration) { <-time.After(d) }
