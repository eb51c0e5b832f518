package witness

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

const (
	// shortestInterval is the least time between two checkpoints for one witness, and the default.
	// When another node takes over, the witness can get one request earlier.
	shortestInterval = time.Second
	// longestInterval bounds an interval, and the wait that a witness demands.
	longestInterval = 24 * time.Hour
	// longestPause is the longest time until a witness that failed is tried again, unless its interval is longer.
	longestPause = 10 * time.Second
	// takeOverAfter is how long a node waits for each node before it in the order, and for the one that asks.
	takeOverAfter = 3 * time.Second
)

// Intervals has the least time between two checkpoints for a witness, by the name in its key, or its end after a
// slash. The empty name stands for all others.
type Intervals map[string]time.Duration

// ParseIntervals reads settings of the form "1m" and "NAME=1h".
func ParseIntervals(settings []string) (Intervals, error) {
	out := Intervals{}
	for _, text := range settings {
		at := strings.LastIndex(text, "=")
		name := text[:max(at, 0)]
		interval, err := time.ParseDuration(text[at+1:])
		if err != nil || interval < shortestInterval || interval > longestInterval || strings.Contains(name, "+") {
			return nil, fmt.Errorf("%.80q: want a time from 1s to 24h, or NAME=TIME with the name before the first + of a witness's key", text)
		}
		if _, twice := out[name]; twice {
			return nil, fmt.Errorf("%.80q: an earlier value sets the same interval", text)
		}
		out[name] = interval
	}
	return out, nil
}

// Of returns the interval of a witness.
func (i Intervals) Of(w proof.Witness) time.Duration {
	return max(i[i.nameOf(w)], shortestInterval)
}

// nameOf returns the longest name that stands for a witness.
func (i Intervals) nameOf(w proof.Witness) string {
	for name := w.KeyName; name != ""; _, name, _ = strings.Cut(name, "/") {
		if _, set := i[name]; set {
			return name
		}
	}
	return ""
}

// unused returns the names that stand for none of the witnesses.
func (i Intervals) unused(witnesses []proof.Witness) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(i)), func(name string) bool {
		return name == "" || slices.ContainsFunc(witnesses, func(w proof.Witness) bool { return i.nameOf(w) == name })
	})
}

// An asker is the node that got the newest cosignature of a witness. It goes on asking.
type asker int

const (
	nobody asker = iota
	thisNode
	aPeer
)

// progress is the collector's state for one witness. Its own times are those of the machine.
type progress struct {
	Status
	has      uint64 // the size that it probably has
	busy     bool
	asker    asker
	obtained Witnessed // the newest checkpoint that it has cosigned for this node
	next     time.Time // no node should ask it before
	rested   rest
	heard    time.Time // since when peers report a pause, or zero
	lacking  time.Time // since when it lacks a final checkpoint, or zero
	goal     uint64    // the size that was final at the newest cosignature that a peer got
}

// turn returns when this node asks, given its place in the order of the nodes.
func (r *progress) turn(place int) time.Time {
	if r.asker == thisNode || r.asker == nobody && place == 0 {
		return r.next
	}
	from := r.next
	if r.lacking.After(from) {
		from = r.lacking
	}
	return from.Add(time.Duration(place+1) * takeOverAfter)
}

// isOld reports whether a peer could have sent the witness a newer checkpoint. Where one witness is required,
// such a peer cannot keep the others waiting.
func (r *progress) isOld(size uint64) bool { return size < r.goal }

// cosigned records a new cosignature, and begins the interval.
func (r *progress) cosigned(by asker, size uint64, at time.Time) {
	r.Size, r.At, r.Failure, r.has = size, at, nil, max(r.has, size)
	if by == aPeer && r.isOld(size) {
		return
	}
	r.asker, r.lacking = by, time.Time{}
	r.rest(r.Every, nil)
}

// failed records a failure. A witness that seems to be down has not used up its interval: the pause grows with the
// length of the failure, and is at least a sixtieth of the interval.
func (r *progress) failed(err error, at time.Time) {
	if r.Failure == nil {
		r.Since = at
	}
	r.Failure = err
	least := r.Every
	if refusal, refused := errors.AsType[*Refusal](err); errors.Is(err, errNoAnswer) || refused && refusal.Status >= http.StatusInternalServerError {
		least = max(least/60, shortestInterval)
	}
	r.rest(max(least, min(at.Sub(r.Since)/2, longestPause)), err)
}

// rest begins a pause after an attempt with an error or without. It is longer if the witness demands that.
func (r *progress) rest(d time.Duration, err error) {
	now := time.Now()
	if r.heard = (time.Time{}); d >= r.Every && r.Every > longestPause {
		r.rested.Since = now.UnixMilli()
	}
	if refusal, refused := errors.AsType[*Refusal](err); refused && refusal.RetryAfter > d {
		d, r.rested.Until = refusal.RetryAfter, now.Add(refusal.RetryAfter).UnixMilli()
	}
	if end := now.Add(d); end.After(r.next) {
		r.next = end
	}
}
