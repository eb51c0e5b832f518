//go:build system && linux

package crashes

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// A call is a system call that changes a file or makes it durable.
type call struct {
	name string // one of those below
	path string // absolute; the old name in a rename, the new one in a link
}

const (
	create   = "create"
	write    = "write"
	truncate = "truncate"
	link     = "link"
	unlink   = "unlink"
	rename   = "rename"
	exchange = "exchange" // a rename that swaps two names
	fsync    = "sync"
)

// tracedCalls has the name of each call, and the position of its file descriptor among the arguments. If named is set, that
// is the descriptor of a directory, and a path follows. Go makes none of the older calls without a directory.
var tracedCalls = map[int32]struct {
	name       string
	descriptor int
	named      bool
}{
	unix.SYS_OPENAT:          {create, 0, true},
	unix.SYS_MKDIRAT:         {create, 0, true},
	unix.SYS_WRITE:           {write, 0, false},
	unix.SYS_WRITEV:          {write, 0, false},
	unix.SYS_PWRITE64:        {write, 0, false},
	unix.SYS_PWRITEV:         {write, 0, false},
	unix.SYS_SENDFILE:        {write, 0, false},
	unix.SYS_COPY_FILE_RANGE: {write, 2, false},
	unix.SYS_FTRUNCATE:       {truncate, 0, false},
	unix.SYS_FALLOCATE:       {truncate, 0, false},
	unix.SYS_LINKAT:          {link, 2, true},
	unix.SYS_UNLINKAT:        {unlink, 0, true},
	unix.SYS_RENAMEAT:        {rename, 0, true},
	unix.SYS_RENAMEAT2:       {rename, 0, true},
	unix.SYS_FSYNC:           {fsync, 0, false},
	unix.SYS_FDATASYNC:       {fsync, 0, false},
}

// tracedArgument makes the test's program run the program after it under the filter.
const tracedArgument = "-run-traced"

// passedSocket is the descriptor through which that process passes the filter's listener to the test.
const passedSocket = 3

func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == tracedArgument {
		panic(execTraced(os.Args[2:]))
	}
	rig.Main(m)
}

// execTraced replaces this process by a program whose calls wait for the test: see seccomp_unotify(2).
func execTraced(args []string) error {
	runtime.LockOSThread() // the filter and the signal belong to one thread
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0); err != nil {
		return err
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // the number of the call
	for number := range tracedCalls {
		filter = append(filter,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: uint32(number), Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW})
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return fmt.Errorf("%s: %w", noFilter, errno)
	}
	if err := unix.Sendmsg(passedSocket, []byte{0}, unix.UnixRights(int(listener)), nil, 0); err != nil {
		return err
	}
	unix.CloseOnExec(passedSocket)
	return syscall.Exec(args[0], args, os.Environ())
}

const noFilter = "this machine has no seccomp filter with a listener, which needs Linux 5.19"

// startTraced starts a command. Each of its calls goes to hold, and runs when hold calls proceed.
func startTraced(t *testing.T, cmd *exec.Cmd, hold func(c call, proceed func())) *rig.Process {
	t.Helper()
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	must(t, err)
	defer unix.Close(pair[0])
	passed := os.NewFile(uintptr(pair[1]), "socket")
	cmd.ExtraFiles = []*os.File{passed}
	cmd.Path, err = os.Executable()
	must(t, err)
	cmd.Args = append([]string{cmd.Path, tracedArgument}, cmd.Args...)
	p := rig.Start(t, cmd)
	must(t, passed.Close())
	listener, err := receiveDescriptor(pair[0])
	if err != nil && p.Wait(t) != nil && strings.Contains(p.Output(), noFilter) {
		t.Skip("SKIPPED: " + noFilter)
	}
	must(t, err)
	ended := make(chan error, 1)
	go func() { ended <- errors.Join(listen(listener, hold), unix.Close(listener)) }()
	t.Cleanup(func() {
		p.Kill()
		if err := <-ended; err != nil {
			t.Errorf("tracing %s: %v", p, err)
		}
	})
	return p
}

func receiveDescriptor(socket int) (int, error) {
	control := make([]byte, unix.CmsgSpace(4))
	_, length, _, _, err := unix.Recvmsg(socket, make([]byte, 1), control, unix.MSG_CMSG_CLOEXEC)
	if err != nil {
		return 0, err
	}
	messages, err := unix.ParseSocketControlMessage(control[:length])
	if err != nil || len(messages) != 1 {
		return 0, errors.Join(errors.New("the process has passed no listener"), err)
	}
	descriptors, err := unix.ParseUnixRights(&messages[0])
	if err != nil {
		return 0, err
	}
	return descriptors[0], nil
}

// A notification is the kernel's struct seccomp_notif.
type notification struct {
	id     uint64
	thread uint32
	_      uint32
	number int32
	_      uint32
	_      uint64
	args   [6]uint64
}

// A response is the kernel's struct seccomp_notif_resp.
type response struct {
	id    uint64
	_     int64
	_     int32
	flags uint32
}

// listen answers the notifications of a process until it has ended.
func listen(listener int, hold func(c call, proceed func())) error {
	for {
		ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if _, err := unix.Poll(ready, -1); err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
		if ready[0].Revents&unix.POLLHUP != 0 {
			return nil
		}
		if ready[0].Revents&unix.POLLIN == 0 {
			continue
		}
		var n notification
		err := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n))
		if errors.Is(err, unix.ENOENT) { // a signal has interrupted the call, which the thread makes again
			continue
		}
		if err != nil {
			return err
		}
		proceed := func() {
			answer := response{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			_ = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&answer)) // it fails if the process was killed
		}
		if c, changes := n.call(); changes {
			hold(c, proceed)
		} else {
			proceed()
		}
	}
}

func ioctl(fd int, request uintptr, argument unsafe.Pointer) error {
	for {
		switch _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(argument)); errno {
		case 0:
			return nil
		case unix.EINTR:
		default:
			return errno
		}
	}
}

// call reads the arguments. It returns false for a call that only opens a file, and for a process that was killed.
func (n *notification) call() (c call, changes bool) {
	if n.number == unix.SYS_OPENAT && n.args[2]&(unix.O_CREAT|unix.O_TRUNC) == 0 {
		return c, false
	}
	traced := tracedCalls[n.number]
	if n.number == unix.SYS_RENAMEAT2 && n.args[4]&unix.RENAME_EXCHANGE != 0 {
		traced.name = exchange
	}
	where := "cwd"
	if descriptor := int32(n.args[traced.descriptor]); descriptor != unix.AT_FDCWD {
		where = fmt.Sprint("fd/", descriptor)
	}
	path, err := os.Readlink(fmt.Sprintf("/proc/%d/%s", n.thread, where))
	if err != nil || !traced.named {
		return call{traced.name, path}, err == nil
	}
	name, err := n.text(n.args[traced.descriptor+1])
	if !filepath.IsAbs(name) {
		name = filepath.Join(path, name)
	}
	return call{traced.name, name}, err == nil
}

// text reads a path from the memory of the thread.
func (n *notification) text(address uint64) (string, error) {
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", n.thread))
	if err != nil {
		return "", err
	}
	defer memory.Close()
	buffer := make([]byte, unix.PathMax)
	length, err := memory.ReadAt(buffer, int64(address))
	if text, _, whole := bytes.Cut(buffer[:length], []byte{0}); whole {
		return string(text), nil
	}
	return "", errors.Join(errors.New("the path has no end"), err)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
