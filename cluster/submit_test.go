package cluster

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
)

// A command that is sent again, later or at the same time, on any node, takes effect once
// and gets the same outcome.
func TestResend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		cmd := c.deposit("once")
		first := c.must(0, cmd)[0].Outcome.Record()
		for i := range c.members {
			if got := c.must(i, reparse(t, cmd))[0].Outcome.Record(); !bytes.Equal(got, first) {
				t.Errorf("node %d returned another outcome", i)
			}
		}

		twice := c.deposit("twice")
		outcomes := make([][]byte, 6)
		var wait sync.WaitGroup
		for i := range outcomes {
			copied := reparse(t, twice)
			wait.Add(1)
			go func() {
				defer wait.Done()
				answers, err := c.members[i%3].Submit(t.Context(), []*fsm.Command{copied})
				if err != nil || answers[0].Outcome == nil {
					t.Errorf("submit %d: %v %+v", i, err, answers)
					return
				}
				outcomes[i] = answers[0].Outcome.Record()
			}()
		}
		wait.Wait()
		for i := range outcomes {
			if !bytes.Equal(outcomes[i], outcomes[0]) {
				t.Errorf("submit %d has another outcome", i)
			}
		}
		c.awaitAgreement()
		if got := c.balance(0); got != 2_000 {
			t.Errorf("balance %d, want 2000", got)
		}
		o, _, err := c.members[2].Outcome(twice.Identity())
		if err != nil || o == nil || !bytes.Equal(o.Record(), outcomes[0]) {
			t.Errorf("the index of node 2 returned %+v, %v", o, err)
		}
	})
}

// The leader is not suspected of withholding a command that it never logged: one that it
// refused after the client had disconnected, or one that it cannot read.
func TestRefusedIsNotWithheld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		leader := c.leader()
		follower := c.members[c.other(leader)]
		forged := c.deposit("forged")
		forged.Sigs[0][0] ^= 1
		gone, disconnect := context.WithCancel(t.Context())
		disconnect()
		answers, err := follower.Submit(gone, []*fsm.Command{forged})
		if err != nil || answers[0].Refusal == nil || answers[0].Refusal.Code != fsm.SignatureInvalid {
			t.Errorf("the forged command: %+v, %v", answers, err)
		}
		foreign := &fsm.Command{Type: 999, KeyIDs: forged.KeyIDs, Sigs: forged.Sigs, Payload: forged.Payload}
		answer := follower.forward(t.Context(), c.members[leader].Name(), []*fsm.Command{foreign})[0]
		if _, unavailable := errors.AsType[*Unavailable](answer.Err); !unavailable {
			t.Errorf("the unreadable command: %+v", answer)
		}
		if n := follower.forwards.len(); n != 0 {
			t.Errorf("%d commands are still expected from the leader", n)
		}
	})
}

// A command that was applied before it was forwarded once more does not raise an alarm
// about the leader.
func TestAppliedIsNotOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		follower := c.members[c.other(c.leader())]
		applied, withheld := c.deposit("applied"), c.deposit("withheld")
		c.must(c.leader(), applied)
		c.awaitAgreement()
		long := time.Now().Add(-2 * forwardTimeout)
		to := leaderTerm{"node-x", 7}
		follower.forwards.add([]*fsm.Command{applied, withheld}, to, long)
		late := follower.unapplied(follower.forwards.overdue(to, time.Now()))
		if !slices.Equal(late, []overdueCommand{{withheld.Identity(), withheld.Name()}}) {
			t.Errorf("overdue are %v, want %v", late, withheld.Identity())
		}
	})
}

