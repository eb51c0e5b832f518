package durable

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// pinSpare returns the spare through a descriptor that does not count as an open file. It keeps the number of the inode
// from being used again. The test is skipped if the file system lacks the calls.
func pinSpare(t *testing.T, r *Rewriter) *os.File {
	t.Helper()
	f, err := os.OpenFile(r.path, os.O_WRONLY, 0)
	must(t, err)
	_, noLease := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
	must(t, f.Close())
	first, second := r.path+".1", r.path+".2"
	must(t, errors.Join(os.WriteFile(first, nil, Private), os.WriteFile(second, nil, Private)))
	noExchange := unix.Renameat2(unix.AT_FDCWD, first, unix.AT_FDCWD, second, unix.RENAME_EXCHANGE)
	if noLease != nil || noExchange != nil {
		t.Skipf("this file system lacks leases (%v) or the exchange of names (%v)", noLease, noExchange)
	}
	spare, err := os.OpenFile(r.path+TempSuffix, unix.O_PATH, 0)
	must(t, err)
	t.Cleanup(func() { must(t, spare.Close()) })
	return spare
}

func isAt(t *testing.T, f *os.File, path string) bool {
	t.Helper()
	pinned, err := f.Stat()
	must(t, err)
	named, err := os.Stat(path)
	must(t, err)
	return os.SameFile(pinned, named)
}

func TestRewriterUsesTwoFilesInTurn(t *testing.T) {
	r := usedRewriter(t)
	spare := pinSpare(t, r)
	for _, name := range []string{r.path, r.path + TempSuffix, r.path} {
		rewrite(t, r, "next")
		if !isAt(t, spare, name) {
			t.Fatalf("%s is a new file", name)
		}
	}
}

// A process that was killed before it synced the directory leaves a spare that the disk knows as the file itself.
func TestRewriterOverwritesNoSpareOfAnEarlierRun(t *testing.T) {
	r := usedRewriter(t)
	spare := pinSpare(t, r)
	rewrite(t, NewRewriter(r.path), "third")
	if isAt(t, spare, r.path) {
		t.Error("the old spare was overwritten")
	}
}
