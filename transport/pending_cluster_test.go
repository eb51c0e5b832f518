//go:build system

package transport_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/inbox"
)

// signedBy returns a threshold command with the signatures of some admins.
func (c *threeNodes) signedBy(cmd any, life time.Duration, admins ...string) envelope.Envelope {
	c.t.Helper()
	var salt [16]byte
	_, _ = rand.Read(salt[:]) // it never fails
	e, err := c.Signer(admins[0]).BuildThreshold(cmd, salt, time.Now(), life)
	for _, who := range admins[1:] {
		if err == nil {
			e, err = c.Signer(who).AddSignature(e)
		}
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return e
}

func bankDeposit(reference string) *fsm.Deposit {
	return &fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 500}, Reference: reference}
}

// inbox reads what waits, as one principal, from some nodes or from all.
func (c *threeNodes) inbox(who string, nodes ...int) client.Inbox {
	c.t.Helper()
	in, err := c.Client(who, nodes...).Inbox(c.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	return in
}

// post gives a command to some nodes or to all, and checks how many signatures are missing then.
func (c *threeNodes) post(who string, e envelope.Envelope, missing int, nodes ...int) client.Posted {
	c.t.Helper()
	p, err := c.Client(who, nodes...).Post(c.Context(), e)
	if err != nil || p.Err != nil || p.Missing != missing || p.Submitted != (missing == 0) {
		c.t.Fatalf("posted as %s: %+v, %v", who, p, err)
	}
	return p
}

// TestSystemApprovals collects signatures on the nodes: one is down while the command is posted, and all are
// restarted before the second admin approves it.
func TestSystemApprovals(t *testing.T) {
	clock := new(stoppableClock)
	c := &threeNodes{clock: clock.now}
	c.found(t, nil)
	c.Stop(2)
	first := c.signedBy(bankDeposit("bank 1"), time.Hour, "alice")
	if p := c.post("alice", first, 1); p.Kept != 2 || len(p.Failed) != 1 {
		t.Errorf("posted %+v", p)
	}
	c.Restart(2)
	for _, i := range []int{0, 1} {
		c.Stop(i)
		c.Restart(i)
	}
	c.awaitReady()
	in := c.inbox("bob")
	if len(in.Commands) != 1 || !in.MaySign || in.Reader != "bob" || len(in.Failed) != 0 {
		t.Fatalf("inbox %+v", in)
	}
	waiting := in.Commands[0]
	if waiting.Command.Identity() != first.Identity() || !slices.Equal(waiting.Signers, []string{"alice"}) || !waiting.WaitsFor("bob") || waiting.WaitsFor("alice") {
		t.Errorf("waiting %+v", waiting)
	}
	second, err := c.Signer("bob").AddSignature(waiting.Command)
	if err != nil {
		t.Fatal(err)
	}
	if p := c.post("bob", second, 0); !p.Outcome.Accepted {
		t.Errorf("outcome %+v", p.Outcome)
	}
	for i := range c.Nodes {
		if in := c.inbox("carol", i); len(in.Commands) != 0 {
			t.Errorf("node %d still has %+v", i, in.Commands)
		}
	}
	// Somebody who comes later sees the outcome.
	late, err := c.Signer("carol").AddSignature(second)
	if err != nil {
		t.Fatal(err)
	}
	if p := c.post("carol", late, 0); p.Outcome.ID != first.Identity().String() {
		t.Errorf("outcome %+v", p.Outcome)
	}
	t.Run("at the same time on different nodes", c.approvedApart)
	t.Run("at the same time on all nodes", c.approvedTogether)
	t.Run("taken back", c.takenBack)
	t.Run("refused", func(t *testing.T) { c.notKept(t, clock) })
	t.Run("limits", c.inboxLimits)
}

// approvedApart: two admins approve at the same time, and each reaches another node. The next one who
// looks completes the command.
func (c *threeNodes) approvedApart(t *testing.T) {
	e := c.signedBy(bankDeposit("apart"), time.Hour, "alice", "bob")
	alice, bob := e, e
	alice.Signatures, bob.Signatures = e.Signatures[:1], e.Signatures[1:]
	c.post("alice", alice, 1, 0)
	c.post("bob", bob, 1, 1)
	in := c.inbox("carol")
	if len(in.Commands) != 1 || in.Commands[0].Missing() != 0 {
		t.Fatalf("inbox %+v", in)
	}
	c.post("carol", in.Commands[0].Command, 0)
}

// approvedTogether: two admins approve at the same time, and one of them would have been enough. Both see
// the same outcome.
func (c *threeNodes) approvedTogether(t *testing.T) {
	for range 5 {
		e := c.signedBy(bankDeposit(rand.Text()), time.Hour, "alice")
		c.post("alice", e, 1)
		var together sync.WaitGroup
		var outcomes [2]api.Outcome
		for i, who := range []string{"bob", "carol"} {
			signed, err := c.Signer(who).AddSignature(e)
			if err != nil {
				t.Fatal(err)
			}
			node := c.Client(who)
			together.Go(func() {
				p, err := node.Post(c.Context(), signed)
				if outcomes[i] = p.Outcome; err != nil || p.Err != nil || !p.Outcome.Accepted {
					t.Errorf("%s: %+v, %v", who, p, err)
				}
			})
		}
		together.Wait()
		if outcomes[0].Leaf != outcomes[1].Leaf {
			t.Errorf("two outcomes: %+v", outcomes)
		}
	}
}

// takenBack: a node that was away cannot revive a command that its author has taken back.
func (c *threeNodes) takenBack(t *testing.T) {
	e := c.signedBy(bankDeposit("mistake"), time.Hour, "alice")
	c.post("alice", e, 1)
	waiting := c.inbox("alice").Commands[0]
	if failed, err := c.Client("bob").Decline(c.Context(), waiting, "wrong account"); err != nil || len(failed) != 0 {
		t.Fatal(failed, err)
	}
	in := c.inbox("carol")
	if len(in.Commands) != 1 || in.Commands[0].WaitsFor("bob") || in.Commands[0].Declined[0].Reason != "wrong account" {
		t.Fatalf("after bob has declined: %+v", in)
	}
	if _, err := c.Client("alice", 0, 1).Decline(c.Context(), waiting, "bob is right"); err != nil {
		t.Fatal(err)
	}
	if len(c.inbox("carol", 2).Commands) != 1 || len(c.inbox("carol").Commands) != 0 {
		t.Error("a command that was taken back is still open")
	}
	if _, err := c.Client("alice", 0).Post(c.Context(), e); !client.IsCode(err, string(fsm.InvalidTransition)) {
		t.Errorf("signed again: %v", err)
	}
}

// notKept lists what a node does not keep, and who may not use the inbox.
func (c *threeNodes) notKept(t *testing.T, clock *stoppableClock) {
	good := c.signedBy(bankDeposit("bank 3"), time.Hour, "alice")
	forged := good
	forged.Signatures = slices.Clone(good.Signatures)
	forged.Signatures[0].Sig[3] ^= 1
	elsewhere := c.Signer("alice")
	elsewhere.Cluster[0] ^= 1
	foreign, err := elsewhere.BuildThreshold(bankDeposit("x"), [16]byte{1}, time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	later := c.Signer("alice")
	later.Era = "1-" + strings.Repeat("0", 64)
	otherEra, err := later.BuildThreshold(bankDeposit("x"), [16]byte{1}, time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	single, err := c.Signer("alice").Build(&fsm.Settle{Meter: meterA}, "0", 1, time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	unsigned := good
	unsigned.Signatures = nil
	for _, tt := range []struct {
		name, who string
		e         envelope.Envelope
		code      fsm.Code
	}{
		{"forged", "alice", forged, fsm.SignatureInvalid},
		{"another cluster", "alice", foreign, fsm.WrongCluster},
		{"another era", "alice", otherEra, fsm.WrongEra},
		{"expired", "alice", c.signedBy(bankDeposit("x"), -time.Minute, "alice"), fsm.Expired},
		{"one signature", "alice", single, fsm.InvalidTransition},
		{"unsigned", "alice", unsigned, fsm.MalformedPayload},
		{"signed by a provider", "alice", c.signedBy(bankDeposit("x"), time.Hour, "sunny"), fsm.Unauthorized},
		{"posted by a provider", "sunny", good, fsm.Unauthorized},
		{"posted by an auditor", "ada", good, fsm.Unauthorized},
	} {
		if _, err := c.Client(tt.who).Post(c.Context(), tt.e); !client.IsCode(err, string(tt.code)) {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
	c.post("alice", good, 1)
	for _, who := range []string{"sunny", "city", "oracle-a", nobody} {
		if in, err := c.Client(who).Inbox(c.Context()); err == nil || len(in.Commands) > 0 {
			t.Errorf("%q reads %+v, %v", who, in, err)
		}
	}
	if in := c.inbox("ada"); len(in.Commands) != 1 || in.MaySign {
		t.Errorf("an auditor reads %+v", in)
	}
	clock.limit.Store(new(time.Now())) // so that the command does not expire on its way
	short := c.signedBy(bankDeposit("short"), 2*time.Second, "bob")
	c.post("bob", short, 1)
	clock.limit.Store(nil)
	c.Until("the end of the short command", func() bool { return len(c.inbox("ada").Commands) == 1 })
}

// inboxLimits: an admin who fills her share does not affect the others, and can make room again.
func (c *threeNodes) inboxLimits(t *testing.T) {
	room := func() (err error) {
		for range inbox.MaxCommands + 1 {
			if _, err = c.Client("carol", 0).Post(c.Context(), c.signedBy(bankDeposit("x"), time.Hour, "carol")); err != nil {
				return err
			}
		}
		return nil
	}
	if err := room(); !client.IsCode(err, string(fsm.LimitExceeded)) {
		t.Fatalf("more than %d commands: %v", inbox.MaxCommands, err)
	}
	c.post("bob", c.signedBy(bankDeposit("bank 4"), time.Hour, "bob"), 1, 0)
	for _, p := range c.inbox("carol", 0).Commands {
		if slices.Contains(p.Signers, "carol") {
			if _, err := c.Client("carol", 0).Decline(c.Context(), p, "too many"); err != nil {
				t.Fatal(err)
			}
			break
		}
	}
	c.post("carol", c.signedBy(bankDeposit("y"), time.Hour, "carol"), 1, 0)
}

// A node keeps more bytes of one admin's commands than older nodes do, and refuses those beyond its own limit.
func TestSystemInboxLimitsBytes(t *testing.T) {
	c := start(t, nil)
	carol, long, kept := c.Client("carol", 0), strings.Repeat("a", 64), 0
	rows := make([]fsm.MeterRow, 200)
	for i := range rows {
		rows[i] = fsm.MeterRow{Meter: fmt.Sprintf("%064d", i), Provider: long, Payer: long, Capacity: 1, IntervalMs: 1_000, CountsFrom: 1}
	}
	for range inbox.MaxCommands {
		e := c.signedBy(&fsm.RegisterMeters{Market: energy, Meters: rows}, time.Hour, "carol")
		_, err := carol.Post(c.Context(), e)
		if client.IsCode(err, string(fsm.LimitExceeded)) {
			// The node counts the signatures too, which together are smaller than one such command.
			if kept > inbox.RoomBytes || kept < inbox.RoomBytes-2*len(e.Payload) {
				t.Errorf("refused after %d bytes, in commands of %d", kept, len(e.Payload))
			}
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		kept += len(e.Payload)
	}
	t.Errorf("the node kept all %d bytes", kept)
}

// approvals checks the raw answers about commands that wait for signatures.
func (s *story) approvals(t *testing.T) {
	e := s.signedBy(bankDeposit("bank 5"), time.Hour, "alice")
	body, err := json.Marshal(api.Posting{Envelope: api.EnvelopeOf(e)})
	if err != nil {
		t.Fatal(err)
	}
	if response, text := s.do(t, http.MethodPost, s.Nodes[0].URL+"/v1/pending", s.token(t, "alice"), body); response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s", response.Status, text)
	}
	var page api.PendingCommands
	s.get(t, "/v1/pending", nil, &page)
	if len(page.Commands) != 1 || page.Commands[0].ID != e.Identity().String() || page.Commands[0].Missing() != 1 {
		t.Errorf("pending %+v", page)
	}
	if response, text := s.do(t, http.MethodPost, s.Nodes[0].URL+"/v1/pending", s.token(t, "alice"), []byte("{")); response.StatusCode != http.StatusBadRequest {
		t.Errorf("not JSON: %s %s", response.Status, text)
	}
}

// longRegistration returns a command whose payload a list leaves out.
func longRegistration() *fsm.RegisterMeters {
	b := &fsm.RegisterMeters{Market: "energy"}
	for i := range 40 {
		b.Meters = append(b.Meters, fsm.MeterRow{Meter: fmt.Sprintf("roof-%03d", i), Provider: "pv-a", Capacity: 1000, Payer: "city", IntervalMs: 900_000})
	}
	return b
}

// A long command is listed without its payload, and is tried and signed by its id. One node lacks it.
func TestSystemLongCommandGoesByItsID(t *testing.T) {
	c := &threeNodes{}
	c.found(t, nil)
	long := c.signedBy(longRegistration(), time.Hour, "alice")
	c.post("alice", long, 1, 0, 1)
	c.post("alice", c.signedBy(bankDeposit("bank 1"), time.Hour, "alice"), 1)
	bob := c.Client("bob")

	list, err := bob.ListInbox(c.Context(), fsm.TypeRegisterMeters)
	if err != nil || len(list.Commands) != 1 || list.Commands[0].Whole || list.Commands[0].Size != len(long.Payload) {
		t.Fatalf("listed %+v, %v", list.Commands, err)
	}
	page, err := client.Read(c.Context(), c.Client("bob", 0), api.GetPending, url.Values{"id": {long.Identity().String()[:12]}})
	if err != nil || len(page.Commands) != 1 || page.Commands[0].Payload == "" {
		t.Fatalf("by its id: %+v, %v", page.Commands, err)
	}
	for node := range 3 {
		if _, err := c.Client("bob", node).Try(c.Context(), []envelope.Envelope{long}); err != nil {
			t.Errorf("the trial on node %d: %v", node, err)
		}
	}
	approved, err := c.Signer("bob").AddSignature(long)
	if err != nil {
		t.Fatal(err)
	}
	if p, err := bob.Post(c.Context(), approved); err != nil || p.Kept != 3 || !p.Submitted {
		t.Errorf("posted %+v, %v", p, err)
	}
}

// Several commands go in one request, up to the first that a node refuses.
func TestSystemPostSeveral(t *testing.T) {
	c := &threeNodes{}
	c.found(t, nil)
	list := []envelope.Envelope{
		c.signedBy(bankDeposit("bank 1"), time.Hour, "alice"), c.signedBy(longRegistration(), time.Hour, "alice"),
		c.signedBy(bankDeposit("bank 2"), time.Hour, "alice"), c.signedBy(bankDeposit("bank 3"), time.Hour, "alice"),
	}
	list[2].Signatures[0].Sig[0]++
	posted, err := c.Client("alice").PostSeveral(c.Context(), list)
	if err != nil || len(posted) != 2 || posted[1].Kept != 3 || posted[1].Missing != 1 || len(c.inbox("bob").Commands) != 2 {
		t.Fatalf("posted %+v, %v", posted, err)
	}
	for i := range posted {
		if list[i], err = c.Signer("bob").AddSignature(list[i]); err != nil {
			t.Fatal(err)
		}
	}
	posted, err = c.Client("bob").PostSeveral(c.Context(), list[:2])
	if err != nil || len(posted) != 2 || posted[1].Missing != 0 || posted[1].Command.Identity() != list[1].Identity() {
		t.Errorf("approved %+v, %v", posted, err)
	}
}
