package client

import (
	"errors"
	"fmt"
	"strconv"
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
)

// errClock means that one node alone finds this machine's clock wrong.
var errClock = errors.New("only one node finds this machine's clock wrong")

// Now is the cluster's time as far as the client knows it: the local clock, corrected by
// refusals for a wrong time. The client signs tokens with it; sign commands with it, too.
//
// A lying node could collect tokens and commands that are valid later. So a correction of
// more than a minute takes two nodes that agree, unless the client has only one URL.
func (c *Client) Now() time.Time {
	return c.config.Clock().Add(time.Duration(c.ahead.Load()))
}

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
	ahead := time.UnixMilli(now).Sub(c.config.Clock())
	if !c.confirmTime(node, ahead) {
		return false, fmt.Errorf("%w: by %s; if the node is right, set the clock", errClock, ahead.Round(time.Second))
	}
	c.ahead.Store(int64(ahead))
	if time.UnixMilli(now).Sub(before).Abs() < time.Second {
		return false, nil
	}
	c.config.Tokens.forget() // sign the next token with the new time
	return true, nil
}

// correctedSince reports whether the clock's correction differs from an earlier one by a second or more.
// Requests that leave together are all refused for their tokens, and only the first refusal changes the clock.
func (c *Client) correctedSince(ahead int64) bool {
	return time.Duration(c.ahead.Load()-ahead).Abs() >= time.Second
}

// confirmTime reports whether the client may believe a node that the cluster's time is so far
// ahead of the local clock. Otherwise it keeps the statement for comparison with other nodes.
func (c *Client) confirmTime(node string, ahead time.Duration) bool {
	if len(c.endpoints()) == 1 || ahead.Abs() <= agreeWithin {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for other, stated := range c.stated {
		if other != node && (stated-ahead).Abs() <= agreeWithin {
			c.stated = nil // the local clock may be set right later
			return true
		}
	}
	if c.stated == nil {
		c.stated = map[string]time.Duration{}
	}
	c.stated[node] = ahead
	return false
}
