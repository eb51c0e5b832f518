package logstore

import (
	"bytes"
	"errors"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
)

func TestDryRun(t *testing.T) {
	r := newRig(t)
	r.grow(20, 1)
	r.set("CurrentTerm", "00000001")
	config := r.config()
	config.DryRun = true
	if _, err := Open(config); !errors.Is(err, ErrLocked) {
		t.Errorf("beside a writer: %v", err)
	}
	r.kill()
	bolt, mark := r.files()
	dry, err := Open(config)
	r.must(err)
	r.must(differs(dry, r.model))
	r.must(errors.Join(dry.DeleteRange(1, 5), dry.StoreLogs(entries(21, 2, 2)), dry.Set([]byte("LastVoteCand"), []byte("b"))))
	if nowBolt, nowMark := r.files(); !bytes.Equal(bolt, nowBolt) || !bytes.Equal(mark, nowMark) {
		t.Error("the dry run has changed a file")
	}
	r.open() // the dry run holds no lock
	r.must(dry.Close())
	r.check()
}

// The shared lock with which InUse tests the log only delays a node.
func TestOpenWaitsForATestOfItsLock(t *testing.T) {
	r := newRig(t)
	r.kill()
	synctest.Test(t, func(t *testing.T) {
		tester, err := os.Open(r.path() + markSuffix)
		r.must(err)
		r.must(syscall.Flock(int(tester.Fd()), syscall.LOCK_SH))
		opened := make(chan error)
		go func() {
			s, err := Open(r.config())
			if err == nil {
				err = s.Close()
			}
			opened <- err
		}()
		synctest.Wait()
		if err := errors.Join(tester.Close(), <-opened); err != nil {
			t.Error(err)
		}
	})
	r.open()
}
