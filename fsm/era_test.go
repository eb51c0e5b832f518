package fsm

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/treasury"
)

// After a recovery, the new nodes continue with all balances, nonces and keys, and the old
// ones count no more. Old checkpoints are still verified by the old policy.
func TestNewEraContinues(t *testing.T) {
	r := world(t)
	r.must(r.sign("sunny", r.reading("m-1", 1_000, r.now)))
	r.must(r.sign("city", &Withdraw{Amount: amount(70), Payee: "IBAN 1"}))
	r.pass(2)
	before, city := r.m.View(), r.balance("payer/city")
	old := before.Policy()
	result := r.begin(r.nextEra())
	v := r.m.View()
	if v.Number() != before.Number() || result.FirstLeaf != before.TreeSize() || r.balance("payer/city") != city {
		t.Errorf("entry %d, leaf %d, balance %d", v.Number(), result.FirstLeaf, r.balance("payer/city"))
	}
	if v.PolicyAt(before.TreeSize()).Hash() != old.Hash() || v.PolicyAt(before.TreeSize()+1).Hash() != r.genesis.Policy().Hash() || v.Policy().Origin == old.Origin {
		t.Error("the policies around the beginning of the era are others")
	}
	if o := r.send(r.sign("city", &Withdraw{Amount: amount(5), Payee: "IBAN 1"}))[0]; o.Refusal == nil || o.Refusal.Code != Paused {
		t.Errorf("a withdrawal after a recovery: %v", o.Refusal)
	}
	r.pass(6)
	r.must(r.threshold(&Unpause{Scope: "all"}), r.sign("sunny", r.reading("m-1", 2_000, r.now)))
	r.pass(6)
	if v := r.m.View(); v.Final().Size <= before.TreeSize() || len(v.Alarms()) > 0 {
		t.Errorf("the newest final cut has %d leaves, alarms %v", v.Final().Size, v.Alarms())
	}
	if again := r.replay().View(); again.Digest() != r.m.View().Digest() || again.Root() != r.m.View().Root() {
		t.Error("a replay across the era gives another state")
	}
	if err := r.m.state.consistent(); err != nil {
		t.Error(err)
	}
}

// Commands and clock statements of the old era count no more.
func TestOldEraIsOver(t *testing.T) {
	r := world(t)
	r.tick()
	late := r.sign("sunny", r.reading("m-1", 1_000, r.now))
	clocks := r.clockStatements()
	r.begin(r.nextEra())
	if o := r.send(late)[0]; o.Refusal == nil || o.Refusal.Code != WrongEra || !o.Unconsumed {
		t.Errorf("a command of the old era: %v", o.Refusal)
	}
	if !r.apply(&Entry{ClockStatements: clocks}).Refused {
		t.Error("a tick with clocks of the old nodes took effect")
	}
}

// A node that received an era file by hand needs no recovery keys. Others refuse it.
func TestEraByHand(t *testing.T) {
	r := world(t)
	r.tick()
	e := r.nextEra(func(e *genesis.Era) { e.RecoverySigners = nil })
	if fault := faultOf(r.twin(), e); fault != EraOtherRecovery {
		t.Errorf("without recovery keys: %q", fault)
	}
	r.m.state.given = r.genesis.InEra(e)
	r.begin(e)
	r.pass(1)
	if restore(t, r, r.m.View()).View().Digest() != r.m.View().Digest() {
		t.Error("a snapshot has another state")
	}
	r.genesis = r.genesis.Founding()
	if _, _, err := ReadSnapshot(r.genesis, bytes.NewReader(snapshotOf(t, r.m.View()))); err == nil {
		t.Error("a machine that does not know the file accepts a snapshot of its era")
	}
}

func faultOf(m *Machine, e *genesis.SignedEra) EraFault {
	before := m.View().Digest()
	_, err := m.BeginEra(e)
	if m.View().Digest() != before && err != nil {
		return "changed"
	}
	refused, ok := errors.AsType[*EraError](err)
	if !ok {
		return ""
	}
	return refused.Fault
}

