//go:build system

package cluster

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// Five nodes of which one may lie need four for every step. With two down they accept nothing, and lose nothing.
func TestSystemTwoOfFiveDownWithHostile(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5, calmRaft).startAll()
		reading := c.registerMeter()
		c.must(0, c.deposit("before"))
		c.stop(3)
		c.stop(4)
		waiting := c.deposit("waits")
		answers, err := c.members[0].Submit(t.Context(), []*fsm.Command{waiting})
		if err == nil && answers[0].Err == nil {
			t.Errorf("three of five nodes accept a command: %+v", answers[0])
		}
		sleepInBubble(testrun.Size(6*time.Minute, 15*time.Minute))
		c.start(3)
		c.awaitReady(3)
		c.must(3, reparse(t, waiting), c.deposit("after"))
		c.must(3, reading(0)) // the committee's time did not stay behind
		c.start(4)
		c.awaitReady(4)
		c.awaitAgreement()
		if got := c.balance(4); got != 4_000 { // one came with the meter
			t.Errorf("balance %d", got)
		}
	})
}

// One member with a valid key sends all kinds of false messages, also while the others elect a leader. They keep their
// logs and states, and go on.
func TestSystemHostileMember(t *testing.T) {
	const answers = 7 // the first attack that gives false answers
	for i := range 2*len(attacks) - answers {
		nodes, x := 5, attacks[i%len(attacks)]
		if i >= len(attacks) {
			nodes, x = 3, attacks[i-len(attacks)+answers]
		}
		t.Run(fmt.Sprintf("%d nodes, %s", nodes, x.name), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, nodes).startAll()
				c.must(0, c.deposits("before", 5)...)
				c.awaitAgreement()
				a := c.attacker()
				c.must(c.leader(), c.deposit("without it"))
				term, commands := c.members[0].raft.Load().CurrentTerm(), c.members[0].View().Commands()
				attack, endAttack := context.WithCancel(t.Context())
				var attacking sync.WaitGroup
				defer attacking.Wait()
				defer endAttack()
				attacking.Go(func() {
					for ; attack.Err() == nil; sleepInBubble(5 * time.Millisecond) {
						x.do(a)
					}
				})
				leader := c.leader()
				c.kill(leader)
				c.start(leader)
				running := slices.Clone(c.members[:nodes-1])
				written := 0
				attacking.Go(func() { written = len(c.write(attack.Done(), "attacked", running).acknowledged) })
				c.awaitElection(term)
				sleepInBubble(attackLasts)
				endAttack()
				attacking.Wait()
				for i, m := range running {
					if now := m.View().Commands(); now < commands {
						t.Errorf("node %d had %d commands and has %d", i, commands, now)
					}
					if now := m.raft.Load().CurrentTerm(); now > term+100 {
						t.Errorf("node %d: the term rose from %d to %d", i, term, now)
					}
				}
				if written < 20 {
					t.Errorf("%d writes in %s", written, attackLasts)
				}
				c.must(c.leader(), c.deposit("after"))
				c.awaitAgreement()
				t.Logf("%d writes in %s", written, attackLasts)
			})
		})
	}
}

// attackLasts is the time for which each attack goes on after the election.
const attackLasts = time.Second

// maxTies is the number of terms that an election may lose. Raft draws its own timers, so a term can end
// in a tie. The log of these tests shows that for a few elections in a hundred.
const maxTies = 4

// awaitElection waits for the successor of the leader of a term. The bound on its time grows with each tie.
func (c *committee) awaitElection(term uint64) {
	c.t.Helper()
	began := time.Now()
	leader := c.members[c.leader()]
	took, ties := time.Since(began), leader.raft.Load().CurrentTerm()-term-1
	c.t.Logf("an election with %d ties took %s", ties, took)
	if ties > maxTies {
		c.t.Fatalf("the election lost more than %d terms", maxTies)
	}
	timeout := leader.config.RaftTimeout
	bound := 6 * timeout // three to miss the leader, two until the next candidacy, one for messages
	for tie := range ties {
		bound += 2*timeout + (timeout/2)<<tie // the next candidacy, and the pause that voters demand before it
	}
	if took > bound {
		c.t.Errorf("the election took more than %s", bound)
	}
}

// A neglect is a way to look busy without doing a leader's work.
type neglect struct {
	name string
	// begin changes the leader's program. The function that it returns runs every few seconds.
	begin func(l *liar, clocks *nodeClocks, old *fsm.Command) func()
	alarm string
}

