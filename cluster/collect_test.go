package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// One node is down, and the other follower passes over a cut. The leader goes on to the next cut,
// and does not wait for the node that is down.
func TestCollectorLeavesOvertakenCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3)
		c.prepare = makeCallsChangeable
		c.startAll()
		i := c.leader()
		down := c.other(i)
		c.stop(down)
		sleepInBubble(FreshStatus)
		c.awaitFinal(i, c.must(i, c.deposit("before"))[0].Outcome.Leaf+1)

		later, err := json.Marshal(cosignatureAnswer{Size: math.MaxUint32})
		if err != nil {
			t.Fatal(err)
		}
		l := &liar{c.members[i], c, i}
		l.answerOwnCalls(c.name(c.other(i)), pathCosignature, func(*http.Request) []byte {
			l.ownCalls().changed.Store(nil)
			return later
		})
		began, n := time.Now(), 0
		c.eventually("the follower passes over a cut", func() error {
			n++
			if c.must(i, c.deposit(fmt.Sprint("meanwhile ", n))); l.ownCalls().changed.Load() != nil {
				return errors.New("the leader has not requested its cosignature")
			}
			return nil
		})
		c.awaitFinal(i, c.must(i, c.deposit("after"))[0].Outcome.Leaf+1)
		if took := time.Since(began); took > collectFor/2 {
			t.Errorf("the next checkpoint came after %s", took)
		}
	})
}
