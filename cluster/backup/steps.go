package backup

import (
	"errors"
	"iter"
	"time"
)

const (
	// stepLeaves is the most leaves that are verified and synced together. A step ends at each multiple.
	stepLeaves = 1 << 16
	// tileLeaves is the number of leaves under one hash of a tile. The roots at its multiples need no further request.
	tileLeaves = 1 << 8
	// The time that a step may wait for its source is a part of that of the steps before, within these bounds. So an
	// interruption loses little, and a long run has few steps.
	shortestStep = time.Second
	longestStep  = time.Minute
	stepShare    = 8
)

// Steps divides the leaves of a source into the steps in which a backup keeps them. The source goes on between two steps.
type Steps struct {
	next, end uint64
	pull      func() ([]byte, bool)
	stop      func()
	failure   error         // of the source
	waited    time.Duration // for the source
}

// errStopped ends the source after the last leaf that is wanted.
var errStopped = errors.New("no further leaf is wanted")

// NewSteps returns the steps of the leaves [from, to). The caller must call Close.
func NewSteps(s Source, from, to uint64) *Steps {
	steps := &Steps{next: from, end: to}
	steps.pull, steps.stop = iter.Pull(func(yield func([]byte) bool) {
		steps.failure = s.Leaves(from, to, func(_ uint64, leaf []byte) error {
			if !yield(leaf) {
				return errStopped
			}
			return nil
		})
	})
	return steps
}

// Close ends the source.
func (s *Steps) Close() { s.stop() }

// More reports whether a step is left.
func (s *Steps) More() bool { return s.next < s.end }

// Next calls fn for the leaves of the next step in order.
func (s *Steps) Next(fn func(i uint64, leaf []byte) error) error {
	due := s.waited + min(max(s.waited/stepShare, shortestStep), longestStep)
	for {
		began := time.Now()
		leaf, ok := s.pull()
		s.waited += time.Since(began)
		if !ok {
			return s.earlyEnd()
		}
		if err := fn(s.next, leaf); err != nil {
			return err
		}
		s.next++
		if !s.More() {
			return s.finish()
		}
		if isLate := s.waited >= due && s.next%tileLeaves == 0; isLate || s.next%stepLeaves == 0 {
			return nil
		}
	}
}

// finish lets the source return, since it may check its leaves at their end.
func (s *Steps) finish() error {
	if _, more := s.pull(); more {
		return errors.New("the source has returned more leaves than were requested")
	}
	return s.failure
}

func (s *Steps) earlyEnd() error {
	if s.failure != nil {
		return s.failure
	}
	return errors.New("the source has returned fewer leaves than were requested")
}
