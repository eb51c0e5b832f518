//go:build system

package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
)

// A hostile member makes as many calls, and sends Raft as many useless messages, as it can. It waits, and the others do not.
func TestSystemManyCallsOfOneMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		a := c.attacker()
		calls, victim := newPeerClient(a.port), c.members[0]
		began := time.Now()
		for range 1_000 {
			if err := calls.json(t.Context(), victim.Name(), "GET", pathStatus, nil, nil, new(Status)); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took < 15*time.Second {
			t.Errorf("it makes 1,000 calls in %s", took)
		}
		began = time.Now()
		for range 1_000 {
			a.appendEntries(raft.ServerID(victim.Name()), raft.AppendEntriesRequest{Term: victim.raft.Load().CurrentTerm(), PrevLogEntry: 1, PrevLogTerm: 1})
		}
		if took := time.Since(began); took < 3*time.Second {
			t.Errorf("Raft refuses 1,000 messages in %s", took)
		}
		began = time.Now()
		c.must(0, c.deposit("meanwhile"))
		if took := time.Since(began); took > time.Second {
			t.Errorf("a command takes %s", took)
		}
	})
}

// The leader acknowledges a command that one node has missed, and crashes. An elected hostile member gives that node
// another entry in the name of the crashed leader, and is elected again. The others keep the entry that they have.
func TestSystemForgedEntryOfAnEarlierLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		leader := c.leadElsewhere()
		c.must(leader, c.deposits("before", 5)...)
		c.awaitAgreement()
		behind := (leader + 1) % 4
		c.net.isolate(func(a, _ int) bool { return a == behind })
		balance := c.balance(leader) + 1_000
		var acknowledged sync.WaitGroup
		acknowledged.Go(func() { c.must(leader, c.deposit("acknowledged")) })
		for c.balance(leader) < balance && !t.Failed() {
			sleepInBubble(simDelay / 20) // the others learn that the entry is committed after simDelay
		}
		c.net.isolate(func(a, _ int) bool { return a == leader })
		acknowledged.Wait()
		c.kill(leader)
		c.net.reset(leader) // its messages to the node behind are lost with it
		u := c.attacker().usurper()
		t.Cleanup(func() { _ = u.Transport.Close() })
		c.net.heal() // with the last node, the others would elect a leader

		honest := c.members[(leader+2)%4]
		applied := honest.replica.index.Load()
		var real raft.Log
		if err := honest.raftStore.GetLog(applied+1, &real); err != nil {
			t.Fatalf("the others have not stored the entry, or applied it already: %v", err)
		}
		forged := falseEntry(honest.View(), applied, 1, real.Term, 1)
		forged.Extensions = u.signEntry(forged)
		log := u.forge(honest, real.Index, forged)
		u.elect()
		missing := c.members[behind]
		u.give(missing, log, min(missing.raft.Load().LastIndex()+1, real.Index), 0)
		u.elect()
		log = u.forge(honest, real.Index, forged, &raft.Log{Index: real.Index + 1, Term: u.elected, Type: raft.LogNoop})
		for range 3 {
			for _, m := range u.others() {
				u.give(m, log, real.Index, real.Index+1)
			}
		}
		c.start(leader)
		c.awaitPatiently()
		c.must(c.leader(), c.deposit("after"))
		c.awaitAgreement()
		if now := c.balance(c.leader()); now != balance+1_000 {
			t.Errorf("the balance was %d and is %d", balance, now)
		}
	})
}

// killWhenApplied waits until all nodes have applied the leader's log, and then kills the leader. It cuts the leader's
// links first, so no later entry reaches the others.
func (c *committee) killWhenApplied(leader int) {
	c.t.Helper()
	c.eventually("all nodes have applied the leader's log", func() error {
		last := c.members[leader].raft.Load().LastIndex()
		for i, m := range c.members {
			if m != nil && m.lastApplied() != last {
				return fmt.Errorf("node %d has applied %d of %d entries", i, m.lastApplied(), last)
			}
		}
		return nil
	})
	c.net.isolate(func(a, _ int) bool { return a == leader })
	c.kill(leader)
	c.net.reset(leader)
	c.net.heal()
}

