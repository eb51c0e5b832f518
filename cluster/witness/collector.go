package witness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

const (
	// answerFor limits the requests for one cosignature.
	answerFor = 5 * time.Second
	// idleFor is how long an unused connection stays open.
	idleFor = time.Minute
)

// CollectorConfig connects a [Collector] with its node.
type CollectorConfig struct {
	Path      string // file for the newest witnessed checkpoint; another one beside it has the long pauses
	Client    *http.Client
	Clock     func() time.Time // the node's clock
	Log       *slog.Logger
	Storage   *storagefault.Set // receives the result of each write; it may be nil
	Final     *cosign.Publication
	Named     func() proof.Outside // the witnesses that the committee has named
	ProveTree func(size, old uint64) (tlog.TreeProof, error)
	// Recheck is the interval at which the witnesses are read although no checkpoint is new. A node that starts
	// has a checkpoint before it has its state.
	Recheck time.Duration
	Every   Intervals
	// Place returns this node's place in the order in which the nodes take over, from 0. Nil means the first.
	Place func() int
}

// A Collector sends final checkpoints to the outside witnesses and keeps their cosignatures.
type Collector struct {
	config CollectorConfig

	restarted    bool          // an earlier run had cosignatures
	wake         chan struct{} // tells Run of a change
	restsUnsaved bool          // their last write failed; only Run uses it

	mu        sync.Mutex
	round     Witnessed     // the checkpoint for which cosignatures are collected
	began     time.Time     // the round
	paused    time.Time     // since when the next round waits; a peer's old checkpoint does not restart that
	best      Witnessed     // the newest one that has enough of them
	witnessed Witnessed     // best, once it is saved
	changed   chan struct{} // closed and replaced when witnessed changes
	progress  map[proof.Witness]*progress
	rests     map[string]rest // by key, as they are saved
	number    uint64          // of the report
	reported  chan struct{}   // closed and replaced when number changes
}

// Status is what a node knows about one witness.
type Status struct {
	proof.Witness
	Size    uint64        // of the newest checkpoint that it has cosigned, as far as this node knows
	At      time.Time     // when it did
	Failure error         // of this node's last attempt, or nil if any node has had success since
	Since   time.Time     // when the failures began
	Every   time.Duration // its interval
	Asks    bool          // this node got its newest cosignature, and goes on asking
}

// OpenCollector reads the checkpoint of an earlier run. Its cosignatures were verified then, and a damaged file only
// delays receipts until the witnesses answer.
func OpenCollector(config CollectorConfig) (*Collector, error) {
	c := &Collector{
		config: config, wake: make(chan struct{}, 1), changed: make(chan struct{}), progress: map[proof.Witness]*progress{},
		number: 1, reported: make(chan struct{}),
	}
	if config.Place == nil {
		c.config.Place = func() int { return 0 }
	}
	data, err := limited.ReadSmall(config.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the newest witnessed checkpoint: %w", err)
	}
	c.witnessed = parseSaved(string(data))
	c.restarted = c.witnessed.Size > 0
	c.round, c.best, c.rests = c.witnessed, c.witnessed, readRests(config.Path+restsSuffix)
	return c, nil
}

// Newest returns the newest checkpoint that enough witnesses have cosigned, and a channel that is closed when it
// changes. Its size is 0 if there is none.
func (c *Collector) Newest() (Witnessed, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.witnessed, c.changed
}

// Statuses returns the status of each witness that the committee has named.
func (c *Collector) Statuses() []Status {
	named := c.config.Named()
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []Status
	for _, w := range named.Witnesses {
		r := c.progressOf(w)
		r.Asks = r.asker == thisNode
		out = append(out, r.Status)
	}
	return out
}

// progressOf returns the state of a witness, at first as an earlier run left it.
func (c *Collector) progressOf(w proof.Witness) *progress {
	r := c.progress[w]
	if r != nil {
		return r
	}
	r = &progress{Status: Status{Witness: w, Every: c.config.Every.Of(w)}}
	c.progress[w] = r
	if r.resume(c.rests[w.VKey()]); c.restarted {
		r.asker = aPeer // one may have taken over
	}
	for _, line := range c.best.lines {
		if at, valid := w.Cosigned(line, c.best.Checkpoint); valid {
			r.Size, r.has, r.At = c.best.Size, c.best.Size, time.Unix(int64(min(at, uint64(time.Now().Unix()))), 0)
		}
	}
	return r
}

// Run collects cosignatures until ctx ends.
func (c *Collector) Run(ctx context.Context) {
	var asking sync.WaitGroup
	defer c.config.Client.CloseIdleConnections()
	defer asking.Wait()
	var warned []string
	for {
		published := c.config.Final.Changed()
		final, named := c.config.Final.Newest(), c.config.Named()
		wait := c.config.Recheck
		if len(named.Witnesses) > 0 && final.Note != nil {
			if unused := c.config.Every.unused(named.Witnesses); !slices.Equal(unused, warned) {
				if warned = unused; len(unused) > 0 {
					c.config.Log.Warn("an interval is set for a witness that the committee has not named", "names", strings.Join(unused, " "))
				}
			}
			var due []submission
			due, wait = c.plan(final, named, c.config.Place())
			for _, s := range due {
				asking.Go(func() { c.ask(ctx, s) })
			}
			c.publish()
			c.saveRests(named)
		}
		select {
		case <-ctx.Done():
			return
		case <-published:
		case <-c.wake:
		case <-time.After(wait):
		}
	}
}

