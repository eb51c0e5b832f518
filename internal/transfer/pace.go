package transfer

import (
	"context"
	"fmt"
	"time"
)

// The least rates of one transfer, in bytes a second. Several transfers share a link, so they are well below the least links.
const (
	// ClientRate holds between a client and a node.
	ClientRate = 2_000
	// PeerRate holds between nodes.
	PeerRate = 8_000
)

// A Pace is the slowest progress that a transfer may have.
type Pace struct {
	Patience time.Duration // the longest time in which nothing moves
	Rate     int           // the least rate, in bytes a second
}

// timeFor returns the time that n bytes take at the least rate.
func (p Pace) timeFor(n int) time.Duration {
	return time.Duration(n) * time.Second / time.Duration(p.Rate)
}

// An Allowance is the time that one transfer has left. It is not safe for concurrent use.
type Allowance struct {
	pace     Pace
	deadline time.Time
	moved    time.Time // when the last bytes moved, or the transfer began
}

// Begin returns the allowance of a transfer that begins now.
func (p Pace) Begin(now time.Time) Allowance {
	return Allowance{pace: p, deadline: now.Add(p.Patience), moved: now}
}

// Deadline returns the time at which the transfer fails unless more bytes move.
func (a *Allowance) Deadline() time.Time { return a.deadline }

// Moved records bytes that were sent or received, and returns the new deadline.
func (a *Allowance) Moved(n int, now time.Time) time.Time {
	if n <= 0 {
		return a.deadline
	}
	a.moved = now
	a.deadline = a.deadline.Add(a.pace.timeFor(n))
	if latest := now.Add(a.pace.Patience); a.deadline.After(latest) {
		a.deadline = latest
	}
	return a.deadline
}

// Stall returns the reason why the transfer fails at its deadline.
func (a *Allowance) Stall() *StallError {
	return &StallError{Pace: a.pace, Silent: a.deadline.Sub(a.moved) > a.pace.Patience/2}
}

// A StallError reports a transfer that has used up its allowance. It is a [context.DeadlineExceeded].
type StallError struct {
	Pace   Pace
	Silent bool // the transfer has stopped; otherwise it is too slow
}

func (e *StallError) Error() string {
	if e.Silent {
		return fmt.Sprintf("the transfer stood still, with a time limit of %v", e.Pace.Patience)
	}
	return fmt.Sprintf("the transfer stayed below the minimum throughput of %d kbit/s", e.Pace.Rate*8/1000)
}

// Unwrap returns [context.DeadlineExceeded].
func (e *StallError) Unwrap() error { return context.DeadlineExceeded }

// Timeout reports true, as the errors of package net do.
func (e *StallError) Timeout() bool { return true }
