//go:build system && linux

package faults

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// Requests to a file system, from linux/fs.h and xfs_fs.h.
const (
	freezeRequest   = 0xc0045877
	thawRequest     = 0xc0045878
	shutdownRequest = 0x8004587d
	flushNothing    = 2 // shut down like a disk that loses power
)

// disk is a file system on a loop device.
type disk struct {
	t          *testing.T
	image, dir string
}

// newDisk makes a file system and mounts it. Its own journal is written only by syncs, so
// a power cut loses everything that was not synced.
func newDisk(t *testing.T, dir, size string) *disk {
	t.Helper()
	d := &disk{t: t, image: dir + ".image", dir: dir}
	err := errors.Join(
		os.Mkdir(dir, 0o700), runProgram("truncate", "-s", size, d.image), runProgram("mkfs.ext4", "-q", "-F", d.image), d.mount(),
	)
	if err != nil {
		t.Skipf("SKIPPED: no file system of its own: %v", err)
	}
	t.Cleanup(func() { _ = runProgram("umount", "-l", dir) })
	return d
}

func (d *disk) mount() error { return runProgram("mount", "-o", "loop,commit=300", d.image, d.dir) }

// ioctl sends a request to the file system.
func (d *disk) ioctl(request, argument uint32) error {
	f, err := os.Open(d.dir)
	if err != nil {
		return err
	}
	defer f.Close()
	_, _, failed := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), uintptr(request), uintptr(unsafe.Pointer(&argument)))
	if failed != 0 {
		return failed
	}
	return nil
}

// check fails the test on an error.
func (d *disk) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatalf("the disk at %s: %v", d.dir, err)
	}
}

// freeze makes every write wait in the kernel, where no signal can end it.
func (d *disk) freeze() {
	d.t.Helper()
	d.check(d.ioctl(freezeRequest, 0))
	d.t.Cleanup(func() { _ = d.ioctl(thawRequest, 0) })
}

func (d *disk) thaw() {
	d.t.Helper()
	d.check(d.ioctl(thawRequest, 0))
}

// fill uses up the free space. The result frees it again.
func (d *disk) fill() (free func()) {
	d.t.Helper()
	ballast := filepath.Join(d.dir, "ballast")
	f, err := os.Create(ballast)
	d.check(err)
	defer f.Close()
	for at, size := int64(0), int64(1<<30); size > 0; {
		switch err := syscall.Fallocate(int(f.Fd()), 0, at, size); {
		case err == nil:
			at += size
		case errors.Is(err, syscall.ENOSPC):
			size /= 2
		default:
			d.check(err)
		}
	}
	return func() { d.check(os.Remove(ballast)) }
}

// newTestbedOnDisks returns a testbed whose nodes have a file system each.
func newTestbedOnDisks(t *testing.T, size string, on *network, change ...func(*genesis.Genesis)) *testbed {
	t.Helper()
	disks := map[string]*disk{}
	r := newTestbedOn(t, func(dir string, node int) string {
		at := filepath.Join(dir, fmt.Sprintf("disk-%d", node))
		disks[filepath.Join(at, "node")] = newDisk(t, at, size)
		return filepath.Join(at, "node")
	}, on, change...)
	r.disks = disks
	return r
}

// newTestbedOnOwnDisks makes a testbed whose nodes have file systems of their own, if the machine allows that.
func newTestbedOnOwnDisks(t *testing.T, change ...func(*genesis.Genesis)) (r *testbed, onDisks bool) {
	t.Helper()
	t.Run("disks of their own", func(t *testing.T) {
		newDisk(t, filepath.Join(t.TempDir(), "disk"), "64M")
		onDisks = true
	})
	if onDisks {
		return newTestbedOnDisks(t, "1G", nil, change...), true
	}
	return newTestbedOn(t, nil, nil, change...), false
}

func (n *node) disk() *disk { return n.testbed.disks[n.Dir] }

// expectExit checks that a node ends by itself with status 1, and that its last messages
// contain these words.
func (n *node) expectExit(within time.Duration, words string) {
	n.testbed.t.Helper()
	err := n.awaitExit(within)
	if failed, ok := errors.AsType[*exec.ExitError](err); !ok || failed.ExitCode() != 1 {
		n.testbed.t.Errorf("%s ended with %v, not with status 1", n.Name, err)
	}
	if said := n.Tail(5); !strings.Contains(said, words) {
		n.testbed.t.Errorf("%s ended without the words %q:\n%s", n.Name, words, said)
	}
}

// hangNoticedWithin bounds the time until a node notices that its disk hangs.
const hangNoticedWithin = 12 * time.Second

// hangDisk makes a node's disk hang. The result waits until the node has noticed, repairs
// the disk and restarts the node.
func hangDisk(n *node) (end func()) {
	n.disk().freeze()
	return func() {
		rig.AwaitWithin(n.testbed.t, hangNoticedWithin+resumeWithin, n.Name+" gives its reason to end", func() error {
			if said := n.Tail(5); !strings.Contains(said, " the disk of "+n.Dir+" hangs") {
				return fmt.Errorf("it said:\n%s", said)
			}
			return nil
		})
		n.disk().thaw()
		n.expectExit(stopWithin, "hangs")
		n.start()
	}
}

// fillDisk fills a node's disk and waits until the node has ended. The result frees the
// space and restarts the node.
func fillDisk(n *node) (end func()) {
	free := n.disk().fill()
	n.expectExit(stopWithin, "the disk is full")
	return func() {
		free()
		n.start()
	}
}

// strace returns the path of strace, which makes system calls fail.
func strace(t *testing.T) string {
	t.Helper()
	path, err := exec.LookPath("strace")
	if err == nil {
		err = runProgram(path, "-qq", "-o", "/dev/null", "-e", "trace=none", "true")
	}
	if err != nil {
		t.Skipf("SKIPPED: strace does not work here: %v", err)
	}
	return path
}

// failCalls makes system calls of a node fail and waits until the node has ended. The
// result restarts the node.
func failCalls(n *node, strace, inject, words string) (end func()) {
	call, _, _ := strings.Cut(inject, ":")
	tracer := exec.Command(strace, "-f", "-qq", "-o", "/dev/null", "-e", "trace="+call, "-e", "inject="+inject, "-p", fmt.Sprint(n.Pid()))
	if err := tracer.Start(); err != nil {
		n.testbed.t.Fatal(err)
	}
	n.expectExit(stopWithin, words)
	_ = tracer.Wait()
	return n.start
}

// straceSyncs returns a wrapper that changes the effect of syncs.
func straceSyncs(strace, inject string) []string {
	return []string{strace, "-D", "-f", "--seccomp-bpf", "-qq", "-o", "/dev/null", "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:" + inject}
}

// cutPower cuts the power of some nodes at once. The result restores it and restarts
// them.
func cutPower(nodes ...*node) (end func()) {
	for _, n := range nodes {
		n.disk().check(n.disk().ioctl(shutdownRequest, flushNothing))
	}
	for _, n := range nodes {
		n.Kill()
	}
	return func() {
		for _, n := range nodes {
			d := n.disk()
			d.check(runProgram("umount", d.dir))
			d.check(d.mount())
			n.start()
		}
	}
}
