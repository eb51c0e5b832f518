//go:build system && linux

package faults

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var (
	full   = flag.Bool("full", false, "run every fault, which takes some minutes")
	seeded = flag.Uint64("seed", 0, "repeat the random draws of an earlier run")
)

const (
	insideVariable = "TALLYVAULT_FAULTS_INSIDE" // set in the new namespaces
	binaryVariable = "TALLYVAULT_TEST_PROGRAM"  // the absolute path of the program, if it is built already
)

// binary is the program under test. A few tests have another one, by their names.
var (
	binary        string
	otherPrograms sync.Map
)

func programOf(t *testing.T) string {
	if program, other := otherPrograms.Load(t.Name()); other {
		return program.(string)
	}
	return binary
}

func TestMain(m *testing.M) {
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
	binary = os.Getenv(binaryVariable)
	m.Run() // its status is the process's
}

// buildAndRun builds the program if necessary, and runs the tests in new namespaces, or in this process
// if that is not possible.
func buildAndRun(m *testing.M) (int, error) {
	dir, err := os.MkdirTemp("", "tallyvault-faults-")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(dir)
	// Other builds get directories beside the program, and scripts find it by its name.
	program := filepath.Join(dir, "tallyvault")
	if built := os.Getenv(binaryVariable); built != "" {
		err = os.Symlink(built, program)
	} else {
		_, err = buildProgram(dir)
	}
	if err != nil {
		return 1, err
	}
	if err := os.Setenv(binaryVariable, program); err != nil {
		return 1, err
	}
	// No test may use or change the context that the developer saved with "tallyvault use".
	if err := os.Setenv("XDG_CONFIG_HOME", filepath.Join(dir, "config")); err != nil {
		return 1, err
	}
	code, err := runInNamespaces()
	if errors.Is(err, errNoNamespaces) {
		binary = program
		return m.Run(), nil
	}
	return code, err
}

// buildProgram builds the program in a directory, with these flags.
func buildProgram(dir string, flags ...string) (string, error) {
	program := filepath.Join(dir, "tallyvault")
	build := exec.Command("go", slices.Concat([]string{"build", "-o", program}, flags, []string{"github.com/tallyvault/tallyvault/cmd/tallyvault"})...)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building the program: %w\n%s", err, out)
	}
	return program, nil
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

// eventually calls done repeatedly until it returns no error. The test fails if that
// takes longer than the bound.
func eventually(t *testing.T, bound time.Duration, what string, done func() error) time.Duration {
	t.Helper()
	began := time.Now()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		err := done()
		if err == nil {
			return time.Since(began)
		}
		if time.Since(began) > bound {
			t.Fatalf("%s: not within %v: %v", what, bound, err)
		}
		<-tick.C
	}
}

// sleep lets a fault last for a while.
func sleep(d time.Duration) { <-time.After(d) }