var neglects = []neglect{
	{"it refuses commands", func(l *liar, _ *nodeClocks, _ *fsm.Command) func() {
		l.draining.Store(true)
		return func() {}
	}, AlarmLeader},
	{"it collects no cosignatures", func(l *liar, _ *nodeClocks, _ *fsm.Command) func() {
		l.answerOwnCalls("", pathCosignature, func(*http.Request) []byte { return nil })
		return func() {}
	}, AlarmLeader},
	{"it uses old clock statements", (*liar).holdTime, AlarmLeader},
	{"it logs no ticks", func(l *liar, _ *nodeClocks, _ *fsm.Command) func() {
		l.endProgram()
		return func() { l.tryToLog() }
	}, AlarmLeader},
	{"it repeats a command", func(l *liar, _ *nodeClocks, old *fsm.Command) func() {
		l.endProgram()
		return func() { l.tryToLog(slices.Repeat([]*fsm.Command{old}, 2*uselessBurst)...) }
	}, AlarmHostile},
}

// A leader that logs entries and neglects the rest of its work loses its seat. Then everything goes on.
func TestSystemIdleLeaderLosesItsSeat(t *testing.T) {
	for number, neglect := range neglects {
		t.Run(neglect.name, func(t *testing.T) {
			if number > 0 {
				testrun.FullOnly(t)
				skipIfShort(t)
			}
			synctest.Test(t, func(t *testing.T) {
				clocks := &nodeClocks{clocks: map[string]func() time.Time{}}
				c := newCommitteeInMemory(t, 5, clocks.use)
				c.prepare = makeCallsChangeable
				c.startAll()
				old := c.deposit("before")
				c.must(0, old)
				c.awaitAgreement()
				i := c.leader()
				l := &liar{c.members[i], c, i}
				c.hostile = l.Name()
				work := neglect.begin(l, clocks, old)
				for began := time.Now(); slices.ContainsFunc(l.honest(), func(m *member) bool { return m.leader() == "" || m.leader() == l.Name() }); {
					if time.Since(began) > leaderSeat {
						t.Fatalf("it leads after %s", leaderSeat)
					}
					work()
					var clients sync.WaitGroup
					for _, m := range l.honest() {
						deposit := c.deposit(time.Now().String() + m.Name())
						clients.Go(func() { _, _ = m.Submit(t.Context(), []*fsm.Command{deposit}) })
					}
					clients.Wait()
					sleepInBubble(5 * time.Second)
				}
				if !slices.ContainsFunc(l.honest(), func(m *member) bool { return slices.Contains(m.alarms.list(), neglect.alarm) }) {
					t.Errorf("no node raises %s", neglect.alarm)
				}
				after := c.must(c.other(i), c.deposit("after"))[0].Outcome
				c.awaitFinal(c.other(i), after.Leaf+1)
				if late := time.Since(time.UnixMilli(c.members[c.other(i)].View().Now())); late > 10*time.Second {
					t.Errorf("the committee's time is %s behind", late)
				}
				l.ownCalls().changed.Store(nil)
				l.draining.Store(false)
			})
		})
	}
}

// tryToLog logs an entry without a tick, unless the liar has lost its seat.
func (l *liar) tryToLog(commands ...*fsm.Command) {
	v, r := l.View(), l.raft.Load()
	entry := &fsm.Entry{Number: v.Number() + 1, At: v.Now(), Commands: commands}
	if err := r.Apply(logData(r.CurrentTerm(), entry.Encode()), patience).Error(); err != nil && r.State() == raft.Leader {
		l.c.t.Error(err)
	}
}

// holdTime collects the clocks for the next ticks in advance, and uses them later.
func (l *liar) holdTime(clocks *nodeClocks, _ *fsm.Command) func() {
	view, kept := l.View(), map[string][]byte{}
	key := func(host string, tick uint64) string { return fmt.Sprint(host, tick) }
	cluster := view.Cluster()
	for tick := view.Tick() + 1; tick <= view.Tick()+40; tick++ {
		for _, m := range l.honest() {
			a, err := l.calls.statement(l.c.t.Context(), m.Name(), statementRequest{Cluster: hex.EncodeToString(cluster[:]), Era: view.Era(), Tick: tick})
			if err != nil {
				continue // the tick is over
			}
			if kept[key(m.Name(), tick)], err = json.Marshal(a); err != nil {
				l.c.t.Fatal(err)
			}
		}
	}
	frozen := time.Now()
	clocks.set(l.c.nodeDir(l.index), func() time.Time { return frozen })
	l.answerOwnCalls("", pathStatement, func(r *http.Request) []byte {
		var q statementRequest
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
			l.c.t.Error(err)
		}
		return kept[key(r.URL.Host, q.Tick)]
	})
	return func() {}
}

