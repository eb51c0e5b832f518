package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// A digester computes the digests of frozen states beside Apply.
type digester struct {
	// pending delivers the digest of the last frozen state. Only Raft's goroutine uses it.
	pending    chan [32]byte
	goroutines sync.WaitGroup

	running atomic.Int32 // digests in progress
	last    atomic.Int64 // duration of the newest finished one
	total   atomic.Int64 // duration of all finished ones
	waiting stopwatch    // of the time for which Apply stood still
}

// start begins the digest of a frozen state, and calls then when it is ready.
func (d *digester) start(frozen *fsm.View, then func()) {
	owed := make(chan [32]byte, 1)
	d.pending = owed
	d.running.Add(1)
	d.goroutines.Go(func() {
		began := time.Now()
		owed <- frozen.Digest()
		took := int64(time.Since(began))
		d.last.Store(took)
		d.total.Add(took)
		d.running.Add(-1)
		then()
	})
}

// await returns the digest of the last frozen state, or nil if none was started.
func (d *digester) await() *[32]byte {
	if d.pending == nil {
		return nil
	}
	defer d.waiting.begin()()
	return new(<-d.pending)
}

// isBusy reports whether a digest is in progress.
func (d *digester) isBusy() bool { return d.running.Load() > 0 }

// leastDigestTime is the time that the leader allows for a digest if the last one was quicker, or if there was none.
// Divided by the least lag, it still leaves finality within a second.
const leastDigestTime = 3200 * time.Millisecond

// cutInterval returns the least time between cuts while a digest is in progress. The cuts of the lag share the time that
// it is expected to take, so that no single one makes finality wait for all of it.
func (d *digester) cutInterval(lag uint64) time.Duration {
	expected := max(time.Duration(d.last.Load()), leastDigestTime)
	return max(expected/time.Duration(lag), cutEvery)
}

// wait returns when all goroutines have ended.
func (d *digester) wait() { d.goroutines.Wait() }
