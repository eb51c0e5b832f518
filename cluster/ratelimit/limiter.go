package ratelimit

import (
	"fmt"
	"math"
	"sync"
	"time"
)

// Limits of a Limiter's memory.
const (
	maxBuckets = 65_536
	sweepEvery = time.Second // minimum time between two searches for full buckets
)

// A Request is a command or a read of somebody whose key is proven.
type Request struct {
	Method    string
	Role      string
	Key       string // id in hex
	Principal string
	Meters    []Meter // of a command with readings
}

// A Meter is a meter with the number of its readings in a command.
type Meter struct {
	ID       string
	Readings int
	// Missed, if set, returns how many readings were expected since the last one, and the
	// interval between two.
	Missed func() (readings float64, interval time.Duration)
}

// Exceeded means that a request is over its limit. It was not logged and has used no nonce;
// the same bytes can be sent again after Wait.
type Exceeded struct {
	Method    string        `json:"method"`
	Subject   string        `json:"subject"` // the meter or principal that the limit is for; the principal for several meters
	PerMinute int           `json:"per_minute"`
	Burst     int           `json:"burst"`
	Wait      time.Duration `json:"wait"`
}

func (e *Exceeded) Error() string {
	return fmt.Sprintf("%s: more than %d %s a minute (try again in %s)", e.Subject, e.PerMinute, e.Method, e.Wait)
}

// Next returns the answer for the next request in line behind this one. Its time to wait is
// longer, so that a client that waits for the last one can send many at once.
func (e Exceeded) Next() *Exceeded {
	each := time.Minute / time.Duration(e.PerMinute)
	e.Wait = max(e.Wait, min(e.Wait+each, time.Duration(e.Burst)*each))
	return &e
}

// A Limiter counts requests by the rules of its table.
type Limiter struct {
	table Table

	mu      sync.Mutex
	buckets map[string]*bucket
	swept   time.Time
}

// A bucket holds the requests that somebody may send at once.
type bucket struct {
	rule   Rule
	tokens float64
	at     time.Time // when tokens and missed were last updated
	// missed is the number of readings that the meter still owes.
	missed   float64
	interval time.Duration
}

// New returns a limiter.
func New(table Table) *Limiter {
	return &Limiter{table: table, buckets: map[string]*bucket{}}
}

// Take counts a request. If it is over its limit, Take returns the reason and counts
// nothing.
//
// The readings of one command draw on the sum of their meters' limits. The command passes
// while that is not used up, and may overdraw it. The meters then have to wait longer.
func (l *Limiter) Take(r Request, now time.Time) *Exceeded {
	rule, limited := l.table.rule(r)
	if !limited {
		return nil
	}
	subject, meters := r.Principal, r.Meters
	switch {
	case rule.Method == perMeter && len(meters) == 1:
		subject = meters[0].ID
	case rule.Method == perMeter:
	case rule.Who != "" && rule.Who == r.Key:
		subject = r.Key
		fallthrough
	default:
		meters = []Meter{{ID: subject, Readings: 1}}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	buckets := make([]*bucket, len(meters))
	for i, m := range meters {
		buckets[i] = l.bucket(rule, m, now)
		buckets[i].refill(now)
	}
	if wait := waitFor(buckets); wait > 0 {
		return &Exceeded{Method: r.Method, Subject: subject, PerMinute: rule.PerMinute * len(meters), Burst: rule.Burst * len(meters), Wait: wait}
	}
	for i, m := range meters {
		buckets[i].draw(float64(m.Readings))
	}
	return nil
}

// waitFor returns the time until buckets under one rule together have a request.
func waitFor(buckets []*bucket) (wait time.Duration) {
	for {
		free, perMinute := 0.0, 0
		for _, b := range buckets {
			tokens := b.tokens + wait.Minutes()*float64(b.rule.PerMinute)
			if tokens < float64(b.rule.Burst) {
				perMinute += b.rule.PerMinute // others are full and gain nothing
			}
			free += min(tokens, float64(b.rule.Burst)) + b.missed
		}
		if free >= 1 {
			return wait
		}
		wait += time.Duration(math.Ceil((1 - free) * float64(time.Minute) / float64(perMinute)))
	}
}

// draw takes requests, first those that have become free, and then missed readings. It may
// overdraw the bucket.
func (b *bucket) draw(n float64) {
	missed := min(max(n-max(b.tokens, 0), 0), b.missed)
	b.missed -= missed
	b.tokens -= n - missed
}

// bucket returns the bucket of a subject under a rule. The caller holds the lock.
func (l *Limiter) bucket(rule Rule, m Meter, now time.Time) *bucket {
	key := rule.Method + "\x00" + m.ID
	if b, ok := l.buckets[key]; ok {
		return b
	}
	if len(l.buckets) >= maxBuckets {
		l.forget(now)
	}
	b := &bucket{rule: rule, tokens: float64(rule.Burst), at: now}
	if m.Missed != nil {
		b.missed, b.interval = m.Missed()
	}
	l.buckets[key] = b
	return b
}

// forget makes room. It removes full buckets, since a new one would be equal, and any one
// bucket if that is not enough. The caller holds the lock.
func (l *Limiter) forget(now time.Time) {
	if now.Sub(l.swept) >= sweepEvery {
		l.swept = now
		for key, b := range l.buckets {
			if b.refill(now); b.tokens >= float64(b.rule.Burst) {
				delete(l.buckets, key)
			}
		}
	}
	for key := range l.buckets {
		if len(l.buckets) < maxBuckets {
			return
		}
		delete(l.buckets, key)
	}
}

// refill adds what has become free since the last request.
func (b *bucket) refill(now time.Time) {
	passed := now.Sub(b.at)
	if passed <= 0 {
		return
	}
	b.at = now
	b.tokens = min(b.tokens+passed.Minutes()*float64(b.rule.PerMinute), float64(b.rule.Burst))
	if b.interval > 0 {
		b.missed += float64(passed) / float64(b.interval)
	}
}
