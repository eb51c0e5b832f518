package client

import (
	"errors"
	"reflect"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// machineClock is a clock whose wall and monotonic parts a test moves separately.
type machineClock struct {
	mu  sync.Mutex
	now time.Time
}

func (m *machineClock) read() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.now
}

// move advances both parts. Package time has no function for that, so it writes the field with the monotonic part.
func (m *machineClock) move(wall, monotonic time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = m.now.Add(wall)
	*(*int64)(reflect.ValueOf(&m.now).Elem().FieldByName("ext").Addr().UnsafePointer()) += int64(monotonic - wall)
}

// clientWithClock returns a client of two nodes, to which it never connects.
func clientWithClock(t *testing.T, clock func() time.Time) *Client {
	t.Helper()
	c, err := Dial(Config{
		URLs: []string{"https://127.0.0.1:1", "https://127.0.0.1:2"}, Clock: clock,
		Key: ed25519.NewKeyFromSeed(make([]byte, 32)), Cluster: "07070707070707070707070707070707",
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func stateTime(c *Client, node string, now time.Time) error {
	_, err := c.adjustClock(node, &api.Problem{Code: string(fsm.Expired), Fields: map[string]string{"now": strconv.FormatInt(now.UnixMilli(), 10)}})
	return err
}

// correctBy lets both nodes state a time that is so far ahead of the machine's.
func correctBy(t *testing.T, c *Client, ahead time.Duration) {
	t.Helper()
	now := c.config.Clock().Add(ahead)
	if errA, errB := stateTime(c, "a", now), stateTime(c, "b", now); errA != nil && errB != nil {
		t.Fatal(errB)
	}
}

func correctionOf(c *Client) time.Duration { return c.Now().Sub(c.config.Clock()).Round(time.Second) }

func TestCorrectionEndsWhenClocksMoveApart(t *testing.T) {
	for _, tt := range []struct {
		name                         string
		ahead, wall, monotonic, want time.Duration
	}{
		{"time passes", time.Hour, 48 * time.Hour, 48 * time.Hour, time.Hour},
		{"a drift at the limit", time.Hour, time.Hour + maxDrift, time.Hour, time.Hour},
		{"a drift beyond the limit", time.Hour, time.Hour + maxDrift + 1, time.Hour, 0},
		{"a slow clock is set", 3 * time.Hour, 3*time.Hour + time.Minute, time.Minute, 0},
		{"a fast clock is set", -3 * time.Hour, -3*time.Hour + time.Minute, time.Minute, 0},
		{"a suspend", -time.Hour, 8 * time.Hour, 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			machine := &machineClock{now: time.Now()}
			c := clientWithClock(t, machine.read)
			correctBy(t, c, tt.ahead)
			machine.move(tt.wall, tt.monotonic)
			if got := correctionOf(c); got != tt.want {
				t.Errorf("the correction is %s, want %s", got, tt.want)
			}
			correctBy(t, c, 2*time.Hour)
			if got := correctionOf(c); got != 2*time.Hour {
				t.Errorf("the next correction is %s", got)
			}
		})
	}
}

func TestClockWithoutMonotonicPartKeepsCorrection(t *testing.T) {
	now := time.Unix(1_764_000_000, 0)
	c := clientWithClock(t, func() time.Time { return now })
	correctBy(t, c, time.Hour)
	now = now.Add(time.Hour)
	if got := correctionOf(c); got != time.Hour {
		t.Errorf("the correction is %s", got)
	}
}

func TestStatementFromBeforeAStepConfirmsNothing(t *testing.T) {
	machine := &machineClock{now: time.Now()}
	c := clientWithClock(t, machine.read)
	for _, node := range []string{"a", "b"} {
		if err := stateTime(c, node, machine.read().Add(time.Hour)); !errors.Is(err, errClock) {
			t.Fatalf("node %s alone: %v", node, err)
		}
		machine.move(time.Hour, 0)
	}
}

func TestClusterTimeIsContinuousWhenTheClockIsSetRight(t *testing.T) {
	machine := &machineClock{now: time.Now()}
	c := clientWithClock(t, machine.read)
	correctBy(t, c, time.Hour)
	before := c.Now()
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for range 100 {
				if passed := c.Now().Sub(before); passed.Abs() > time.Second {
					t.Errorf("the time has jumped by %s", passed)
					return
				}
			}
		})
	}
	machine.move(time.Hour, 0)
	readers.Wait()
	if passed := c.Now().Sub(before); passed.Abs() > time.Second {
		t.Errorf("after the step, the time has jumped by %s", passed)
	}
}

func TestTokenIsRenewedAfterAStep(t *testing.T) {
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		machine := &machineClock{now: time.Now()}
		c := clientWithClock(t, machine.read)
		before, err := c.Token()
		if err != nil {
			t.Fatal(err)
		}
		machine.move(step, 0)
		if after, err := c.Token(); err != nil || after == before {
			t.Errorf("a step of %s left the token: %v", step, err)
		}
	}
}
