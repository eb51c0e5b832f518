//go:build system

package cluster

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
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
		sleepInBubble(15 * time.Minute)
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
				stop, ended := make(chan struct{}), make(chan struct{})
				go func() {
					defer close(ended)
					for until := time.Now().Add(attackLasts); time.Now().Before(until); sleepInBubble(5 * time.Millisecond) {
						x.do(a)
					}
					close(stop)
				}()
				leader := c.leader()
				c.kill(leader)
				c.start(leader)
				running := slices.Clone(c.members[:nodes-1])
				written := len(c.write(stop, "attacked", running).acknowledged)
				<-ended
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

// attackLasts is the time of each attack. One member may end a leadership once in it.
const attackLasts = time.Second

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
