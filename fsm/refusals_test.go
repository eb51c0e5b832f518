package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

func refusalIs(t testing.TB, got *Refusal, want string) {
	t.Helper()
	if summary(got) != want {
		t.Errorf("got %q (%v), want %q", summary(got), got, want)
	}
}

// gives sends a command and compares its outcome. A refusal must change no table.
func (r *rig) gives(want string, c *Command) {
	r.t.Helper()
	before := rowsOfState(r.m.state)
	refusal := r.send(c)[0].Refusal
	refusalIs(r.t, refusal, want)
	if refusal != nil && !slices.Equal(before, rowsOfState(r.m.state)) {
		r.t.Errorf("%s has changed the state", want)
	}
}

// The leader and the rule refuse these commands alike, whatever the state is.
func TestRefusalsBeforeTheLog(t *testing.T) {
	r := world(t)
	untitled, unplain := payment(1), strings.Repeat("a", maxReason+1)
	untitled.Title = "a\nb"
	reading := r.reading("m-2", 1, r.now)
	reading.Lane = "m/m-1"
	for _, tt := range []struct {
		command *Command
		want    string
	}{
		{r.sign("sunny", reading), "MeterMismatch other_lane"},
		{r.sign("alice", &Propose{DisbursementBody: untitled}), "MalformedPayload title out_of_range"},
		{r.sign("alice", &Amend{DisbursementBody: untitled}), "MalformedPayload title out_of_range"},
		{r.sign("alice", &Veto{Reason: unplain}), "MalformedPayload reason out_of_range"},
		{r.sign("alice", &Pause{Scope: "all", Reason: unplain}), "MalformedPayload reason out_of_range"},
		{r.sign("alice", &Pause{Scope: "some", Reason: "why"}), "MalformedPayload scope unsupported"},
		{r.sign("city", &Withdraw{Amount: amount(1), Payee: "a\x00b"}), "MalformedPayload payee out_of_range"},
		{r.sign("city", &Dispute{Market: "energy", Reason: oracle.NotOwed, Note: unplain}), "MalformedPayload note out_of_range"},
		{r.sign("city", &Agree{Market: "energy"}), "LimitExceeded disputes_per_command"},
	} {
		refusalIs(t, r.m.View().CheckRule(tt.command), tt.want)
		r.gives(tt.want, tt.command)
	}
	_, refusal := untitled.Content()
	refusalIs(t, refusal, "MalformedPayload title out_of_range")
}

func TestTimesOfCommands(t *testing.T) {
	r := world(t)
	single := func(ahead, life int64) *Command {
		return r.sign("city", &Withdraw{Header: Header{IssuedAt: r.now + ahead, ExpiresAt: r.now + ahead + life}, Amount: amount(1), Payee: "IBAN"})
	}
	multiple := func(life int64) *Command {
		return r.thresholdAs(&SetPayee{Payee: "acme", Address: "IBAN"}, func(_ *rig, _ *[16]byte, _ *string, issued, expires *int64) { *expires = *issued + life }, "alice", "bob")
	}
	r.gives("accepted", single(maxAheadMs, MaxSingleTTLMs))
	r.gives("TimestampSkew", single(maxAheadMs+1, 1))
	r.gives("Expired time_to_live", single(0, MaxSingleTTLMs+1))
	r.gives("Expired time_to_live", multiple(MaxThresholdTTLMs+1))
	r.gives("accepted", multiple(MaxThresholdTTLMs))
}

func TestEnvelopesThatNoFrameHolds(t *testing.T) {
	made := func(payloadType string, size, signatures int) envelope.Envelope {
		return envelope.Envelope{PayloadType: payloadType, Payload: bytes.Repeat([]byte("a"), size), Signatures: make([]envelope.Signature, signatures)}
	}
	deposit := TypeDeposit.PayloadType()
	small, _ := FromEnvelope(made(deposit, 1<<15, 1))
	room := 1<<15 + MaxCommandBytes - small.frameLen()
	for i, tt := range []struct {
		envelope envelope.Envelope
		want     string
	}{
		{made("text/plain", 1, 1), "MalformedPayload"},
		{made(deposit, 1, 0), "MalformedPayload"},
		{made(deposit, 1, envelope.MaxSignatures), "accepted"},
		{made(deposit, 1, envelope.MaxSignatures+1), "MalformedPayload"},
		{made(deposit, room, 1), "accepted"},
		{made(deposit, room+1, 1), "MalformedPayload"},
	} {
		if _, refusal := FromEnvelope(tt.envelope); summary(refusal) != tt.want {
			t.Errorf("case %d: got %v, want %s", i, refusal, tt.want)
		}
	}
	_, refusal := Unsigned(made("text/plain", 1, 0))
	refusalIs(t, refusal, "MalformedPayload")
}

