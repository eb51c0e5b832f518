package witness

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

const (
	// roundEvery is the usual time between two checkpoints that a node sends to a witness.
	roundEvery = time.Second
	// answerFor limits the requests for one cosignature.
	answerFor = 5 * time.Second
	// longestPause is the longest time until a witness that failed is tried again.
	longestPause = 10 * time.Second
	// idleFor is how long an unused connection stays open.
	idleFor = time.Minute
)

// CollectorConfig connects a [Collector] with its node.
type CollectorConfig struct {
	Path      string // file for the newest witnessed checkpoint
	Client    *http.Client
	Clock     func() time.Time // the node's clock
	Log       *slog.Logger
	Final     *cosign.Publication
	Named     func() proof.Outside // the witnesses that the committee has named
	ProveTree func(size, old uint64) (tlog.TreeProof, error)
	// Recheck is the interval at which the witnesses are read although no checkpoint is new. A node that starts
	// has a checkpoint before it has its state.
	Recheck time.Duration
}

// A Collector sends final checkpoints to the outside witnesses and keeps their cosignatures.
type Collector struct {
	config CollectorConfig

	mu        sync.Mutex
	witnessed Witnessed
	changed   chan struct{} // closed and replaced when witnessed changes
	progress  map[proof.Witness]*progress
}

// Status is what a node knows about one witness.
type Status struct {
	proof.Witness
	Size    uint64    // of the newest checkpoint that it has cosigned for this run of the node
	At      time.Time // when it did
	Failure error     // of the last attempt, or nil
	Since   time.Time // when the failures began
}

// progress is the collector's state for one witness.
type progress struct {
	Status
	has   uint64 // the size that it probably has
	busy  bool
	retry time.Time
}

// OpenCollector reads the checkpoint of an earlier run. Its cosignatures were verified then, and a damaged file only
// delays receipts until the witnesses answer.
func OpenCollector(config CollectorConfig) (*Collector, error) {
	c := &Collector{config: config, changed: make(chan struct{}), progress: map[proof.Witness]*progress{}}
	data, err := os.ReadFile(config.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the newest witnessed checkpoint: %w", err)
	}
	c.witnessed = parseSaved(string(data))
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
		status := Status{Witness: w}
		if r, known := c.progress[w]; known {
			status = r.Status
		}
		out = append(out, status)
	}
	return out
}

// An answer is the end of a submission.
type answer struct {
	round       *Witnessed
	witness     proof.Witness
	cosignature proof.Cosignature
	err         error
}

// Run collects cosignatures until ctx ends. A round sends the newest checkpoint to all witnesses. The next round
// begins when enough of them have cosigned, or all have answered: they must all sign the same checkpoint.
func (c *Collector) Run(ctx context.Context) {
	var asking sync.WaitGroup
	defer c.config.Client.CloseIdleConnections()
	defer asking.Wait()
	answers := make(chan answer)
	round, open := new(Witnessed), 0
	var began time.Time
	for {
		published := c.config.Final.Changed()
		final, named := c.config.Final.Newest(), c.config.Named()
		wait := c.config.Recheck
		if len(named.Witnesses) > 0 && final.Note != nil {
			wait = roundEvery
			if final.Size > round.Size && (open == 0 || round.Satisfies(named)) {
				if wait = c.untilRound(began); wait <= 0 {
					round, open, began, wait = &Witnessed{Checkpoint: final.Checkpoint}, 0, c.config.Clock(), roundEvery
				}
			}
			if final.Size == round.Size {
				round.final = final.Note // more nodes may have cosigned by now
				open += c.ask(ctx, &asking, round, named, answers)
			}
			c.promote(*round, named)
		}
		select {
		case <-ctx.Done():
			return
		case <-published:
		case <-time.After(wait):
		case a := <-answers:
			if overtaken := c.record(a); a.round == round && overtaken {
				open = 0
			} else if a.round == round {
				open = max(0, open-1)
			}
		}
	}
}

// untilRound returns the time until the round after one that began then. Under load, rounds begin at whole seconds. So all
// nodes send the same checkpoint, and a distant one has a second before the others move the witness on.
func (c *Collector) untilRound(began time.Time) time.Duration {
	wait := began.Truncate(roundEvery).Add(roundEvery).Sub(c.config.Clock())
	if wait > roundEvery { // the clock was set back
		return 0
	}
	return wait
}

// ask starts a submission to each witness whose cosignature is missing, unless it is busy or has just failed. It
// returns their number.
func (c *Collector) ask(ctx context.Context, asking *sync.WaitGroup, round *Witnessed, named proof.Outside, answers chan<- answer) (started int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range named.Witnesses {
		if c.progress[w] == nil {
			c.progress[w] = &progress{Status: Status{Witness: w}}
		}
		r := c.progress[w]
		if r.busy || round.signedBy(w) || r.has > round.Size || time.Now().Before(r.retry) {
			continue
		}
		r.busy = true
		started++
		s, old := submission{c.config.Client, w, round.Checkpoint, round.final, c.config.ProveTree}, r.has
		asking.Go(func() {
			limited, cancel := context.WithTimeout(ctx, answerFor)
			defer cancel()
			cosignature, err := s.run(limited, old)
			select {
			case answers <- answer{round, w, cosignature, err}:
			case <-ctx.Done():
			}
		})
	}
	return started
}

// record records an answer. The pause before the next attempt grows with the length of a failure.
//
// It reports whether another node has brought the witness to a newer checkpoint that this node has too. That is no
// reason for a pause, and the round need not wait for its other witnesses.
func (c *Collector) record(a answer) (overtaken bool) {
	now, final := c.config.Clock(), c.config.Final.Newest().Size
	c.mu.Lock()
	r := c.progress[a.witness]
	r.busy = false
	if r.Failure == nil {
		r.Since = now
	}
	r.Failure = a.err
	refusal, refused := errors.AsType[*Refusal](a.err)
	switch overtaken = refused && refusal.Size > a.round.Size && refusal.Size <= final; {
	case a.err == nil:
		r.Size, r.At, r.has = a.round.Size, now, a.round.Size
		a.round.cosignatures = append(a.round.cosignatures, a.cosignature)
	case overtaken:
		r.has = refusal.Size
	default:
		r.retry = time.Now().Add(min(max(now.Sub(r.Since)/2, roundEvery/2), longestPause))
	}
	c.mu.Unlock()
	c.promote(*a.round, c.config.Named())
	return overtaken
}

// promote publishes a round if enough witnesses have cosigned it, and it has something new.
func (c *Collector) promote(round Witnessed, named proof.Outside) {
	before, _ := c.Newest()
	news := round.Size > before.Size || round.Size == before.Size && (len(round.Note()) > len(before.Note()) || !before.Satisfies(named))
	if !news || !round.Satisfies(named) {
		return
	}
	if err := cosign.WriteFile(c.config.Path, []byte(round.saved())); err != nil {
		c.config.Log.Warn("could not save a witnessed checkpoint", "error", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.witnessed = round
	close(c.changed)
	c.changed = make(chan struct{})
}
