package cluster

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/cluster/peer"
)

// serveCalls answers a call of other nodes with the same document each time.
func (a *attacker) serveCalls(path string, answer func() any) {
	a.handleCalls(path, func(w http.ResponseWriter, _ *http.Request) { _ = writeJSON(w, answer()) })
}

// handleCalls answers a call of other nodes.
func (a *attacker) handleCalls(path string, answer http.HandlerFunc) {
	mux := http.NewServeMux()
	mux.HandleFunc(path, answer)
	server := &http.Server{Handler: mux, ConnContext: peer.WithCaller}
	a.running.Go(func() { _ = server.Serve(a.port.Calls()) })
}

// A node has lost its disk, and first reaches only a hostile member, which answers that the node never took part. It
// waits, and the others refuse it.
func TestLiarAdmitsEmptiedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.awaitSignature(1, 0)
		c.awaitAgreement()
		a := c.attacker()
		a.serveCalls("POST "+pathStart, func() any { return startAnswer{Decided: true} })
		c.stop(0)
		c.wipe(0)
		c.net.isolate(func(x, y int) bool { return x == 0 && y != 4 })
		m := c.start(0)
		c.awaitWaiting(0, "node-e (permits it", "node-b (unreachable)")
		c.setMember(0, nil)
		c.net.heal()
		if _, forgotten := errors.AsType[*EmptiedDirError](m.exit(t)); !forgotten {
			t.Error("the emptied node is not refused")
		}
	})
}

// All nodes are new. A hostile member answers each that it has taken part before. They wait and name the member, and
// start once it is honest.
func TestLiarEndsNewNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5)
		c.release(4)
		a := c.attacker()
		var honest atomic.Bool
		a.serveCalls("POST "+pathStart, func() any {
			return startAnswer{Decided: !honest.Load(), Seen: !honest.Load(), Unused: honest.Load()}
		})
		for i := range 4 {
			c.start(i)
		}
		for i := range 4 {
			c.awaitWaiting(i, "node-e (states that this node has taken part)")
		}
		honest.Store(true)
		c.must(c.leader(), c.deposit("after"))
	})
}

// A new node replaces an honest one. A hostile member gives it a member list with false keys.
func TestLiarMisleadsJoiningNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.awaitAgreement()
		a := c.attacker()
		next, replace := c.addReplacement("node-d")
		a.serveCalls("GET "+pathMembers, func() any {
			file := c.members[0].members.file()
			file.Entry, file.Members = math.MaxUint64, slices.Clone(file.Members)
			for i := range file.Members {
				if m := &file.Members[i]; m.Name != c.name(next) && m.Name != string(a.id) {
					m.NodeKey = publicOf(newKey(t))
				}
			}
			return file
		})
		joining, err := c.joins[next].Node.Open()
		if err != nil {
			t.Fatal(err)
		}
		a.port.SetMembers(append(a.port.Members(), peer.Member{Name: joining.Name, Key: joining.NodeKey, Address: joining.PeerAddress}))
		replaced := c.members[3]
		c.must(c.leader(), replace)
		c.start(next)
		c.awaitReady(next)
		if _, removed := errors.AsType[*RemovedError](replaced.exit(t)); !removed {
			t.Error("the replaced node does not end")
		}
		c.setMember(3, nil)
		c.must(c.leader(), c.deposit("after"))
		c.awaitAgreement()
	})
}

// A hostile program acknowledges checkpoints and keeps none. The node runs an honest program again, and gets the
// newest checkpoint although nothing new becomes final.
func TestCheckpointAfterFalseAcknowledgement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.must(0, c.deposit("first"))
		c.awaitAgreement()
		last := len(c.members) - 1
		c.stop(last)
		a := newAttacker(t, c.genesis, c.keys[last].node, c.net, last, time.Second, func() []*member { return nil })
		a.handleCalls("/", func(http.ResponseWriter, *http.Request) {})
		outcome := c.must(0, c.deposit("second"))[0].Outcome
		isFinal := func(i int) func() error {
			return func() error {
				if size := c.members[i].FinalSize(); size <= outcome.Leaf {
					return fmt.Errorf("%d leaves are final, want %d", size, outcome.Leaf+1)
				}
				return nil
			}
		}
		c.eventually("the others have the checkpoint", isFinal(0))
		sleepInBubble(5 * time.Second)
		a.close()
		c.start(last)
		c.eventuallyIn(2*pushAgain, "the node has the checkpoint", isFinal(last))
	})
}
