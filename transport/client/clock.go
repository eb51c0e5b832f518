package client

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// freshWithin is the maximum age of a command whose refusal may correct the clock. The
	// answer to a command that is sent again carries the time of its first refusal.
	freshWithin = time.Minute
	// agreeWithin is the largest difference between two nodes that state the same time, and
	// the largest correction on the word of one node.
	agreeWithin = time.Minute
	// maxDrift is the distance by which the wall clock and the monotonic clock may move apart before a correction ends.
	maxDrift = time.Second
)

// errClock means that one node alone finds this machine's clock wrong.
var errClock = errors.New("only one node finds this machine's clock wrong")

// Now is the cluster's time as far as the client knows it: the local clock, corrected by
// refusals for a wrong time. The client signs tokens with it; sign commands with it, too.
//
// A lying node could collect tokens and commands that are valid later. So a correction of
// more than a minute takes two nodes that agree, unless the client has only one URL.
//
// A correction ends when the local clock is set, as by NTP, or the machine wakes from a suspend.
// If the clock is still wrong then, the next refusal corrects it again.
func (c *Client) Now() time.Time { return c.clock.now() }

// adjustClock corrects the clock if a node has refused a request for a wrong time. It reports
// whether the correction was longer than an answer takes. The error is errClock if the
// correction needs a second node.
func (c *Client) adjustClock(node string, p *api.Problem) (adjusted bool, err error) {
	if p.Code != string(fsm.TimestampSkew) && p.Code != string(fsm.Expired) {
		return false, nil
	}
	now, err := strconv.ParseInt(p.Fields["now"], 10, 64)
	if err != nil || now <= 0 {
		return false, nil //nolint:nilerr // the refusal states no time
	}
	before := c.Now()
	if p.Logged {
		issued, err := strconv.ParseInt(p.Fields["issued_at"], 10, 64)
		if err != nil || before.Sub(time.UnixMilli(issued)).Abs() > freshWithin {
			return false, nil //nolint:nilerr // the refusal may be old
		}
	}
	if err := c.clock.correct(node, time.UnixMilli(now), len(c.endpoints()) == 1); err != nil {
		return false, err
	}
	if time.UnixMilli(now).Sub(before).Abs() < time.Second {
		return false, nil
	}
	c.config.Tokens.forget() // sign the next token with the new time
	return true, nil
}

// correctedSince reports whether the clock's correction differs from an earlier one by a second or more.
// Requests that leave together are all refused for their tokens, and only the first refusal changes the clock.
func (c *Client) correctedSince(ahead time.Duration) bool {
	return (c.clock.correction() - ahead).Abs() >= time.Second
}

// correctedClock is a local clock with its difference to the cluster's time. It is safe for concurrent use.
type correctedClock struct {
	local func() time.Time

	mu    sync.Mutex
	ahead time.Duration // cluster time minus local time
	// stated holds the differences that single nodes have stated, and that no second node has confirmed.
	stated map[string]time.Duration
	// since is the local time from which ahead and stated apply. They hold only until the local clock is set.
	since time.Time
}

// read returns the local time, and drops all differences if the local clock was set. The caller holds mu,
// so that a time from before the step is never compared with a correction from after it.
func (k *correctedClock) read() time.Time {
	local := k.local()
	if movedApart(k.since, local) {
		k.ahead, k.stated = 0, nil
	}
	if k.ahead == 0 && k.stated == nil {
		k.since = local
	}
	return local
}

// movedApart reports whether the wall clock and the monotonic clock disagree on the time between two readings.
// They do after a step of the wall clock, and after a suspend. Times without a monotonic part never disagree.
func movedApart(from, to time.Time) bool {
	wall, monotonic := to.Round(0).Sub(from.Round(0)), to.Sub(from)
	return (wall - monotonic).Abs() > maxDrift
}

func (k *correctedClock) now() time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	local := k.read()
	if k.ahead == 0 {
		return local
	}
	// Add also shifts the monotonic part, which would jump when the correction ends. A caller's deadline would move with it.
	return local.Add(k.ahead).Round(0)
}

func (k *correctedClock) correction() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.read()
	return k.ahead
}

// correct adopts the time that a node has stated. The error is errClock if the correction needs a second node.
func (k *correctedClock) correct(node string, clusterTime time.Time, onlyNode bool) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	local := k.read()
	ahead := clusterTime.Sub(local)
	if !onlyNode && !k.confirm(node, ahead) {
		return fmt.Errorf("%w: by %s; if the node is right, set the clock", errClock, ahead.Round(time.Second))
	}
	k.ahead, k.since = ahead, local
	return nil
}

// confirm reports whether the client may believe a node that the cluster's time is so far
// ahead of the local clock. Otherwise it keeps the statement for comparison with other nodes. The caller holds mu.
func (k *correctedClock) confirm(node string, ahead time.Duration) bool {
	if ahead.Abs() <= agreeWithin {
		return true
	}
	for other, stated := range k.stated {
		if other != node && (stated-ahead).Abs() <= agreeWithin {
			k.stated = nil // the local clock may be set right later
			return true
		}
	}
	if k.stated == nil {
		k.stated = map[string]time.Duration{}
	}
	k.stated[node] = ahead
	return false
}