func TestErasAreRefused(t *testing.T) {
	r := world(t)
	r.pass(3)
	good := r.nextEra()
	for name, c := range map[string]struct {
		change func(e *genesis.Era)
		fault  EraFault
	}{
		"another cluster": {func(e *genesis.Era) {
			e.Cluster[0] ^= 1
			e.Checkpoint = string(r.noteOf(e, 2))
		}, EraOtherCluster},
		"a leaf less":              {func(e *genesis.Era) { e.Start.Size-- }, EraOtherStart},
		"another root":             {func(e *genesis.Era) { e.Start.Root[0] ^= 1 }, EraOtherStart},
		"another entry":            {func(e *genesis.Era) { e.Start.Entry++ }, EraOtherStart},
		"a checkpoint of no cut":   {func(e *genesis.Era) { e.Checkpoint = string(r.noteOf(e, 2)) }, EraOtherCheckpoint},
		"a signature too many":     {func(e *genesis.Era) { e.LogSignatures = make([][64]byte, 1) }, EraOtherCheckpoint},
		"one recovery key":         {func(e *genesis.Era) { e.RecoverySigners = e.RecoverySigners[:1] }, EraOtherRecovery},
		"a foreign recovery key":   {func(e *genesis.Era) { e.RecoverySigners[1] = newNode("node-x", 1).RecoverySigner() }, EraOtherRecovery},
		"the name of an old node":  {func(e *genesis.Era) { e.Nodes[0] = newNode("node-c", 0) }, EraUsedNode},
		"the key of a principal":   {func(e *genesis.Era) { e.Nodes[0].SealingKey = publicOf(testKey("alice")) }, EraUsedNode},
		"the old sealing key":      {func(e *genesis.Era) { e.Nodes[0].SealingKey = publicOf(testKey("node-a sealing")) }, EraUsedNode},
		"a new key for a stranger": {func(e *genesis.Era) { e.AdminKeys = []genesis.AdminKey{r.adminKey("mallory", "new")} }, EraOtherAdmin},
		"a new key for a provider": {func(e *genesis.Era) { e.AdminKeys = []genesis.AdminKey{r.adminKey("sunny", "new")} }, EraOtherAdmin},
		"a used key for an admin":  {func(e *genesis.Era) { e.AdminKeys = []genesis.AdminKey{r.adminKey("alice", "bob")} }, EraOtherAdmin},
		"nothing wrong":            {func(*genesis.Era) {}, ""},
		"a new key for an admin":   {func(e *genesis.Era) { e.AdminKeys = []genesis.AdminKey{r.adminKey("alice", "new")} }, ""},
		"all recovery keys, and so": {func(e *genesis.Era) {
			e.RecoverySigners = append(e.RecoverySigners, r.m.state.members[2].RecoverySigner())
		}, ""},
	} {
		if fault := faultOf(r.twin(), r.nextEra(c.change)); fault != c.fault {
			t.Errorf("%s: %q, want %q", name, fault, c.fault)
		}
	}
	unsigned := *good
	unsigned.Envelope.Signatures = good.Envelope.Signatures[:4]
	if fault := faultOf(r.twin(), &unsigned); fault != EraUnsigned {
		t.Errorf("without a signature: %q", fault)
	}
	other := r.nextEra(func(e *genesis.Era) { e.Reason = "another recovery" })
	r.begin(good)
	for name, e := range map[string]*genesis.SignedEra{"the same file again": good, "another era of the same number": other} {
		if fault := faultOf(r.twin(), e); fault != EraNotNext {
			t.Errorf("%s: %q", name, fault)
		}
	}
}

// noteOf returns a checkpoint that the committee cosigned, but that is no cut.
func (r *rig) noteOf(e *genesis.Era, size uint64) []byte {
	r.t.Helper()
	cut := Cut{Size: size}
	if e.Cluster == r.genesis.Cluster {
		return r.note(cut)
	}
	cp := proof.Checkpoint{Origin: (&genesis.Signed{Cluster: e.Cluster}).Origin(), Size: size}
	line, err := proof.SignLog(cp.Origin, logKey(r.t, 0), cp)
	if err != nil {
		r.t.Fatal(err)
	}
	return proof.Assemble(cp, line, nil)
}

func (r *rig) adminKey(principal, key string) genesis.AdminKey {
	possession := genesis.Possession{Cluster: r.genesis.Cluster, Principal: principal, Role: genesis.RoleAdmin, Key: publicOf(testKey(key))}
	return genesis.AdminKey{Principal: principal, PublicKey: possession.Key, Proof: possession.Prove(testKey(key))}
}

