package cluster

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/tallyvault/tallyvault/fsm"
)

// A follower that gets no answer blames its leader only for a command that the leader had to log.
func TestForwardWithoutAnswer(t *testing.T) {
	for _, tc := range []struct {
		name   string
		nodes  int
		admins []string
		blamed bool
	}{
		{"too few signatures, f = 0", 3, []string{"alice"}, false},
		{"too few signatures, f = 1", 5, []string{"alice"}, false},
		{"a valid command", 3, []string{"alice", "bob"}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, tc.nodes).startAll()
				leader := c.leader()
				name, follower := c.members[leader].Name(), c.members[c.other(leader)]
				cmd := c.command(fsm.Deposit{
					ThresholdHeader: c.threshold(), Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1}, Reference: "lost",
				}, "deposit", tc.admins...)

				commands := []*fsm.Command{cmd}
				follower.forwards.add(commands, follower.termOf(name), follower.config.Clock())
				lost := forwardFailed(commands, errors.New("the connection broke"))[0]
				answer := follower.checkAnswer(t.Context(), name, cmd, lost)
				if _, unknown := errors.AsType[*UnknownOutcome](answer.Err); !unknown {
					t.Errorf("the sender gets %+v, although the leader's state may differ", answer)
				}

				pause(t.Context(), forwardTimeout+3*forwardCheckInterval)
				if alarms := follower.Status().LocalAlarms; slices.Contains(alarms, AlarmForward) != tc.blamed {
					t.Errorf("the follower's alarms are %v; the leader is to blame: %t", alarms, tc.blamed)
				}
			})
		})
	}
}