// The new node and the leader are killed at each stage of a replacement, which completes
// nevertheless.
func TestSystemReplaceThroughCrashes(t *testing.T) {
	stages := map[string]func(c *committee, i int, name string) error{
		"decided":   func(c *committee, i int, name string) error { return c.hasStanding(i, name, fsm.Joining) },
		"taken in":  func(c *committee, i int, name string) error { return c.hasSuffrage(i, name, "") },
		"effective": func(c *committee, i int, name string) error { return c.hasStanding(i, name, fsm.Active) },
		"voter":     func(c *committee, i int, name string) error { return c.hasSuffrage(i, name, "voter") },
	}
	for stage, reached := range stages {
		for _, victim := range []string{"newcomer", "leader"} {
			t.Run(stage+", "+victim, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newCommitteeInMemory(t, 5).startAll()
					leader := c.leader()
					old := c.other(leader)
					c.kill(old)
					fresh, cmd := c.addReplacement(c.name(old))
					c.start(fresh)
					c.must(leader, cmd)
					c.eventually("stage "+stage, func() error { return reached(c, leader, c.name(fresh)) })
					killed := fresh
					if victim == "leader" {
						killed = leader
					}
					if m := c.members[killed]; m.raft.Load() == nil {
						c.stop(killed)
					} else {
						c.kill(killed)
					}
					if victim == "newcomer" { // otherwise too few nodes are left to elect a leader
						c.must(c.leader(), c.deposit("meanwhile"))
					}
					c.start(killed)
					var voters []int
					for i := range c.members {
						if i != old {
							voters = append(voters, i)
						}
					}
					c.awaitVoters(voters...)
					c.awaitReady(fresh)
					c.awaitReady(killed)
					c.must(fresh, c.deposit("at last"))
					c.awaitAgreement()
				})
			})
		}
	}
}

// A dead node is replaced under load. Then the cluster tolerates the loss of another
// node.
func TestSystemReplaceDeadNode(t *testing.T) {
	for _, nodes := range testrun.Size([]int{3}, []int{3, 5}) {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, nodes, func(c *Config) {
					c.SnapshotThreshold, c.SnapshotInterval, c.TrailingLogs = 50, 100*time.Millisecond, 10
				})
				c.startAll()
				leader := c.leader()
				first := c.must(leader, c.deposits("first", 300)...)
				gone := c.other(leader)
				c.kill(gone)
				c.wipe(gone)
				end := c.load(leader)
				fresh, cmd := c.addReplacement(c.name(gone))
				started := time.Now()
				c.start(fresh)
				c.awaitWaiting(fresh, "decision to admit it")
				c.must(leader, cmd)
				var voters []int
				for i := range c.members {
					if i != gone {
						voters = append(voters, i)
					}
				}
				c.awaitVoters(voters...)
				t.Logf("from start to voter in %s", time.Since(started).Round(time.Millisecond))
				w := end()
				c.awaitReady(fresh)
				c.awaitAgreement()
				c.checkBalance(fresh, 300_000, w)
				last := c.must(fresh, c.deposit("through the new node"))
				c.checkProof(fresh, first[0].Outcome.Leaf)
				c.checkProof(leader, last[0].Outcome.Leaf)
				// Now the leader dies, so the new node is needed.
				c.kill(leader)
				next := c.leader()
				last = c.must(next, c.deposit("after another death"))
				if nodes == 3 {
					c.checkProof(next, last[0].Outcome.Leaf)
				}
			})
		})
	}
}

// The committee replaces a leader that hinders its own replacement.
func TestSystemIdleLeaderIsReplaced(t *testing.T) {
	skipIfShort(t)
	for _, all := range testrun.Size([]bool{false}, []bool{true, false}) {
		t.Run(fmt.Sprintf("it ignores the cosignatures of all nodes: %v", all), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// The followers wait for one and a half times dutyLimit. With this timeout, that leaves
				// a quarter of leaderSeat for the election and the change.
				c := newCommitteeOfSlowBlocks(t, 5, func(c *Config) { c.RaftTimeout = 500 * time.Millisecond })
				c.prepare = makeCallsChangeable
				c.startAll()
				c.must(0, c.deposit("before"))
				i := c.leader()
				l := &liar{c.members[i], c, i}
				c.hostile = l.Name()
				fresh, replace := c.addReplacement(l.Name())
				ignored := c.name(fresh)
				if all {
					ignored = ""
				}
				l.answerOwnCalls(ignored, pathCosignature, func(*http.Request) []byte { return nil })
				c.must(c.other(i), replace)
				c.start(fresh)
				c.eventuallyIn(leaderSeat, "the leader is replaced", func() error {
					if c.members[c.other(i)].members.isActive(l.Name()) {
						return errors.New("it is active")
					}
					return nil
				})
				l.ownCalls().changed.Store(nil)
				if removed, ok := errors.AsType[*RemovedError](l.exit(t)); !ok || removed.By != c.name(fresh) {
					t.Errorf("it ends with %v", removed)
				}
				c.setMember(i, nil)
			})
		})
	}
}

