//go:build system

package rig

import (
	"fmt"
	"testing"
	"time"
)

// Patience ends a wait for a state that never comes. Only a failing test waits that long. It must not measure the
// machine: a node needs seconds of processor time to decrypt its keys, and 18 s to notice that a peer is silent.
const Patience = 3 * time.Minute

// The pause between two checks lies between these.
const (
	shortestPause = 20 * time.Millisecond
	longestPause  = 250 * time.Millisecond
)

// Await repeats a check until it returns nil. After [Patience], the test fails with the last error.
func Await(t testing.TB, what string, check func() error) {
	t.Helper()
	AwaitWithin(t, Patience, what, check)
}

// AwaitWithin is [Await] for a time that the product promises. It returns how long it waited.
func AwaitWithin(t testing.TB, bound time.Duration, what string, check func() error) time.Duration {
	t.Helper()
	began := time.Now()
	if err := poll(bound, check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	return time.Since(began)
}

// poll pauses longer in a long wait and after a slow check, so that the processors stay free for the nodes.
func poll(bound time.Duration, check func() error) error {
	began := time.Now()
	for {
		checked := time.Now()
		err := check()
		if err == nil {
			return nil
		}
		waited := time.Since(began)
		if waited >= bound {
			return fmt.Errorf("not within %v: %w", bound, err)
		}
		pause := max(shortestPause, waited/8, 8*time.Since(checked))
		<-time.After(min(pause, longestPause, bound-waited))
	}
}
