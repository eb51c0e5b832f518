package witness

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A Report passes a node's cosignatures on to its peers, so that they need not ask. Only its pauses are
// not signed, and they are believed for a short time only.
type Report struct {
	Number    uint64           `json:"number"`           // changes with the content
	Obtained  []string         `json:"obtained"`         // for each witness, the newest checkpoint that it has cosigned for this node
	Witnessed string           `json:"witnessed"`        // the newest checkpoint that enough witnesses have cosigned
	Pauses    map[string]int64 `json:"pauses,omitempty"` // by the name in its key: the ms that are left of a witness's Retry-After
}

// longestHearsay is how long a node waits because a peer says that a witness wants a pause. Then it asks itself.
const longestHearsay = 2 * time.Minute

var errHearsay = errors.New("another node reports that it asks for a pause")

// Report returns this node's report. If it has the number after, it waits for a change until ctx ends.
func (c *Collector) Report(ctx context.Context, after uint64) Report {
	named := c.config.Named()
	c.mu.Lock()
	defer c.mu.Unlock()
	if reported := c.reported; c.number == after {
		c.mu.Unlock()
		select {
		case <-reported:
		case <-ctx.Done():
		}
		c.mu.Lock()
	}
	out := Report{Number: c.number, Witnessed: string(c.best.Note()), Pauses: map[string]int64{}}
	for _, w := range named.Witnesses {
		r := c.progressOf(w)
		if r.asker == thisNode {
			out.Obtained = append(out.Obtained, string(r.obtained.Note()))
		}
		if left := r.rested.Until - time.Now().UnixMilli(); left > 0 {
			out.Pauses[w.KeyName] = left
		}
	}
	return out
}

// A Judge returns the committee's part of a note, if its checkpoint is final in this node's journal.
type Judge func(note []byte) (cosign.FinalCheckpoint, error)

// Learn takes the valid cosignatures of a peer's report. If both nodes have asked a witness, the one that precedes in
// the order goes on.
func (c *Collector) Learn(report Report, precedes bool, judge Judge) {
	named := c.config.Named()
	for _, note := range report.Obtained[:min(len(report.Obtained), len(named.Witnesses))] {
		c.learn(note, named, judge, func(r *progress) bool { return r.asker == nobody || r.asker == thisNode && precedes })
	}
	c.learn(report.Witnessed, named, judge, func(*progress) bool { return false })
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range named.Witnesses {
		if r, ms := c.progressOf(w), report.Pauses[w.KeyName]; ms > 0 && r.asker != thisNode {
			r.hear(time.Duration(min(ms, longestHearsay.Milliseconds())) * time.Millisecond)
			c.wakeRun()
		}
	}
}

// hear postpones the next request because a peer reports a Retry-After.
func (r *progress) hear(pause time.Duration) {
	if r.heard.IsZero() {
		r.heard = time.Now()
	}
	if end := time.Now().Add(min(pause, longestHearsay-time.Since(r.heard))); time.Since(r.heard) < longestHearsay && end.After(r.next) {
		r.next = end
	}
}

// learn takes the cosignatures of one note. yields decides who asks if this node knew the cosignature.
func (c *Collector) learn(note string, named proof.Outside, judge Judge, yields func(*progress) bool) {
	cp, err := proof.ReadCheckpoint([]byte(note))
	if err != nil || !c.hasNews(note, cp.Size, named, yields) {
		return
	}
	final, err := judge([]byte(note))
	if err != nil {
		return
	}
	got := Witnessed{Checkpoint: final.Checkpoint, final: final.Note}
	for _, w := range named.Witnesses {
		if line, valid := cosignatureIn(note, w, final.Checkpoint); valid {
			got.lines = append(got.lines, line)
		}
	}
	now, goal := c.config.Clock(), c.config.Final.Newest().Size
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range named.Witnesses {
		switch r := c.progressOf(w); {
		case !got.signedBy(w):
		case got.Size > r.Size:
			if got.Size > c.round.Size && !r.isOld(got.Size) {
				c.paused = time.Now()
			}
			r.cosigned(aPeer, got.Size, now)
			r.goal = goal
		case got.Size == r.Size && yields(r):
			r.asker = aPeer
		}
	}
	if len(got.lines) > 0 {
		c.adopt(got, named)
	}
}

// hasNews reports whether a note is worth verifying.
func (c *Collector) hasNews(note string, size uint64, named proof.Outside, yields func(*progress) bool) bool {
	claimed := Witnessed{lines: slices.Collect(strings.Lines(note))}
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(named.Witnesses, func(w proof.Witness) bool {
		r := c.progressOf(w)
		missing := size > c.best.Size && claimed.Satisfies(named) || size == c.best.Size && !c.best.signedBy(w)
		return claimed.signedBy(w) && (missing || size > r.Size || size == r.Size && yields(r))
	})
}
