//go:build system

package logstore

import (
	"bufio"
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

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// mount mounts a file system for the test. That requires root.
func mount(t *testing.T, source, kind string, flags uintptr, data string) string {
	t.Helper()
	dir := t.TempDir()
	if err := syscall.Mount(source, dir, kind, flags, data); err != nil {
		t.Skipf("SKIPPED: cannot mount a %s here: %v", kind, err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	return dir
}

// The store stops when the disk is full. Once there is room, it opens again with
// everything that was confirmed.
func TestSystemFullDisk(t *testing.T) {
	r := newRig(t)
	r.kill()
	r.dir = mount(t, "tmpfs", "tmpfs", 0, "size=1m")
	r.must(Create(r.path()))
	r.open()
	r.set("CurrentTerm", "1")
	var full error
	for full == nil {
		_, last := r.model.ends()
		logs := entries(last+1, 20, 1)
		if full = r.store.StoreLogs(logs); full == nil {
			r.model.store(logs)
		}
		if last > 20_000 {
			t.Fatal("the disk never became full")
		}
	}
	if !errors.Is(full, syscall.ENOSPC) || len(r.fails) != 1 {
		t.Fatalf("got %v, reported %v", full, r.fails)
	}
	r.allRefuse(full)
	_ = r.store.Close()
	r.kill()
	r.fails = nil
	r.must(syscall.Mount("tmpfs", r.dir, "tmpfs", syscall.MS_REMOUNT, "size=8m"))
	r.open()
	r.check()
	r.grow(20, 2)
	r.check()
}

// In a separate process the n-th sync or write fails, for each n until no call is left
// to fail. The process reports one error and ends, and everything that it confirmed is
// there.
func TestSystemFailingDisk(t *testing.T) {
	strace, err := exec.LookPath("strace")
	if err != nil {
		t.Skip("SKIPPED: no strace here")
	}
	if out, err := exec.Command(strace, "-e", "trace=none", "true").CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: strace does not work here: %v: %s", err, out)
	}
	for _, fault := range []string{"fdatasync:error=EIO", "pwrite64:error=EIO", "pwrite64:error=ENOSPC"} {
		t.Run(fault, func(t *testing.T) {
			call, _, _ := strings.Cut(fault, ":")
			step := 1
			if testing.Short() || !testrun.Full() {
				step = 7
			}
			for n := 1; ; n += step {
				r := newRig(t)
				r.kill()
				cmd := exec.Command(strace, "-f", "-qq", "-o", "/dev/null", "-e", "trace="+call, "-e", fmt.Sprintf("inject=%s:when=%d", fault, n),
					os.Args[0], "-test.run=^TestSystemLifeInChild$")
				cmd.Env = append(os.Environ(), "LOGSTORE_CHILD="+r.path())
				out, _ := cmd.CombinedOutput()
				answered, failed := r.readChild(string(out))
				if !failed && answered == len(r.writes()) {
					if n == 1 {
						t.Error("nothing was injected")
					}
					t.Logf("each of %d calls failed once", n-1)
					return
				}
				if !failed {
					t.Fatalf("fault %d: the child died without a report:\n%s", n, out)
				}
				r.fails = nil
				r.open()
				if differs(r.store, r.model) != nil && answered < len(r.writes()) {
					r.writes()[answered].effect(r.model)
				}
				r.check()
			}
		})
	}
}

// readChild reads the output of the child process and applies the confirmed writes to
// the model.
func (r *rig) readChild(out string) (answered int, failed bool) {
	lines := bufio.NewScanner(strings.NewReader(out))
	for lines.Scan() {
		switch word, rest, _ := strings.Cut(lines.Text(), " "); word {
		case "answered":
			r.writes()[answered].effect(r.model)
			answered++
		case "failed":
			failed = failed || strings.Contains(rest, "input/output error") || strings.Contains(rest, "no space left")
		}
	}
	return answered, failed
}

// TestSystemLifeInChild is the child process: it opens the store, writes, and ends when the
// store reports a failure.
func TestSystemLifeInChild(t *testing.T) {
	path := os.Getenv("LOGSTORE_CHILD")
	if path == "" {
		t.Skip("only for the child process of TestSystemFailingDisk")
	}
	runtime.LockOSThread() // strace counts calls by thread
	end := func(err error) {
		if err != nil {
			fmt.Fprintln(os.Stdout, "failed", err)
			t.FailNow()
		}
	}
	s, err := Open(Config{Path: path, OnFailure: end})
	end(err)
	for _, w := range (&rig{}).writes() {
		if err := w.do(s); err != nil {
			t.Fatal("a failure was not reported", err)
		}
		fmt.Fprintln(os.Stdout, "answered")
	}
	end(s.Close())
}

// A power cut loses nothing that was confirmed. The test shuts a file system on a loop
// device down without writing its caches.
func TestSystemPowerCut(t *testing.T) {
	image := filepath.Join(t.TempDir(), "disk")
	for _, tool := range [][]string{
		{"truncate", "-s", "64M", image}, {"mkfs.ext4", "-q", "-F", image},
	} {
		if out, err := exec.Command(tool[0], tool[1:]...).CombinedOutput(); err != nil {
			t.Skipf("SKIPPED: %v: %v: %s", tool, err, out)
		}
	}
	r := newRig(t)
	r.kill()
	for round := range uint64(8) {
		r.dir = mountImage(t, image)
		if round == 0 {
			r.must(Create(r.path()))
		}
		r.open()
		r.check()
		r.set("CurrentTerm", fmt.Sprint(round))
		for range 10 {
			r.grow(7, round+1)
		}
		first, last := r.model.ends()
		r.delete(first, first+9)
		r.delete(last-3, last)
		r.grow(int(round%3), round+1)
		r.must(shutDown(r.dir))
		r.mustFail(func() error { return r.store.StoreLogs(entries(last+100, 1, 99)) })
		r.kill()
		r.must(syscall.Unmount(r.dir, 0))
	}
}

// mustFail makes a write that must fail because the file system is shut down.
func (r *rig) mustFail(call func() error) {
	r.t.Helper()
	if err := call(); err == nil || len(r.fails) != 1 {
		r.t.Fatalf("a write without power: %v, reported %v", err, r.fails)
	}
	r.fails = nil
}

func mountImage(t *testing.T, image string) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("mount", "-o", "loop", image, dir).CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: cannot mount a file here: %v: %s", err, out)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	return dir
}

// shutDown calls FS_IOC_SHUTDOWN with the flag that prevents flushing.
func shutDown(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	flags := uint32(2)
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), 0x8004587d, uintptr(unsafe.Pointer(&flags)))
	if errno != 0 {
		return errno
	}
	return nil
}