// plan returns the submissions that this node should make now, and the time until there may be more.
func (c *Collector) plan(final cosign.FinalCheckpoint, named proof.Outside, place int) (due []submission, wait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	wait = c.config.Recheck
	reached := func(t time.Time) bool {
		if t.After(now) {
			wait = min(wait, t.Sub(now))
		}
		return !t.After(now)
	}
	var mine []*progress
	ready, overtaken := 0, false
	for _, w := range named.Witnesses {
		r := c.progressOf(w)
		if r.Size < final.Size && r.lacking.IsZero() {
			r.lacking = now
		}
		if r.Size < final.Size && r.Failure == nil && !r.heard.IsZero() && now.Before(r.next) { // people must see why receipts wait
			r.Failure, r.Since = errHearsay, c.config.Clock()
		}
		overtaken = overtaken || r.has > c.round.Size
		if r.Size < final.Size && !r.busy && reached(r.next) {
			if ready++; reached(r.turn(place)) {
				mine = append(mine, r)
			}
		}
	}
	// Enough witnesses must sign the same checkpoint. So a round begins only when they may be asked, and an open one has
	// time for slow witnesses, and for those that other nodes ask.
	ended := len(c.round.lines) == 0 || overtaken || c.round.Satisfies(named) || reached(c.began.Add(answerFor))
	newRound := len(mine) > 0 && ready >= named.Required && ended && reached(c.paused.Add(shortestInterval))
	if final.Size > c.round.Size && newRound || final.Size == c.round.Size && len(final.Note) > len(c.round.final) {
		if final.Size > c.round.Size {
			c.paused = now
		}
		c.adopt(Witnessed{Checkpoint: final.Checkpoint, final: final.Note}, named)
	}
	for _, r := range mine {
		if !c.round.signedBy(r.Witness) && r.has <= c.round.Size && 0 < c.round.Size && c.round.Size <= final.Size {
			r.busy = true
			due = append(due, submission{c.config.Client, r.Witness, c.round.Checkpoint, c.round.final, r.has, c.config.ProveTree})
		}
	}
	return due, wait
}

// ask makes a submission, and records its end.
func (c *Collector) ask(ctx context.Context, s submission) {
	ctx, cancel := context.WithTimeout(ctx, answerFor)
	defer cancel()
	line, has, err := s.run(ctx)
	now, final, named := c.config.Clock(), c.config.Final.Newest().Size, c.config.Named()
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.progressOf(s.witness)
	if r.busy = false; has <= final && r.Size < s.checkpoint.Size {
		r.has = has
	}
	got := Witnessed{Checkpoint: s.checkpoint, final: s.note, lines: []string{line}}
	switch {
	case got.Size <= r.Size: // a peer was quicker
		r.rest(r.Every, err)
	case err != nil:
		if r.Failure == nil {
			c.config.Log.Warn("a witness does not cosign", "witness", r.KeyName, "error", err)
		}
		r.failed(err, now)
	default:
		if r.asker != thisNode || r.Failure != nil {
			c.config.Log.Info("this node asks a witness for the committee", "witness", r.KeyName)
		}
		r.cosigned(thisNode, got.Size, now)
		r.obtained = got
	}
	if err != nil {
		c.notify()
		return
	}
	c.adopt(got, named)
}

// adopt adds verified cosignatures to those of the same checkpoint. A newer checkpoint begins a round.
func (c *Collector) adopt(got Witnessed, named proof.Outside) {
	got = got.with(c.round, named).with(c.best, named)
	if got.Size > c.round.Size {
		c.began = time.Now()
	}
	if got.Size >= c.round.Size {
		c.round = got
	}
	if got.Size >= c.best.Size && got.Satisfies(named) {
		c.best = got
	}
	if len(got.lines) > 0 {
		c.notify()
	}
}

// notify tells Run and the peers of a change.
func (c *Collector) notify() {
	c.number++
	close(c.reported)
	c.reported = make(chan struct{})
	c.wakeRun()
}

func (c *Collector) wakeRun() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// publish saves the best checkpoint if it has changed, and then shows it.
func (c *Collector) publish() {
	c.mu.Lock()
	best, before := c.best, c.witnessed
	c.mu.Unlock()
	if bytes.Equal(best.Note(), before.Note()) {
		return
	}
	_ = save(c.config.Storage, c.config.Path, []byte(best.saved())) // the cosignatures are valid without the file
	c.mu.Lock()
	defer c.mu.Unlock()
	c.witnessed = best
	close(c.changed)
	c.changed = make(chan struct{})
}

// save replaces a file, and reports the result. A fault lasts until the file's next version is written.
func save(storage *storagefault.Set, path string, data []byte) error {
	err := durable.Replace(path, data, durable.Private)
	storage.Report(storagefault.Operation{Part: storagefault.Witnessing, Name: path}, err)
	return err
}
