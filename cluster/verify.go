package cluster

import (
	"crypto/rand"
	"runtime"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// Sizes of signature batches: a smaller batch is not worth a goroutine of its own. A signature in a
// batch of 512 costs a sixth less than in one of 128, and a larger batch gains little more.
const (
	minBatch = 16
	maxBatch = 512
)

// A verifier verifies signatures in batches, at most as many at a time as there are
// cores. All callers share this limit, so that one large request slows the others by no
// more than its share.
type verifier struct {
	slots  chan struct{}
	shared *sharedBatches
}

func newVerifier() verifier {
	return verifier{slots: make(chan struct{}, runtime.GOMAXPROCS(0)), shared: &sharedBatches{}}
}

// verify verifies the signatures of commands in parallel and marks them. No other
// goroutine may use the commands meanwhile.
func (v verifier) verify(keys *fsm.Keys, commands []*fsm.Command) {
	if len(commands) == 0 {
		return
	}
	size := min(max((len(commands)+cap(v.slots)-1)/cap(v.slots), minBatch), maxBatch)
	var wait sync.WaitGroup
	for len(commands) > size {
		batch := commands[:size]
		commands = commands[size:]
		wait.Go(func() { v.verifyBatch(keys, batch) })
	}
	v.verifyBatch(keys, commands)
	wait.Wait()
}

func (v verifier) verifyBatch(keys *fsm.Keys, commands []*fsm.Command) {
	v.slots <- struct{}{}
	defer func() { <-v.slots }()
	fsm.VerifyCommands(rand.Reader, keys, commands)
}

// Small requests wait for a moment so that their signatures are verified in one batch, at
// less than half the cost of single ones. They do so only while many commands are
// pending, because then every new command has to wait for a disk anyway.
const (
	sharingThreshold = 32
	maxSharedBatch   = 64
	sharingDelay     = time.Millisecond
)

// sharedBatches collects the commands of several requests into one batch at a time.
type sharedBatches struct {
	mu   sync.Mutex
	open *sharedBatch // nil while no request waits
}

// A sharedBatch contains commands of several requests.
type sharedBatch struct {
	keys     *fsm.Keys
	commands []*fsm.Command
	full     chan struct{} // closed when the batch accepts no more commands
	verified chan struct{}
}

// join adds commands to the open batch. The first caller of a batch has to verify it.
func (p *sharedBatches) join(keys *fsm.Keys, commands []*fsm.Command) (_ *sharedBatch, first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	batch := p.open
	if first = batch == nil; first {
		batch = &sharedBatch{full: make(chan struct{}), verified: make(chan struct{})}
		p.open = batch
	}
	// If these keys lack one of an earlier request, the key is looked up again when its
	// command is checked.
	batch.keys = keys
	batch.commands = append(batch.commands, commands...)
	if len(batch.commands) >= maxSharedBatch {
		p.open = nil
		close(batch.full)
	}
	return batch, first
}

// close stops accepting commands for a batch.
func (p *sharedBatches) close(batch *sharedBatch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open == batch {
		p.open = nil
	}
}

// verifyShared verifies commands together with those of other requests.
func (v verifier) verifyShared(keys *fsm.Keys, commands []*fsm.Command) {
	batch, first := v.shared.join(keys, commands)
	if !first {
		<-batch.verified
		return
	}
	select {
	case <-batch.full:
	case <-time.After(sharingDelay):
		v.shared.close(batch)
	}
	v.verifyBatch(batch.keys, batch.commands)
	close(batch.verified)
}
