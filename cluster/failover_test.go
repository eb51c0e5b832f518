package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// writer submits one deposit after the other on changing nodes until stop is closed, and
// records the acknowledged ones.
type writer struct {
	acknowledged map[string]uint64 // reference → entry
	unknown      int
}

func (c *committee) write(stop <-chan struct{}, name string, nodes []*member) *writer {
	w := &writer{acknowledged: map[string]uint64{}}
	for i := 0; ; i++ {
		select {
		case <-stop:
			return w
		default:
		}
		reference := fmt.Sprintf("%s %d", name, i)
		cmd := c.deposit(reference)
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		answers, err := nodes[i%len(nodes)].Submit(ctx, []*fsm.Command{cmd})
		cancel()
		if err != nil {
			c.t.Error(err)
			return w
		}
		a := answers[0]
		_, unknown := errors.AsType[*UnknownOutcome](a.Err)
		switch {
		case unknown:
			w.unknown++
		case a.Outcome != nil && a.Outcome.Refusal == nil:
			w.acknowledged[reference] = a.Outcome.Entry
		case a.Err == nil:
			c.t.Errorf("deposit %q is refused: %v %v", reference, a.Refusal, a.Outcome)
		}
	}
}

func (c *committee) applied(m *member, commands uint64) error {
	if got := m.View().Commands(); got < commands {
		return fmt.Errorf("%d commands of %d", got, commands)
	}
	return nil
}

// A node that lost its leader while others still follow it soon reports unknown outcomes
// for its forwarded commands, because no election will bring an answer.
func TestLeaderlessNodeReportsUnknown(t *testing.T) {
	c, dir := newSimCommittee(t, 3), testrun.FastDir(t)
	synctest.Test(t, func(t *testing.T) {
		w := newSimWorld(t, c, dir, simUsual, 1)
		for i := range w.nodes {
			w.start(i)
		}
		w.within("all nodes are ready", w.ready)
		leader := w.leader()
		follower := (leader + 1) % len(w.nodes)
		w.net.isolate(func(a, b int) bool { return a == leader && b == follower })
		began := time.Now()
		answers, err := w.member(follower).Submit(t.Context(), []*fsm.Command{newSimLoad(w).deposit(1)})
		if err != nil {
			t.Fatal(err)
		}
		if _, unknown := errors.AsType[*UnknownOutcome](answers[0].Err); !unknown {
			t.Errorf("the answer is %+v, want that it is not known", answers[0])
		}
		// A leader counts as lost after at most three timeouts without heartbeats. Submit looks after each pause.
		if took, want := time.Since(began), leaderTimeout+3*w.pace.raft+submitRetryPause+simDelay; took > want {
			t.Errorf("it took %s, want %s at most", took, want)
		}
		w.net.heal()
		for i := range w.nodes {
			w.stop(i)
		}
		w.sleep(time.Minute) // for goroutines that still wait
	})
}
