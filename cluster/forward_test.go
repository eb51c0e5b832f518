package cluster

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/tallyvault/tallyvault/fsm"
)

// The time for the bytes of a long call is over when the call has ended.
func TestLongCallGivesTheLeaderNoTimeAfterItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3)
		c.prepare = makeCallsChangeable
		leader := c.startAll().leader()
		other := c.other(leader)
		follower := &liar{c.members[other], c, other}
		follower.answerOwnCalls("", pathSubmit, func(*http.Request) []byte { return nil })
		commands := c.deposits("withheld", 300)
		if long := longestTransfer(commands); long < 5*dutyCheck {
			t.Fatalf("the call may take only %s", long)
		}
		follower.forward(t.Context(), c.members[leader].Name(), commands)
		sleepInBubble(forwardTimeout + 3*dutyCheck)
		if alarms := follower.Status().LocalAlarms; !slices.Contains(alarms, AlarmForward) {
			t.Errorf("the follower's alarms are %v", alarms)
		}
	})
}

// A follower that gets no answer blames its leader only for a command that the leader had to log.
func TestForwardWithoutAnswer(t *testing.T) {
	const valid, forged = true, false
	for _, tc := range []struct {
		name   string
		nodes  int
		copies []bool // of one command, in the order in which they are sent
		blamed bool
	}{
		{"forged twice", 3, []bool{forged, forged}, false},
		{"forged, with f = 1", 5, []bool{forged}, false},
		{"valid between forged copies", 3, []bool{forged, valid, forged}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, tc.nodes)
				c.prepare = makeCallsChangeable
				leader := c.startAll().leader()
				other := c.other(leader)
				follower := &liar{c.members[other], c, other}
				follower.answerOwnCalls("", pathSubmit, func(*http.Request) []byte { return nil })

				deposit := c.deposit("lost")
				for _, isValid := range tc.copies {
					cmd := reparse(t, deposit)
					if !isValid {
						cmd.Sigs[1][0] ^= 1
					}
					answer := follower.forward(t.Context(), c.members[leader].Name(), []*fsm.Command{cmd})[0]
					if _, unknown := errors.AsType[*UnknownOutcome](answer.Err); !unknown {
						t.Errorf("the sender gets %+v, although the leader's state may differ", answer)
					}
				}

				sleepInBubble(forwardTimeout + 3*dutyCheck)
				if alarms := follower.Status().LocalAlarms; slices.Contains(alarms, AlarmForward) != tc.blamed {
					t.Errorf("the follower's alarms are %v; the leader is to blame: %t", alarms, tc.blamed)
				}
			})
		})
	}
}

// A command that was valid when it was sent stays watched, even if the state refuses it when the call fails.
func TestForwardThatExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3)
		c.prepare = makeCallsChangeable
		leader := c.startAll().leader()
		other := c.other(leader)
		follower := &liar{c.members[other], c, other}
		header := c.threshold()
		header.ExpiresAt = header.IssuedAt + 2_000
		withheld := c.command(fsm.Deposit{
			ThresholdHeader: header, Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1}, Reference: "withheld",
		}, "deposit", "alice", "bob")
		follower.answerOwnCalls("", pathSubmit, func(*http.Request) []byte {
			sleepInBubble(outcomeTimeout)
			return nil
		})
		follower.forward(t.Context(), c.members[leader].Name(), []*fsm.Command{withheld})
		if follower.View().Check(withheld) == nil {
			t.Fatal("the withheld command is still valid")
		}
		if watched := follower.forwards.len(); watched != 1 {
			t.Errorf("%d commands are watched, want 1", watched)
		}
	})
}

// A gap in the journal may have the outcome of a forwarded command, so the follower judges only when it is closed.
func TestForwardIsJudgedAfterTheBackfill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3)
		c.prepare = makeCallsChangeable
		leader := c.startAll().leader()
		other := c.other(leader)
		follower := &liar{c.members[other], c, other}
		follower.answerOwnCalls("", pathSubmit, func(*http.Request) []byte { return nil })
		follower.forward(t.Context(), c.members[leader].Name(), []*fsm.Command{c.deposit("withheld")})
		blames := func() bool { return slices.Contains(follower.Status().LocalAlarms, AlarmForward) }

		r := follower.replica
		r.mu.Lock()
		r.setGap(&journalGap{target: r.view.Load()})
		r.mu.Unlock()
		sleepInBubble(forwardTimeout + 3*dutyCheck)
		if blames() {
			t.Error("the follower blames its leader before it has all outcomes")
		}

		r.gapChanged.fire() // starts the backfill
		sleepInBubble(3 * dutyCheck)
		if !blames() {
			t.Error("the follower has forgotten the withheld command")
		}
	})
}

func (f *forwardedCommands) len() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.sent)
}