// An admin who lost her key gets a new one. Then nobody can end the pause at once, so that
// the owner of the old key can object.
func TestEraReplacesAdminKeys(t *testing.T) {
	r := world(t)
	r.tick()
	r.begin(r.nextEra(func(e *genesis.Era) { e.AdminKeys = []genesis.AdminKey{r.adminKey("alice", "alice 2")} }))
	r.tick()
	if o := r.send(r.threshold(&Unpause{Scope: "all"}))[0]; o.Refusal == nil || o.Refusal.Code != KeyRevoked {
		t.Errorf("with the old key: %v", o.Refusal)
	}
	r.people["alice"] = testKey("alice 2")
	if o := r.send(r.threshold(&Unpause{Scope: "all"}))[0]; o.Refusal == nil || o.Refusal.Code != Paused || o.Refusal.Field("until") == "" {
		t.Errorf("at once: %v", o.Refusal)
	}
	r.pass(int(r.genesis.RecoveryPause()))
	r.must(r.threshold(&Unpause{Scope: "all"}))
}

// Nobody knows whether a withdrawal was paid before the accident. So it can be neither paid
// nor recalled until somebody records the result, with the reference on the bank statement.
func TestWithdrawalsAreInDoubt(t *testing.T) {
	r := world(t)
	var ids [3]Identity
	for i := range ids {
		ids[i] = r.must(r.sign("city", &Withdraw{Amount: amount(uint64(10 + i)), Payee: "IBAN 1"}))[0].ID
	}
	r.must(r.threshold(&Payout{Withdrawal: ids[2], Reference: "known"}))
	r.tick()
	r.begin(r.nextEra())
	r.tick()
	r.must(r.threshold(&Unpause{Scope: "all"}))
	for _, id := range ids {
		if w, _ := r.m.View().Book().Withdrawal([32]byte(id)); w.State.String() != "unknown" {
			t.Errorf("withdrawal of %v is %s", w.Amount, w.State)
		}
		for _, c := range []*Command{r.sign("city", &CancelWithdrawal{Withdrawal: id}), r.threshold(&Payout{Withdrawal: id, Reference: "again"})} {
			if o := r.send(c)[0]; o.Refusal == nil || o.Refusal.Code != InvalidTransition {
				t.Errorf("%s: %v", c.Type, o.Refusal)
			}
		}
	}
	if o := r.send(r.threshold(&RecordPayout{Withdrawal: ids[0], Reference: "known", Result: "paid"}))[0]; o.Refusal == nil {
		t.Error("one transfer paid two withdrawals")
	}
	r.must(
		r.threshold(&RecordPayout{Withdrawal: ids[0], Reference: "on the statement", Result: "paid"}),
		r.threshold(&RecordPayout{Withdrawal: ids[1], Reference: "none", Result: "failed"}),
		r.threshold(&RecordPayout{Withdrawal: ids[2], Reference: "known", Result: "paid"}),
	)
	r.must(r.sign("city", &CancelWithdrawal{Withdrawal: ids[1]}))
	if err := r.m.state.consistent(); err != nil {
		t.Error(err)
	}
}

// A withdrawal that was requested and paid in the lost part left its money in the account. The admins
// record the payment once, and only during the pause of the recovery.
func TestLostWithdrawalIsRecorded(t *testing.T) {
	r := world(t)
	lost := func(account, reference, result string, n uint64) *Command {
		return r.threshold(&RecordPayout{Reference: reference, Result: result, PaymentTerms: PaymentTerms{account, amount(n), "IBAN 1"}})
	}
	refused := func(why string, c *Command) {
		t.Helper()
		if o := r.send(c)[0]; o.Refusal == nil {
			t.Errorf("accepted: %s", why)
		}
	}
	r.tick()
	refused("without a recovery", lost("payer/city", "wire 1", "paid", 10))
	r.begin(r.nextEra())
	r.tick()
	before := r.balance("payer/city")
	r.must(lost("payer/city", "wire 1", "paid", 10))
	refused("the same transfer", lost("payer/city", "WIRE  1", "paid", 10))
	refused("a failed transfer", lost("payer/city", "wire 2", "failed", 10))
	if o := r.must(lost("payer/city", "wire 3", "paid", before))[0]; !slices.Contains(o.Result, Field{"state", "owed"}) {
		t.Errorf("more than the balance: %+v", o)
	}
	refused("no amount", lost("payer/city", "wire 2", "paid", 0))
	for _, account := range []string{"treasury", "leaving", "payer/nobody", "payee/grid", "provider/sunny/held", ""} {
		refused("the account "+account, lost(account, "wire 2", "paid", 1))
	}
	if r.replay().View().Digest() != r.m.View().Digest() {
		t.Error("a replay gives another state")
	}
	r.must(r.threshold(&Unpause{Scope: "all"}))
	refused("after the pause", lost("payer/city", "wire 2", "paid", 10))
	if got := r.balance("payer/city"); got != before-10 {
		t.Errorf("the account has %d, before %d", got, before)
	}
	if err := r.m.state.consistent(); err != nil {
		t.Error(err)
	}
}

