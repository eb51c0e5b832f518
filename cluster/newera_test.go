package cluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// recover begins a new era with three new nodes, from the directory of one survivor. The recovery keys of two old seats
// sign.
func (c *committee) recover(survivor int) {
	c.t.Helper()
	first := len(c.keys)
	start, e := c.planRecovery(survivor)
	for i, n := range e.Nodes {
		for range 2 { // the second call changes nothing
			if err := BeginEra(context.Background(), c.nodeDir(first+i), n, c.genesis, e, start, noProgress); err != nil {
				c.t.Fatal(err)
			}
		}
	}
	c.enter(e)
}

// enter makes the nodes and commands of a test those of an era.
func (c *committee) enter(e *genesis.SignedEra) {
	c.genesis = c.genesis.InEra(e)
	c.era = c.genesis.Era()
}

// planRecovery returns the start from one survivor, and the signed era of three new nodes.
func (c *committee) planRecovery(survivor int) (Start, *genesis.SignedEra) {
	c.t.Helper()
	check := func(err error) {
		c.t.Helper()
		if err != nil {
			c.t.Fatal(err)
		}
	}
	copied := c.nodeDir(survivor) + ".copy"
	s, err := OpenSurvivor(c.nodeDir(survivor), copied)
	check(err)
	view, err := s.Replay(c.nodeDir(survivor), c.genesis, func(uint64, uint64) {})
	check(err)
	check(s.Close())
	logKey, err := c.genesis.OpenLogKey(c.genesis.Nodes[survivor].Name, c.keys[survivor].sealing)
	check(err)
	start, err := s.Start(view, logKey)
	check(err)
	plan, err := view.PlanEra(start.Checkpoint, nil)
	check(err)
	plan.CreatedAt, plan.Reason = view.Now(), "two disks are lost"
	first := len(c.keys)
	for i := range 3 {
		k := nodeKeys{node: newKey(c.t), cosigner: newKey(c.t)}
		_, err := rand.Read(k.sealing[:])
		check(err)
		listener := c.listen(first + i)
		c.keys, c.sockets, c.members = append(c.keys, k), append(c.sockets, listener), append(c.members, nil)
		plan.Nodes = append(plan.Nodes, k.statement(first+i, listener.Addr()))
	}
	for _, n := range c.genesis.Nodes[:2] {
		plan.RecoverySigners = append(plan.RecoverySigners, n.RecoverySigner())
	}
	e, err := genesis.AssembleEra(rand.Reader, plan)
	check(err)
	for i := range 2 {
		check(e.Sign(simKey(fmt.Sprint("recovery ", i))))
	}
	for _, k := range c.keys[first:] {
		check(e.Sign(k.node))
	}
	return start, e
}

// Two of three disks are lost. Three new nodes continue with all balances, also after their restart, and with entries that
// were not final.
func TestNewNodesContinue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		founding := c.genesis
		c.must(0, c.deposits("before", 30)...)
		c.awaitFinal(0, 1)
		c.must(0, c.deposit("last"))
		c.awaitAgreement()
		for i := range 3 {
			c.stop(i)
		}
		c.recover(0)
		for i := 3; i < 6; i++ {
			c.start(i)
		}
		for i := 3; i < 6; i++ {
			c.awaitReady(i)
		}
		if got := c.balance(4); got != 31_000 {
			t.Fatalf("the payer has %d", got)
		}
		c.awaitFinal(5, c.must(4, c.deposit("after"))[0].Outcome.Leaf+1)
		c.stop(5)
		c.start(5)
		c.awaitReady(5)
		c.must(5, c.deposit("after a restart"))
		c.awaitAgreement()
		if got := c.balance(3); got != 33_000 {
			t.Errorf("the payer has %d", got)
		}
		steps, _, err := c.members[3].PolicyChain()
		if err != nil {
			t.Fatal(err)
		}
		h, err := founding.VerifyChain(steps)
		if err != nil || len(steps) != 1 || h.Newest().Era != 1 {
			t.Errorf("%d steps, %v", len(steps), err)
		}
		if _, _, err := h.VerifyCheckpoint(c.members[3].Checkpoint()); err != nil {
			t.Error(err)
		}
	})
}

// The survivor's log counts as a whole: an entry that only the leader has stored may have been acknowledged. Of several
// survivors, Raft would elect the leader.
func TestStartHasWholeLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		leader := c.leader()
		other := c.other(leader)
		c.must(leader, c.deposit("before"))
		c.awaitFinal(leader, 1)
		c.awaitFinal(other, 1)
		c.awaitAgreement()
		c.net.isolate(func(a, b int) bool { return true })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if answers, err := c.members[leader].Submit(ctx, []*fsm.Command{c.deposit("stored once")}); err == nil && answers[0].Err == nil {
			t.Fatal("the entry is committed")
		}
		for i := range 3 {
			c.stop(i)
		}
		var ends [2]*Survivor
		for i, node := range []int{leader, other} {
			s, err := OpenSurvivor(c.nodeDir(node), c.nodeDir(node)+".end")
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = s.Close() }()
			ends[i] = s
		}
		if !ends[1].EndsBefore(ends[0]) || ends[0].EndsBefore(ends[1]) {
			t.Errorf("the leader ends at %d/%d, a follower at %d/%d", ends[0].Term, ends[0].Last, ends[1].Term, ends[1].Last)
		}
		c.net.heal()
		c.recover(leader)
		for i := 3; i < 6; i++ {
			c.start(i)
		}
		c.awaitReady(3)
		if got := c.balance(3); got != 2_000 {
			t.Errorf("the payer has %d", got)
		}
	})
}

// An old node that starts ends at the first proof of a newer era. If it waited for silent addresses, it would vote meanwhile.
func TestSearchForAnEraEndsAtTheFirstProof(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.must(0, c.deposit("before"))
		c.awaitFinal(0, 1)
		old := c.members[1].Node
		for i := range 3 {
			c.stop(i)
		}
		c.recover(0)
		for i := 3; i < 6; i++ {
			c.start(i)
		}
		c.awaitReady(3)
		c.awaitFinal(3, c.must(3, c.deposit("after"))[0].Outcome.Leaf+1)

		var calls atomic.Int32
		old.config.ChainAt = func(ctx context.Context, _ string) ([]proof.Step, error) {
			if calls.Add(1) > 1 {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			steps, _, err := c.members[3].PolicyChain()
			return steps, err
		}
		began := time.Now()
		if e := old.findNewerEra(t.Context()); e == nil || time.Since(began) >= eraWait {
			t.Errorf("after %v, the era is found: %t", time.Since(began), e != nil)
		}
	})
}
