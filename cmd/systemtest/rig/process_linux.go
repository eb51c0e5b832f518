//go:build system

package rig

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// ownsTerminal makes the standard input of a process its controlling terminal. The kernel ends the process even if
// the tests are killed.
func ownsTerminal() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setsid: true, Setctty: true, Pdeathsig: syscall.SIGKILL}
}

// openTerminal returns both ends of a new pseudo terminal.
func openTerminal(t testing.TB) (person, program *os.File) {
	t.Helper()
	// Without O_NONBLOCK, Close would not end a read.
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Skipf("SKIPPED: this machine has no pseudo terminals: %v", err)
	}
	person = os.NewFile(uintptr(fd), "/dev/ptmx")
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}); err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	program, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	return person, program
}

// echoes reports whether a terminal shows what is typed.
func echoes(person *os.File) (bool, error) {
	settings, err := unix.IoctlGetTermios(int(person.Fd()), unix.TCGETS)
	if err != nil {
		return false, fmt.Errorf("reading the settings of the terminal: %w", err)
	}
	return settings.Lflag&unix.ECHO != 0, nil
}