func TestApprovals(t *testing.T) {
	r := world(t)
	r.people["stranger"] = testKey("stranger")
	v, payee := r.m.View(), &SetPayee{Payee: "acme", Address: "IBAN"}
	mixed := r.thresholdBy(payee, "alice", "sunny", "stranger", "bob")
	approvals, refusal := v.Approvals(mixed)
	refusalIs(t, refusal, "accepted")
	got := mapped(approvals, func(a Approval) string { return cmp.Or(a.Principal, summary(a.Refusal)) })
	if want := []string{"alice", "Unauthorized", "UnknownKey", "bob"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	refusalIs(t, v.CheckScope(mixed), "Unauthorized")
	refusalIs(t, v.CheckScope(r.thresholdBy(payee, "alice", "stranger")), "accepted")

	judged, unreadable := r.threshold(payee), r.envelope(TypeDeposit, []byte("{"), r.people["alice"])
	r.must(judged)
	r.gives("MalformedPayload", unreadable)
	for want, c := range map[string]*Command{
		"MalformedPayload":                   unreadable,
		"InvalidTransition one_signature":    r.sign("alice", &Pause{Scope: "all", Reason: "why"}),
		"NonceReplay judged":                 judged,
		"LimitExceeded disputes_per_command": r.threshold(&Resolve{Market: "energy"}),
	} {
		_, refusal := r.m.View().Approvals(c)
		refusalIs(t, refusal, want)
	}
}

func TestFlawsOfListsAndNames(t *testing.T) {
	for _, tt := range []refusalCase{
		{&Payout{Payouts: make([]PayoutRow, MaxPayouts+1)}, "LimitExceeded payouts"},
		{&RecordPayout{Reference: "wire", Results: []PayoutResult{{Result: "paid"}}}, "MalformedPayload results one_and_list"},
		{&RaiseRules{Rules: 2, Release: "Version 2"}, "MalformedPayload release out_of_range"},
		{&SetWitnesses{Required: 1}, "InvalidTarget " + reasonWitnesses},
	} {
		refusalIs(t, cmp.Or(CheckForm(tt.body, nil), &Flaw{}).Refusal, tt.want)
	}
}

func TestListsOfDisputes(t *testing.T) {
	r := world(t)
	for i := range int64(MaxDisputesPerCommand + 1) {
		r.credit("m-1", uint64(i)*1_000, r.now-(MaxDisputesPerCommand-i)*hour/8)
	}
	var rows []DisputedSettlement
	var numbers []uint64
	var resolutions []Resolution
	for n := uint64(1); n <= MaxDisputesPerCommand+1; n++ {
		rows, numbers, resolutions = append(rows, DisputedSettlement{Settlement: n}), append(numbers, n), append(resolutions, Resolution{Dispute: n})
	}
	dispute := func(who string, rows ...DisputedSettlement) *Command {
		return r.sign(who, &Dispute{Market: "energy", Reason: oracle.NotOwed, Disputes: rows})
	}
	agree := func(numbers ...uint64) *Command { return r.sign("city", &Agree{Market: "energy", Disputes: numbers}) }
	resolve := func(list ...Resolution) *Command { return r.threshold(&Resolve{Market: "energy", Resolutions: list}) }

	const tooMany = "LimitExceeded disputes_per_command"
	r.must(r.sign("city", &Withdraw{Amount: amount(r.balance("payer/city")), Payee: "IBAN"}))
	r.gives("InsufficientFunds bond", dispute("city", rows[0]))
	r.gives(tooMany, dispute("oracle-a", rows...))
	r.gives("accepted", dispute("oracle-a", rows[:MaxDisputesPerCommand]...))
	r.gives(tooMany, agree(numbers...))
	r.gives("MalformedPayload disputes not_ascending", agree(1, 1))
	r.gives("accepted", agree(numbers[:MaxDisputesPerCommand]...))
	r.gives(tooMany, resolve(resolutions...))
	r.gives("MalformedPayload resolutions not_ascending", resolve(resolutions[0], resolutions[0]))
	r.gives("accepted", resolve(resolutions[:MaxDisputesPerCommand]...))
}

func TestRefusalsOfPrincipalsAndKeys(t *testing.T) {
	r := world(t)
	withScopes := func(n int) *Command {
		b := r.registration("dora", "payer")
		b.Scopes = slices.Repeat([]string{ScopeRead}, n)
		return r.threshold(b)
	}
	r.gives("InvalidTransition registered", r.threshold(r.registration("sunny", "provider")))
	r.gives("LimitExceeded scopes", withScopes(MaxScopes+1))
	r.gives("accepted", withScopes(MaxScopes))
	r.gives("NotFound key", r.threshold(&RevokePrincipalKey{Key: [16]byte{1}}))
	r.gives("InvalidTransition registered", r.sign("sunny", r.rotation("sunny", r.people["windy"], 1)))

	r.must(r.threshold(r.keyRegistration("sunny", testKey("meter"), "submit_reading")))
	wide, _ := r.m.state.keyNamed(keyIDFor(r.people["sunny"]))
	narrow, _ := r.m.state.keyNamed(keyIDFor(testKey("meter")))
	if !wide.MayRevoke(narrow) || narrow.MayRevoke(wide) {
		t.Error("only the wider key may revoke the other one")
	}
}

func TestPrincipalsAreLimited(t *testing.T) {
	r := world(t)
	for s := r.m.state; s.principals.Len() < MaxPrincipals-1; {
		s.addPrincipal(fmt.Sprint("auditor-", s.principals.Len()), genesis.RoleAuditor)
	}
	r.must(r.threshold(r.registration("last", "provider")))
	r.gives("LimitExceeded principals", r.threshold(r.registration("another", "provider")))
}

func TestChangesOfTheCommitteeAreLimited(t *testing.T) {
	r := newRig(t, func(g *genesis.Genesis) { g.Nodes = append(g.Nodes, newNode("node-d", 3), newNode("node-e", 4)) })
	remove := &RemoveNodes{Nodes: []string{"node-d", "node-e"}, Faulty: new(uint32(0))}
	for range MaxSeats {
		r.must(r.threshold(remove), r.threshold(&CancelReplacement{Node: "node-d"}))
	}
	r.gives("LimitExceeded changes", r.threshold(remove))
}

func TestRefusalsOfLostPayouts(t *testing.T) {
	r := world(t)
	r.pass(1)
	r.begin(r.nextEra())
	r.tick()
	lost := func(result, payee string) *Command {
		return r.threshold(&RecordPayout{Reference: "lost", Result: result, PaymentTerms: PaymentTerms{"payer/city", amount(1), payee}})
	}
	r.gives("MalformedPayload result unsupported", lost("unknown", "IBAN"))
	r.gives("MalformedPayload payee out_of_range", lost("paid", "a\x00b"))
	r.gives("accepted", lost("paid", strings.Repeat("a", treasury.MaxPayee)))
}

func TestErasWithWrongProofsAreRefused(t *testing.T) {
	r := replaced(t)
	r.pass(1)
	usedLogKey := r.signEraWith(new(noise), r.nextEra().Era) // the same draws as for the genesis
	forged := r.nextEra(func(e *genesis.Era) { e.LogSignatures[0][0] ^= 1 })
	good := r.nextEra()
	r.cosignerSeats = r.cosignerSeats[:1]
	oneCosigner := r.nextEra()
	for e, want := range map[*genesis.SignedEra]EraFault{good: "", usedLogKey: EraUsedNode, forged: EraOtherCheckpoint, oneCosigner: EraOtherCheckpoint} {
		if fault := faultOf(r.twin(), e); fault != want {
			t.Errorf("got %q, want %q", fault, want)
		}
	}
}

func TestErasNeedSeats(t *testing.T) {
	r := newRig(t)
	r.tick()
	for over, want := range []EraFault{"", EraNoSeats} {
		for n := len(r.m.state.members); n < MaxSeats-3+over; n++ { // the era has three nodes
			r.must(r.threshold(r.replacement("node-c", newNode(fmt.Sprint("node-", n), n))))
		}
		r.tick()
		if fault := faultOf(r.twin(), r.nextEra()); fault != want {
			t.Errorf("after %d seats: %q, want %q", len(r.m.state.members), fault, want)
		}
	}
}

// New does not rely on the checks of package genesis.
func TestNewAppliesTheRules(t *testing.T) {
	for want, change := range map[string]func(g *genesis.Signed){
		"market energy: MalformedPayload":    func(g *genesis.Signed) { g.Markets[0].Stage = "dead" },
		"principal alice: InvalidTransition": func(g *genesis.Signed) { g.Principals = append(g.Principals, g.Principals[0]) },
		"weight of oracle-a: LimitExceeded":  func(g *genesis.Signed) { g.OracleWeights[0].Weight = oracle.MaxWeight + 1 },
	} {
		g := newRig(t).genesis
		change(g)
		if _, err := New(g); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	_, _, refusal := SilentOracles(newRig(t).genesis.Markets[0], []genesis.OracleWeight{{Market: "energy", Oracle: "a", Weight: oracle.MaxWeight + 1}})
	refusalIs(t, refusal, "LimitExceeded weight")
}