// For every alteration the audit names a leaf at the alteration or right after it.
func TestSystemAuditFindsAlterations(t *testing.T) {
	a := newAudited(t)
	threshold := a.findLeaf("threshold receipt", isReceipt("threshold"))
	cut := a.findLeaf("cut receipt", isReceipt("cut"))
	command := a.findLeaf("command", func(leaf []byte) bool { return leaf[0] == fsm.LeafCommand })
	entry := command - 1
	replace := func(i uint64, old, new string) func(sliceSource) sliceSource {
		return func(s sliceSource) sliceSource {
			s[i] = bytes.Replace(s[i], []byte(old), []byte(new), 1)
			return s
		}
	}
	flip := func(i uint64, at int) func(sliceSource) sliceSource {
		return func(s sliceSource) sliceSource {
			s[i] = bytes.Clone(s[i])
			s[i][at] ^= 1
			return s
		}
	}
	cases := []struct {
		name        string
		alter       func(sliceSource) sliceSource
		first, last uint64 // range of the leaf that the report must name
		says        string
	}{
		{"a receipt's amount", replace(threshold, `"1000"`, `"1001"`), threshold, threshold, "threshold receipt differs"},
		{"a cut's root", replace(cut, `"root":"`, `"root":"0`), cut, cut, "differs"},
		{"a receipt left out", func(s sliceSource) sliceSource { return append(s[:threshold:threshold], s[threshold+1:]...) }, threshold, threshold, ""},
		{"a receipt invented", func(s sliceSource) sliceSource {
			return append(append(s[:threshold:threshold], s[threshold]), s[threshold:]...)
		}, threshold, threshold + 30, ""},
		{"a command's payload", replace(command, `"amount":"1000"`, `"amount":"9000"`), command, cut + 1_000, ""},
		{"a command's signature", flip(command, 20), command, cut + 1_000, ""},
		{"a command's tag", flip(command, 1), command, command, "cannot be used"},
		{"an entry's time", flip(entry, 17), entry, cut + 1_000, ""},
		{"an entry's number", flip(entry, 9), entry, entry, ""},
		{"an entry's end", func(s sliceSource) sliceSource { return s[:command+1] }, command, command + 1, ""},
		{"a journal cut short", func(s sliceSource) sliceSource { return s[:entry] }, entry, entry, "the journal ends here"},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			altered := tc.alter(append(sliceSource(nil), a.leaves...))
			report, err := audit.Run(t.Context(), audit.Config{Genesis: a.genesis, Source: altered, Checkpoint: a.note})
			if err != nil {
				t.Fatal(err)
			}
			m := report.FirstMismatch
			if m == nil || report.Clean() {
				t.Fatal("nothing was found")
			}
			if m.Leaf < tc.first || m.Leaf > tc.last || !strings.Contains(m.Reason, tc.says) {
				t.Errorf("%s, want leaf %d to %d", m, tc.first, tc.last)
			}
		})
	}
	t.Run("the checkpoint", func(t *testing.T) {
		for at := range a.note {
			note := bytes.Clone(a.note)
			note[at] ^= 1
			report, err := audit.Run(t.Context(), audit.Config{Genesis: a.genesis, Source: a.leaves, Checkpoint: note})
			if err != nil || report.Clean() || !strings.Contains(report.FirstMismatch.Reason, "checkpoint") {
				t.Errorf("byte %d: %v, %v", at, err, report.FirstMismatch)
			}
		}
	})
}

// With long timeouts, three of five nodes keep a leader for minutes, but apply no tick. Every right clock is
// then too far ahead of their time.
func TestSystemStalledLeaderBlamesNoClock(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5, func(config *Config) { config.RaftTimeout, config.idleTick = maxRaftTimeout, 3*time.Minute })
		for i := range c.members {
			c.start(i)
		}
		sleepInBubble(10 * maxRaftTimeout)
		leader := c.leader()
		down := []int{(leader + 1) % 5, (leader + 2) % 5}
		for _, i := range down {
			c.stop(i)
		}
		sleepInBubble(time.Until(time.UnixMilli(c.members[leader].View().Now()).Add(5*time.Minute + time.Second)))
		late := c.deposit("late")
		answers, err := c.members[leader].Submit(t.Context(), []*fsm.Command{late})
		if err != nil || !strings.Contains(fmt.Sprint(answers[0].Err), "time has stopped") {
			t.Fatalf("%+v, %v; want an answer that lets the sender try again", answers, err)
		}
		for _, i := range down {
			c.start(i)
		}
		sleepInBubble(30 * maxRaftTimeout)
		c.must(c.leader(), late)
	})
}

// One short history of the simulation checks safety and eventual progress. The full run has the long ones.
func TestSystemShortSimulation(t *testing.T) {
	simulate(t, newSimCommittee(t, 3, shortEpochs), eventful(simUsual), firstSeed(t), 0)
}
