package cluster

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
)

// An attack is repeated every 5 ms while the others write.
type attack struct {
	name string
	do   func(a *attacker)
}

var attacks = []attack{
	{"votes for the last term", func(a *attacker) {
		a.eachOther(func(id raft.ServerID, _ uint64) { a.requestVote(id, math.MaxUint64, true) })
	}},
	{"a heartbeat of the last term", func(a *attacker) {
		a.eachOther(func(id raft.ServerID, _ uint64) {
			a.appendEntries(id, raft.AppendEntriesRequest{Term: math.MaxUint64, Leader: []byte(a.id)})
		})
	}},
	{"an entry of the next term that deletes the log", func(a *attacker) {
		a.eachOther(func(id raft.ServerID, term uint64) {
			a.appendEntries(id, raft.AppendEntriesRequest{
				Term: term + 1, PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{{Index: 2, Term: term + 1, Type: raft.LogNoop}},
			})
		})
	}},
	{"an entry in the name of another node", func(a *attacker) {
		a.eachOther(func(id raft.ServerID, term uint64) {
			leader := a.others()[0].Name()
			_ = a.AppendEntries(id, raft.ServerAddress(id), &raft.AppendEntriesRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte(leader), Addr: []byte(leader)},
				Term:      term, PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{{Index: 2, Term: term, Type: raft.LogNoop}},
			}, new(raft.AppendEntriesResponse))
		})
	}},
	{"TimeoutNow", func(a *attacker) {
		a.eachOther(func(id raft.ServerID, _ uint64) {
			_ = a.TimeoutNow(id, raft.ServerAddress(id), &raft.TimeoutNowRequest{RPCHeader: a.header()}, new(raft.TimeoutNowResponse))
		})
	}},
	{"votes for the next term, as after a transfer", func(a *attacker) {
		a.eachOther(func(id raft.ServerID, term uint64) { a.requestVote(id, term+1, true) })
	}},
	{"votes for the next term", func(a *attacker) {
		a.eachOther(func(id raft.ServerID, term uint64) { a.requestVote(id, term+1, false) })
	}},
	{"answers of the last term", func(a *attacker) { a.answerTerm(func(uint64) uint64 { return math.MaxUint64 }) }},
	{"answers of the next term", func(a *attacker) { a.answerTerm(func(asked uint64) uint64 { return asked + 1 }) }},
	{"refused heartbeats", func(a *attacker) { a.answerTerm(func(asked uint64) uint64 { return asked }) }},
}

// attacker stops the last node and takes its place.
func (c *committee) attacker() *attacker {
	c.t.Helper()
	last := len(c.members) - 1
	c.stop(last)
	c.hostile = c.name(last)
	a := newAttacker(c.t, c.genesis, c.keys[last].node, c.net, last, 150*time.Millisecond, func() []*member {
		c.mu.Lock()
		defer c.mu.Unlock()
		return slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return m == nil })
	})
	c.t.Cleanup(a.close)
	return a
}

// A false leader sends entries once to each other node.
type lie struct {
	name    string
	entries func(c *committee, i int, last, term uint64) (previous uint64, entries []*raft.Log)
}

var lies = []lie{
	{"deletes applied entries", func(_ *committee, _ int, _, term uint64) (uint64, []*raft.Log) {
		return 1, []*raft.Log{{Index: 2, Term: term, Type: raft.LogBarrier}} // the real one is a LogNoop, maybe of the same term
	}},
	{"sends another entry to each, and calls it committed", func(c *committee, i int, last, term uint64) (uint64, []*raft.Log) {
		v := c.members[i].View()
		entry := &fsm.Entry{Number: v.Number() + 1, At: v.Now() + int64(i), Commands: []*fsm.Command{c.deposit(fmt.Sprintf("for %d", i))}}
		return last, []*raft.Log{{Index: last + 1, Term: term, Type: raft.LogCommand, Data: logData(term, entry.Encode())}}
	}},
	{"sends an entry of an unknown kind", func(_ *committee, _ int, last, term uint64) (uint64, []*raft.Log) {
		return last, []*raft.Log{{Index: last + 1, Term: term, Type: 99}}
	}},
	{"sends a missing entry", func(_ *committee, _ int, last, _ uint64) (uint64, []*raft.Log) { return last, []*raft.Log{nil} }},
	{"sends a configuration that names only itself", func(c *committee, _ int, last, term uint64) (uint64, []*raft.Log) {
		name := c.genesis.Nodes[4].Name
		only := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(name), Address: raft.ServerAddress(name)}}}
		return last, []*raft.Log{{Index: last + 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(only)}}
	}},
}

// The leader is killed as soon as it has acknowledged a command, before the others have applied it. The hostile member
// is elected and replaces the end of their logs. The command survives.
func TestAcknowledgedCommandSurvives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.must(0, c.deposits("before", 5)...)
		c.awaitAgreement()
		a := c.attacker()
		u := a.usurper()
		t.Cleanup(func() { _ = u.Transport.Close() })
		replaced := 0
		for round := 0; round < 40 && replaced < 3; round++ {
			sleepInBubble(20 * a.timeout) // a candidate waits between attempts
			leader := c.leader()
			balance := c.balance(leader)
			c.must(leader, c.deposit(fmt.Sprintf("round %d", round)))
			c.net.isolate(func(a, _ int) bool { return a == leader }) // its announcement of the commit is on its way
			if err := u.learn(c.members[leader]); err != nil {
				t.Fatal(err)
			}
			c.kill(leader)
			c.net.reset(leader)
			c.net.heal()
			elected := a.awaitLeaderless() && u.usurp()
			for _, m := range a.others() {
				applied, id := m.replica.index.Load(), raft.ServerID(m.Name())
				var before raft.Log
				if !elected || m.raft.Load().LastIndex() == applied || m.raftStore.GetLog(applied, &before) != nil {
					continue
				}
				replaced++
				_ = u.AppendEntries(id, raft.ServerAddress(id), &raft.AppendEntriesRequest{
					RPCHeader: a.header(), Term: u.elected, PrevLogEntry: applied, PrevLogTerm: before.Term,
					Entries: []*raft.Log{{Index: applied + 1, Term: u.elected, Type: raft.LogNoop}}, LeaderCommitIndex: applied + 1,
				}, new(raft.AppendEntriesResponse))
			}
			c.start(leader)
			c.must(c.leader(), c.deposit(fmt.Sprintf("after round %d", round)))
			c.awaitAgreement()
			if now := c.balance(leader); now != balance+2_000 {
				t.Fatalf("round %d: the balance was %d and is %d", round, balance, now)
			}
		}
		if replaced == 0 {
			t.Error("the attacker never had an entry to replace")
		}
		t.Log(replaced, "entries were to be replaced")
	})
}