// A hostile leader logs rubbish under the term of the honest leader before it. The others name the hostile one, also if
// the entry has no signature or a false one.
func TestSystemHonestLeaderIsNotBlamed(t *testing.T) {
	for name, sign := range map[string]func(*usurper, *raft.Log) []byte{
		"no signature":      func(*usurper, *raft.Log) []byte { return nil },
		"a false signature": func(*usurper, *raft.Log) []byte { return make([]byte, ed25519.SignatureSize) },
		"its own signature": (*usurper).signEntry,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, 5).startAll()
				c.must(0, c.deposits("before", 5)...)
				c.awaitAgreement()
				leader := c.leadElsewhere()
				c.must(leader, c.deposit("the last one"))
				u := c.attacker().usurper()
				t.Cleanup(func() { _ = u.Transport.Close() })
				honest := c.members[(leader+1)%4]
				c.killWhenApplied(leader) // an unapplied entry could add a member, so nodes would not blame an unknown signer
				if err := u.learn(honest); err != nil {
					t.Fatal(err)
				}
				u.elect()
				c.start(leader)
				last := honest.raft.Load().LastIndex()
				var before raft.Log
				if err := honest.raftStore.GetLog(last, &before); err != nil {
					t.Fatal(err)
				}
				rubbish := &raft.Log{Index: last + 1, Term: before.Term, Type: raft.LogCommand, Data: logData(before.Term, []byte("rubbish"))}
				rubbish.Extensions = sign(u, rubbish)
				log := u.forge(honest, last+1, rubbish)
				for range 4 {
					for _, m := range u.others() {
						u.give(m, log, last+1, last+1)
					}
				}
				c.must(c.leader(), c.deposit("after"))
				c.awaitAgreement()
				for _, m := range u.others() {
					suspects := m.alarms.suspects()
					restarted := m == c.members[leader] && len(suspects) == 0 // it may not know yet who was a member
					if !restarted && !slices.Equal(suspects, []string{string(u.id)}) {
						t.Errorf("%s suspects %v", m.Name(), suspects)
					}
					for _, e := range m.RefusedEntries() {
						if e.Leader != string(u.id) {
							t.Errorf("%s blames %q", m.Name(), e.Leader)
						}
					}
				}
			})
		})
	}
}

// A hostile leader gives some nodes other entries than the rest, and then lets one of them replace its entries, which
// that node refuses, because it has confirmed them in this term. The next leader may have the same entries or others.
func TestSystemDifferentEntriesForSomeNodes(t *testing.T) {
	for _, next := range []string{"the one has the longest log", "another one has the same entries"} {
		t.Run(next, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, 5).startAll()
				c.must(0, c.deposits("before", 5)...)
				c.awaitAgreement()
				u := c.hostileLeader()
				stop := make(chan struct{})
				go u.beat(stop)
				one, rest := c.members[0], slices.Clone(c.members[1:4])
				v, last := one.View(), one.raft.Load().LastIndex()
				entry := func(i uint64, at int64) *raft.Log { return falseEntry(v, last, i, u.elected, at) }
				if next == "the one has the longest log" {
					u.give(one, u.forge(one, last+1, entry(1, 1), entry(2, 2), entry(3, 3)), last+1, 0)
				} else {
					u.give(one, u.forge(one, last+1, entry(1, 1)), last+1, 0)
					u.give(rest[2], u.forge(one, last+1, entry(1, 1), entry(2, 2)), last+1, 0)
					rest = rest[:2]
				}
				others := u.forge(c.members[1], last+1, entry(1, 7))
				for _, m := range append(rest, one) {
					u.give(m, others, last+1, 0)
				}
				close(stop)
				u.port.Close()
				c.awaitPatiently()
				c.must(c.leader(), c.deposits("after", 3)...)
				c.awaitAgreement()
				for _, m := range u.others() {
					if suspects := m.alarms.suspects(); len(suspects) > 1 {
						t.Errorf("%s suspects %v", m.Name(), suspects)
					}
				}
			})
		})
	}
}

// A hostile leader logs nothing, and has itself elected again before the others lose patience. They lose it nevertheless.
func TestSystemIdleLeaderElectedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.must(0, c.deposits("before", 5)...)
		c.awaitAgreement()
		u := c.hostileLeader()
		before := c.members[0].View().Number()
		for range 20 { // 40 seconds
			stop := make(chan struct{})
			time.AfterFunc(2*time.Second, func() { close(stop) })
			u.beat(stop)
			u.usurp()
		}
		if now := c.members[0].View().Number(); now < before+2 {
			t.Errorf("the committee applied %d entries in 40 seconds", now-before)
		}
	})
}