// The owner recalled a withdrawal in the lost part, and was paid through another one. After the recovery her money is
// in the first withdrawal again, and only she could recall it.
func TestLostPayoutRecallsFailedWithdrawal(t *testing.T) {
	r := world(t)
	r.tick()
	all := r.balance("payer/city")
	first := r.must(r.sign("city", &Withdraw{Amount: amount(all), Payee: "IBAN 1"}))[0].ID
	r.begin(r.nextEra())
	r.tick()
	r.must(r.threshold(&RecordPayout{Withdrawal: first, Reference: "none", Result: "failed"}))
	r.must(r.threshold(&RecordPayout{Reference: "wire 1", Result: "paid", PaymentTerms: PaymentTerms{"payer/city", amount(all - 1), "IBAN 1"}}))
	if left, leaving := r.balance("payer/city"), r.balance("leaving"); left != 1 || leaving != 0 || r.m.state.consistent() != nil {
		t.Errorf("the account has %d, and %d are leaving: %v", left, leaving, r.m.state.consistent())
	}
}

// The account lacks the money for two lost payouts. They outlast the pause and a snapshot, and the next deposit pays both.
func TestOwedPayoutsAreCollected(t *testing.T) {
	r := world(t)
	r.tick()
	all := r.balance("payer/city")
	r.begin(r.nextEra())
	r.tick()
	for _, reference := range []string{"wire 1", "wire 2"} {
		r.must(r.threshold(&RecordPayout{Reference: reference, Result: "paid", PaymentTerms: PaymentTerms{"payer/city", amount(all + 1), "IBAN 1"}}))
	}
	r.must(r.threshold(&Unpause{Scope: "all"}))
	r.m = restore(t, r, r.m.View())
	if o := r.send(r.sign("city", &Withdraw{Amount: amount(1), Payee: "IBAN 1"}))[0]; o.Refusal == nil || o.Refusal.Field("reason") != "lost_payout" {
		t.Errorf("a withdrawal while payouts are owed: %+v", o)
	}
	r.must(r.threshold(&Deposit{Account: "payer/city", Asset: treasury.Asset, Amount: amount(all + 7), Reference: "late"}))
	r.tick()
	if left := r.balance("payer/city"); left != 5 || r.m.state.consistent() != nil {
		t.Errorf("the account has %d: %v", left, r.m.state.consistent())
	}
	r.must(r.sign("city", &Withdraw{Amount: amount(5), Payee: "IBAN 1"}))
}

// The bank has paid a payer more than she has. The rest pays no settlement, unless the admins delete that record.
func TestOwedMoneyPaysNoSettlement(t *testing.T) {
	r := world(t)
	r.must(r.threshold(&Deposit{Account: "payer/village", Asset: treasury.Asset, Amount: amount(300), Reference: "bank 2"}))
	r.tick()
	r.begin(r.nextEra())
	r.tick()
	record := func(result string) {
		r.must(r.threshold(&RecordPayout{Reference: "wire 1", Result: result, PaymentTerms: PaymentTerms{"payer/village", amount(301), "IBAN 1"}}))
	}
	record("paid")
	r.must(r.sign("windy", r.reading("m-2", 0, r.now-3*hour)), r.sign("windy", r.reading("m-2", 9_000, r.now-2*hour)))
	r.must(r.sign("oracle-a", r.attestation(1, 2)), r.sign("oracle-b", r.attestation(1, 2)))
	if left := r.balance("payer/village"); left != 300 || !r.m.state.hasReceivables("village") {
		t.Errorf("the account has %d of the 301 that it owes", left)
	}
	record("failed")
	r.tick()
	if left := r.balance("payer/village"); left != 75 || r.m.state.consistent() != nil {
		t.Errorf("the account has %d after a settlement of 225: %v", left, r.m.state.consistent())
	}
}
