package cluster

import (
	"errors"
	"testing"
	"time"
)

// Operations that return in time never end the node, however many there are. One that
// does not return is named. Each step of an operation has its own limit.
func TestDiskWatch(t *testing.T) {
	w := newDiskWatch("dir", 10*time.Second)
	look := func(times int) (err error) {
		for range times {
			err = errors.Join(err, w.check())
		}
		return err
	}
	for range 3 {
		end := w.begin("write")
		if err := look(hungChecks); err != nil {
			t.Error(err)
		}
		end()
	}
	steps := w.beginSteps("sync")
	for range 3 {
		steps.step("sync one file")
		if err := look(hungSyncChecks); err != nil {
			t.Error(err)
		}
	}
	steps.end()
	defer w.begin("write a byte")()
	if err := look(hungChecks); err != nil {
		t.Error(err)
	}
	hung, ok := errors.AsType[*HungDiskError](w.check())
	if !ok || hung.Operation != "write a byte" || hung.For != 10*time.Second || hung.Dir != "dir" {
		t.Errorf("got %v", hung)
	}
}
