package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

const aMonth = 30 * 24 * time.Hour

// A jumpingCommittee is a running committee of three whose clocks a test sets.
type jumpingCommittee struct {
	*committee
	clocks    *nodeClocks
	reading   func(ahead time.Duration) *fsm.Command
	confirmed time.Time // for the nodes that start next
	began     timeCheck
}

func withJumpingCommittee(t *testing.T, test func(t *testing.T, c *jumpingCommittee)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &jumpingCommittee{clocks: &nodeClocks{clocks: map[string]func() time.Time{}}}
		c.committee = newCommitteeInMemory(t, 3, func(config *Config) {
			calmRaft(config)
			c.clocks.use(config)
			config.ConfirmedTime = c.confirmed
		}).startAll()
		c.reading = c.registerMeter()
		c.must(0, c.reading(0))
		c.awaitAgreement()
		c.began = c.startTimeCheck(0)
		test(t, c)
	})
}

func (c *jumpingCommittee) setAhead(by time.Duration, nodes ...int) {
	for _, i := range nodes {
		c.clocks.set(c.nodeDir(i), func() time.Time { return time.Now().Add(by) })
	}
}

// boot stops nodes, and starts them with clocks that are ahead.
func (c *jumpingCommittee) boot(ahead time.Duration, nodes ...int) {
	for _, i := range nodes {
		c.stop(i)
	}
	c.setAhead(ahead, nodes...)
	for _, i := range nodes {
		c.start(i)
	}
}

// stands lets time pass, and requires that replicated time does not follow the clocks and that commands must wait.
func (c *jumpingCommittee) stands(d time.Duration) {
	c.t.Helper()
	sleepInBubble(d)
	for i, m := range c.members {
		if ahead := time.Until(time.UnixMilli(m.View().Now())); ahead > time.Second {
			c.t.Fatalf("the time of node %d is %s ahead", i, ahead)
		}
	}
	answers, err := c.members[0].Submit(c.t.Context(), []*fsm.Command{c.deposit("during the wait")})
	if err != nil {
		c.t.Fatal(err)
	}
	if _, again := errors.AsType[*Unavailable](answers[0].Err); !again {
		c.t.Errorf("a command during the wait gets %+v, want a request to send it again", answers[0])
	}
}

// goesOn requires that the committee accepts commands within some time, and has a time that is so far ahead of the test's.
func (c *jumpingCommittee) goesOn(within, ahead time.Duration) {
	c.t.Helper()
	leader := -1
	c.eventuallyIn(within, "the committee goes on", func() error {
		leader = slices.IndexFunc(c.members, func(m *member) bool { return m != nil && m.activeLeadership() != nil })
		if leader < 0 {
			return errors.New("no node takes commands")
		}
		if behind := time.Now().Add(ahead).Sub(time.UnixMilli(c.members[leader].View().Now())); behind > clockSlack {
			return fmt.Errorf("the time is %s behind", behind)
		}
		return nil
	})
	c.must(leader, c.reading(ahead))
	c.began.check(c.t, c.members[leader].View(), ahead)
}

// election is enough time for the first election after a start, with some ties.
const election = 15 * time.Second

// The leader and a follower jump for longer than a leader may be idle. The follower keeps its leader.
func TestLiveJumpOfMajority(t *testing.T) {
	withJumpingCommittee(t, func(t *testing.T, c *jumpingCommittee) {
		leader := c.leader()
		follower, term := c.other(leader), c.members[leader].raftTerm()
		c.setAhead(aMonth, leader, follower)
		c.stands(2 * time.Minute)
		doubt := c.members[follower].ClockDoubt()
		if doubt.Brief || doubt.Step.Round(time.Hour) != aMonth || (doubt.Waited+doubt.Left).Round(time.Minute) != 24*time.Hour {
			t.Errorf("the follower's doubt is %+v", doubt)
		}
		if s := c.members[follower].Status(); s.Term != term || slices.Contains(s.LocalAlarms, AlarmLeader) {
			t.Errorf("the follower is in term %d after %d, with the alarms %v", s.Term, term, s.LocalAlarms)
		}
		c.setAhead(0, leader, follower)
		c.goesOn(time.Second, 0)
	})
}

// Clocks that stay ahead are believed after a thirtieth of the excess.
func TestLastingJumpIsFollowed(t *testing.T) {
	withJumpingCommittee(t, func(_ *testing.T, c *jumpingCommittee) {
		const step = 30*time.Minute + clockSlack
		c.setAhead(step, 0, 1, 2)
		c.stands(50 * time.Second)
		c.goesOn(10*time.Second, step)
	})
}