// The leader refuses on admission every command that the state would refuse before using
// its nonce, and commands that are certain to be refused by their own rule. Such a command leaves no trace.
func TestAdmissionRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		forged := c.deposit("forged")
		forged.Sigs[1][0] ^= 1
		alone := c.command(fsm.Deposit{
			ThresholdHeader: c.threshold(), Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1}, Reference: "alone",
		}, "deposit", "alice")
		everything := []fsm.AttestedRange{{From: 1, To: 1024}}
		cases := []struct {
			name string
			cmd  *fsm.Command
			want fsm.Code
		}{
			{"forged", forged, fsm.SignatureInvalid},
			{"below the threshold", alone, fsm.Unauthorized},
			{"outside the key's scope", c.command(fsm.Attest{Header: c.single("sunny", "0"), Market: "energy", Ranges: everything}, "attest", "sunny"), fsm.Unauthorized},
			{"readings that do not exist", c.command(fsm.Attest{Header: c.single("oracle-a", "0"), Market: "energy", Ranges: everything}, "attest", "oracle-a"), fsm.NotFound},
			{"an unknown market", c.command(fsm.SubmitReading{Header: c.single("sunny", "0"), Market: "water", Meter: "m-1"}, "submit_reading", "sunny"), fsm.NotFound},
			{"an unknown meter", c.command(fsm.SubmitReading{Header: c.single("sunny", "0"), Market: "energy", Meter: "m-1"}, "submit_reading", "sunny"), fsm.MeterMismatch},
			{"an invalid text", c.command(fsm.Veto{Header: c.single("alice", "0"), Reason: strings.Repeat("x", 50_000)}, "veto", "alice"), fsm.MalformedPayload},
		}
		before := c.members[0].View().Commands()
		for _, tc := range cases {
			for i := range c.members {
				answers, err := c.members[i].Submit(t.Context(), []*fsm.Command{reparse(t, tc.cmd)})
				if err != nil {
					t.Fatal(err)
				}
				a := answers[0]
				if a.Refusal == nil || a.Refusal.Code != tc.want || a.Outcome != nil {
					t.Errorf("%s at node %d: %+v, want %s", tc.name, i, a, tc.want)
				}
				if o, _, err := c.members[i].Outcome(tc.cmd.Identity()); o != nil || err != nil {
					t.Errorf("%s is logged: %v, %v", tc.name, o, err)
				}
			}
		}
		// The forged command does not affect the genuine one.
		forged.Sigs[1][0] ^= 1
		c.must(1, reparse(t, forged))
		c.awaitAgreement()
		if got := c.members[0].View().Commands(); got != before+1 {
			t.Errorf("%d commands are logged, want 1", got-before)
		}
	})
}

// One invalid command does not affect the others in its request.
func TestMixedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		commands := c.deposits("mixed", 300)
		commands[100].Sigs[0][5] ^= 1
		answers, err := c.members[1].Submit(t.Context(), commands)
		if err != nil {
			t.Fatal(err)
		}
		for i, a := range answers {
			if (a.Refusal != nil) != (i == 100) || (a.Outcome != nil) == (i == 100) || a.ID != commands[i].Identity() {
				t.Errorf("command %d: %+v", i, a)
			}
		}
	})
}

// Somebody else may also sign a payload that names no signer. This second command is
// refused and its nonce is used. The identity still has its first outcome, so that nobody
// can make a command that took effect look refused.
func TestFirstOutcomeOfAnIdentityStands(t *testing.T) {
	c := newCommittee(t)
	r := newTestReplica(t, c)
	pause := fsm.Pause{Header: c.single("alice", "0"), Scope: "treasury", Reason: "a test"}
	own, others := c.command(pause, "pause", "alice"), c.command(pause, "pause", "bob")
	r.ApplyBatch([]*raft.Log{
		command(1, 2, 2, c.tick(r.view.Load(), false)),
		command(2, 2, 2, &fsm.Entry{Number: 2, At: time.Now().UnixMilli(), Commands: []*fsm.Command{own}}),
		command(3, 2, 2, &fsm.Entry{Number: 3, At: time.Now().UnixMilli(), Commands: []*fsm.Command{others}}),
	})
	if n := r.journal.OutcomeCount(); n != 2 || own.Identity() != others.Identity() {
		t.Fatalf("%d outcomes of %s and %s", n, own.Identity(), others.Identity())
	}
	second, err := r.journal.Outcome(1)
	if err != nil {
		t.Fatal(err)
	}
	if o, err := fsm.ParseOutcome(second); err != nil || o.Refusal == nil || o.Unconsumed {
		t.Fatalf("the other's command was not refused with its nonce consumed: %v, %v", o, err)
	}
	o, err := (&Node{journal: r.journal, replica: r}).outcome(own.Identity())
	if err != nil || o == nil || o.Ordinal != 0 || o.Refusal != nil {
		t.Errorf("the outcome is %+v, %v", o, err)
	}
}