// A hostile member was elected in order, and lies as the leader. The others keep their logs, agree, and go on.
func TestSystemHostileLeader(t *testing.T) {
	for _, x := range lies {
		t.Run(x.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, 5).startAll()
				c.must(0, c.deposits("before", 5)...)
				done := c.must(c.leader(), c.deposit("with it"))
				for i := range 5 {
					c.awaitFinal(i, done[0].Outcome.Leaf+1)
				}
				balance := c.balance(0)
				u := c.hostileLeader()
				for i, m := range c.members[:4] {
					last := m.raft.Load().LastIndex()
					previous, entries := x.entries(c, i, last, u.elected)
					var before raft.Log
					if err := m.raftStore.GetLog(previous, &before); err != nil {
						t.Fatal(err)
					}
					id := raft.ServerID(m.Name())
					err := u.AppendEntries(id, raft.ServerAddress(id), &raft.AppendEntriesRequest{
						RPCHeader: u.header(), Term: u.elected, PrevLogEntry: previous, PrevLogTerm: before.Term, Entries: entries, LeaderCommitIndex: previous + 1,
					}, new(raft.AppendEntriesResponse))
					if err == nil {
						t.Errorf("%s does not refuse it", id)
					}
				}
				after := c.must(c.leader(), c.deposit("after"))
				c.awaitAgreement()
				c.awaitFinal(c.leader(), after[0].Outcome.Leaf+1)
				if now := c.balance(0); now <= balance {
					t.Errorf("the balance was %d and is %d", balance, now)
				}
			})
		})
	}
}

// A leader logs the time and accepts commands, but never logs them. The nodes that forwarded them notice it, and no
// longer follow it. The next leader accepts the same command once.
func TestSystemWithholdingLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		leader := c.leader()
		l := &liar{c.members[leader], c, leader}
		s := l.activeLeadership()
		for range workingEntries + 1 { // no room is left for a proposal
			s.window.Sent(fsm.MaxEntryBytes)
		}
		l.Tick() // takes the last room
		sleepInBubble(time.Second)
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			r := l.raft.Load()
			for pause(t.Context(), time.Second) && r.State() == raft.Leader {
				_ = r.Apply(logData(r.CurrentTerm(), c.tick(l.View(), false).Encode()), 0).Error()
			}
		}()
		withheld := c.deposit("withheld")
		followers := []int{(leader + 1) % 3, (leader + 2) % 3}
		for _, i := range followers {
			answers, err := c.members[i].Submit(t.Context(), []*fsm.Command{withheld})
			if err != nil {
				t.Fatal(err)
			}
			if _, unknown := errors.AsType[*UnknownOutcome](answers[0].Err); !unknown {
				t.Errorf("the sender gets %+v", answers[0])
			}
		}
		c.eventuallyIn(forwardTimeout+patience, "both nodes notice it, and one of them leads", func() error {
			for _, i := range followers {
				if alarms := c.members[i].Status().LocalAlarms; !slices.Contains(alarms, AlarmForward) {
					return fmt.Errorf("node %d: alarms %v", i, alarms)
				}
			}
			if now := c.members[followers[0]].leader(); now == "" || now == l.Name() {
				return fmt.Errorf("%q leads", now)
			}
			return nil
		})
		<-ended
		c.must(followers[0], reparse(t, withheld))
		c.awaitReady(leader)
		c.awaitAgreement()
		for i := range c.members {
			if got := c.balance(i); got != 1_000 {
				t.Errorf("node %d: balance %d, want 1000", i, got)
			}
		}
	})
}

// A hostile member cannot fill the disk of another node with log lines, neither of this program nor of Raft's library.
func TestSystemHostileMemberFillsNoLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines lineCounter
		c := newCommitteeInMemory(t, 5, func(config *Config) {
			if strings.HasSuffix(config.Dir, "n0") {
				config.Logger = slog.New(slog.NewTextHandler(&lines, nil))
			}
		})
		c.startAll()
		a := c.attacker()
		c.must(c.leader(), c.deposit("without it"))
		before := lines.Load()
		for range 200 {
			for _, x := range attacks {
				x.do(a)
			}
			a.eachOther(func(id raft.ServerID, term uint64) {
				_ = a.RequestPreVote(id, raft.ServerAddress(id), &raft.RequestPreVoteRequest{RPCHeader: a.header(), Term: term + 1}, new(raft.RequestPreVoteResponse))
				if conn, err := a.port.Raft().Dial(raft.ServerAddress(id), time.Second); err == nil {
					_, _ = conn.Write([]byte("no message"))
					_ = conn.Close()
				}
			})
		}
		if written := lines.Load() - before; written > 200 {
			t.Errorf("%d lines", written)
		}
	})
}