// A leader whose clock alone is wrong stops nothing, also with a node down, and does not move the time ahead.
func TestDoubtingLeaderStampsKnownTime(t *testing.T) {
	withJumpingCommittee(t, func(t *testing.T, c *jumpingCommittee) {
		leader := c.leader()
		c.stop(c.other(leader))
		c.setAhead(aMonth, leader)
		c.awaitTicks(leader, 2)
		c.must(leader, c.reading(0))
		if ahead := time.Until(time.UnixMilli(c.members[leader].View().Now())); ahead.Abs() > time.Second {
			t.Errorf("replicated time is %s ahead", ahead)
		}
		if err := c.members[leader].Ready(); err != nil {
			t.Error(err)
		}
	})
}

// The node that stopped first receives ticks from before the outage. It must not take them for a sign that it stayed up.
func TestRestartAfterLongOutage(t *testing.T) {
	withJumpingCommittee(t, func(t *testing.T, c *jumpingCommittee) {
		c.stop(0)
		c.awaitTicks(1, 2)
		c.boot(aMonth, 0, 1, 2)
		began := time.Now()
		c.stands(20 * time.Second)
		for i, m := range c.members {
			if err := m.Ready(); err == nil || !strings.Contains(err.Error(), "30 days ahead") || !m.ClockDoubt().Brief {
				t.Errorf("node %d has the doubt %+v, and says: %v", i, m.ClockDoubt(), err)
			}
		}
		c.goesOn(briefDoubt+2*time.Second-time.Since(began), aMonth)
	})
}

func TestAllBootAheadForSeconds(t *testing.T) {
	withJumpingCommittee(t, func(_ *testing.T, c *jumpingCommittee) {
		c.boot(aMonth, 0, 1, 2)
		c.stands(20 * time.Second)
		c.setAhead(0, 0, 1, 2)
		c.goesOn(election, 0)
	})
}

// The node that stayed up contradicts the others by the time that it knows, also if its own clock has jumped with theirs.
func TestMajorityBootsAhead(t *testing.T) {
	for name, third := range map[string]time.Duration{"the third clock is right": 0, "the third clock has jumped too": aMonth} {
		t.Run(name, func(t *testing.T) {
			withJumpingCommittee(t, func(t *testing.T, c *jumpingCommittee) {
				c.stop(0)
				c.stop(1)
				c.setAhead(third, 2)
				c.boot(aMonth, 0, 1)
				c.stands(2 * briefDoubt)
				if doubt := c.members[0].ClockDoubt(); doubt.ContradictedBy != c.members[2].Name() || doubt.Left < 23*time.Hour {
					t.Errorf("the doubt is %+v", doubt)
				}
				c.boot(0, 2) // the contradiction outlasts the process that made it
				c.stands(10 * time.Second)
				c.setAhead(0, 0, 1)
				c.goesOn(election, 0)
			})
		})
	}
}

// A node that has seen the outage vouches for the others, so they do not wait.
func TestOutageOfMajorityNeedsNoWait(t *testing.T) {
	withJumpingCommittee(t, func(_ *testing.T, c *jumpingCommittee) {
		c.stop(0)
		c.stop(1)
		sleepInBubble(20 * time.Minute)
		c.boot(0, 0, 1)
		c.goesOn(election, 0)
	})
}

func TestConfirmedTimeEndsWait(t *testing.T) {
	withJumpingCommittee(t, func(_ *testing.T, c *jumpingCommittee) {
		follower := c.other(c.leader())
		c.setAhead(aMonth, 0, 1, 2)
		c.stands(10 * time.Second)
		c.confirmed = time.Now() // as of a flag that was forgotten a month ago
		c.boot(aMonth, follower)
		c.stands(2 * briefDoubt)
		c.confirmed = time.Now().Add(aMonth)
		c.boot(aMonth, follower)
		c.goesOn(election, aMonth)
	})
}

func TestTickConfirmsClock(t *testing.T) {
	withJumpingCommittee(t, func(_ *testing.T, c *jumpingCommittee) {
		leader := c.leader()
		c.setAhead(aMonth, 0, 1, 2)
		c.members[leader].Tick()
		c.goesOn(time.Second, aMonth)
	})
}
