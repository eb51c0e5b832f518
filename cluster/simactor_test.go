package cluster

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/treasury"
)

// A simActor signs the commands of rules 2 to 4, and those that lead to them. It derives each from a state that may be
// stale, and also signs them before the activation. So the rules refuse many.
type simActor struct {
	t      testing.TB
	people map[string]ed25519.PrivateKey
	random *rand.Rand
	gapMs  int64 // between the lines of the agreement

	view  *fsm.View
	now   int64 // unix ms
	nonce uint64
}

// simSteps are the steps of the actor. Each returns a command, or nil if the state has no use for it.
var simSteps = []func(*simActor) *fsm.Command{
	(*simActor).recordLostPayout, (*simActor).setAgreement, (*simActor).setMeters, (*simActor).setAccount, (*simActor).payOut,
	(*simActor).withdraw, (*simActor).recall, (*simActor).recordPayout, (*simActor).unpause, (*simActor).registerAuditor,
	(*simActor).revokeAuditor, (*simActor).setBudget, (*simActor).debitTreasury, (*simActor).endOwed, (*simActor).debit,
	(*simActor).setAdminRules, (*simActor).debit, (*simActor).veto,
}

var simAddresses = []string{"City of Harbour, DE02120300000000202051", "City of Harbour, DE02500105170137075030"}

// sign fills in the header of a payload. Without signers, both admins sign.
func (a *simActor) sign(name string, body any, signers ...string) *fsm.Command {
	const hour = 3_600_000
	if h := reflect.ValueOf(body).Elem().FieldByName("ThresholdHeader"); h.IsValid() {
		header := fsm.ThresholdHeader{Cluster: a.view.Cluster(), Era: a.view.Era(), IssuedAt: a.now, ExpiresAt: a.now + hour}
		binary.BigEndian.PutUint64(header.Salt[:], a.random.Uint64())
		h.Set(reflect.ValueOf(header))
		signers = []string{"alice", "bob"}
	} else {
		header := fsm.Header{Cluster: a.view.Cluster(), Era: a.view.Era(), Lane: "0", IssuedAt: a.now, ExpiresAt: a.now + hour}
		if reading, ok := body.(*fsm.SubmitReading); ok {
			header.Lane = "m/" + reading.Meter
		}
		key := envelope.KeyIDOf(a.people[signers[0]].Public().(ed25519.PublicKey))
		if _, many := body.(*fsm.SubmitReadings); many {
			header.Signer = (*[16]byte)(&key)
		}
		a.nonce = max(a.nonce, a.view.Lane(key, header.Lane)) + 1
		header.Nonce = a.nonce
		reflect.ValueOf(body).Elem().FieldByName("Header").Set(reflect.ValueOf(header))
	}
	e := envelope.Envelope{PayloadType: fsmPayloadType(a.t, name), Payload: strict.Encode(reflect.ValueOf(body).Elem().Interface())}
	for _, who := range signers {
		e.Signatures = append(e.Signatures, envelope.Sign(a.people[who], e.PayloadType, e.Payload))
	}
	cmd, refusal := fsm.FromEnvelope(e)
	if refusal != nil {
		a.t.Errorf("%s: %v", name, refusal)
	}
	return cmd
}

func (a *simActor) amount(most uint64) fsm.Amount { return fsm.Amount{Lo: 1 + a.random.Uint64N(most)} }

func (a *simActor) reference() string { return fmt.Sprintf("Bank  %X", a.random.Uint64()) }

func (a *simActor) oneOf(list ...string) string { return list[a.random.IntN(len(list))] }

// waits reports whether a command of a type waits for the delay. Now and then it hides one, which is then replaced.
func (a *simActor) waits(t fsm.Type) bool {
	return slices.ContainsFunc(a.view.Delayed(), func(d fsm.Delayed) bool { return d.Command.Type == t }) && a.random.IntN(16) > 0
}

// setAgreement leaves out a time in the near future, and mostly sets a ceiling that is soon reached.
func (a *simActor) setAgreement() *fsm.Command {
	old, _ := a.view.Oracle().Agreement("city", "sunny")
	price := uint64(100)
	b := &fsm.SetAgreement{Payer: "city", Provider: "sunny", Version: old.Version + 1, Lines: []fsm.AgreementLine{
		{Market: "energy", From: a.now + 2*a.gapMs, UnitPrice: &price}, {Market: "energy", From: 1, Until: a.now + a.gapMs, UnitPrice: &price},
	}}
	if a.random.IntN(4) > 0 {
		ceiling := old.Used.Add(a.amount(300))
		b.Ceiling = &ceiling
	}
	return a.sign("set_agreement", b)
}

// setMeters changes a meter that sends, and registers one that does not.
func (a *simActor) setMeters() *fsm.Command {
	return a.sign("set_meters", &fsm.SetMeters{Meters: []fsm.MeterChange{
		{Meter: fmt.Sprint("m-", a.random.IntN(simMeters)), Capacity: new(1_000_000 + a.random.Uint64N(1_000))},
		{
			Meter: fmt.Sprint("spare-", a.random.IntN(4)), Market: new("energy"), Provider: new("sunny"), Payer: new("city"), Decimals: new(uint8(3)),
			Start: new(a.random.Uint64N(9)), Capacity: new(uint64(1_000)), IntervalMs: new(int64(60_000)), Highest: new(uint64(10)),
		},
	}})
}

func (a *simActor) setAdminRules() *fsm.Command {
	if a.waits(fsm.TypeSetAdminRules) {
		return nil
	}
	return a.sign("set_admin_rules", &fsm.SetAdminRules{Threshold: 2, DelayEpochs: 1 - a.view.AdminRules().DelayEpochs})
}

// veto ends the newest waiting debit, now and then.
func (a *simActor) veto() *fsm.Command {
	for _, d := range slices.Backward(a.view.Delayed()) {
		if d.Command.Type == fsm.TypeDebit && a.random.IntN(2) == 0 {
			return a.sign("veto", &fsm.Veto{Disbursement: d.Command.Identity(), Reason: "no"}, "alice")
		}
	}
	return nil
}

func (a *simActor) registerAuditor() *fsm.Command {
	name := fmt.Sprint("auditor-", a.view.Number())
	key := simKey(name)
	proof := genesis.Possession{Cluster: a.view.Cluster(), Principal: name, Role: genesis.RoleAuditor, Key: publicOf(key)}.Prove(key)
	return a.sign("register_principal", &fsm.RegisterPrincipal{Principal: name, Role: genesis.RoleAuditor, PublicKey: publicOf(key), Proof: proof})
}

func (a *simActor) revokeAuditor() (cmd *fsm.Command) {
	a.view.Principals("", func(p fsm.Principal) bool {
		if p.Role == genesis.RoleAuditor && a.view.LiveKeys(p.Name, p.Role) > 0 {
			cmd = a.sign("revoke_principal", &fsm.RevokePrincipal{Principal: p.Name})
		}
		return cmd == nil
	})
	return cmd
}

func (a *simActor) setAccount() *fsm.Command {
	if a.waits(fsm.TypeSetAccount) {
		return nil
	}
	b := &fsm.SetAccount{Principal: "city", Address: a.oneOf(simAddresses...)}
	if a.view.Book().PayoutAddress("payer/city") != "" && a.random.IntN(8) == 0 {
		b.Address = ""
	}
	return a.sign("set_account", b)
}

// address returns the payout account of the payer, or now and then any address.
func (a *simActor) address() string {
	if registered := a.view.Book().PayoutAddress("payer/city"); registered != "" && a.random.IntN(8) > 0 {
		return registered
	}
	return a.oneOf(simAddresses...)
}

func (a *simActor) payOut() *fsm.Command {
	return a.sign("payout", &fsm.Payout{Reference: a.reference(), PaymentTerms: fsm.PaymentTerms{Account: "payer/city", Amount: a.amount(50), Payee: a.address()}})
}

func (a *simActor) withdraw() *fsm.Command {
	return a.sign("withdraw", &fsm.Withdraw{Amount: a.amount(50), Payee: a.address()}, "city")
}

// withdrawals returns some of those in the states.
func (a *simActor) withdrawals(states ...treasury.WithdrawalState) (list []*treasury.Withdrawal) {
	a.view.Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		if slices.Contains(states, w.State) {
			list = append(list, w)
		}
		return len(list) < 4
	})
	return list
}

func (a *simActor) recall() *fsm.Command {
	b := &fsm.Recall{}
	for _, w := range a.withdrawals(treasury.Requested, treasury.Failed) {
		b.Withdrawals = append(b.Withdrawals, w.ID)
	}
	if len(b.Withdrawals) == 0 {
		return nil
	}
	return a.sign("recall", b)
}

func (a *simActor) recordPayout() *fsm.Command {
	b := &fsm.RecordPayout{}
	for _, w := range a.withdrawals(treasury.Sent, treasury.Unknown) {
		row := fsm.PayoutResult{Withdrawal: w.ID, Reference: w.Reference, Result: a.oneOf("paid", "failed")}
		if row.Reference == "" {
			row.Reference = a.reference()
		}
		b.Results = append(b.Results, row)
	}
	if len(b.Results) == 0 {
		return nil
	}
	return a.sign("record_payout", b)
}

// recordLostPayout records one payout that the payer can pay, and one that the provider owes.
func (a *simActor) recordLostPayout() *fsm.Command {
	if !a.view.RecoveryPaused() {
		return nil
	}
	return a.sign("record_payout", &fsm.RecordPayout{Results: []fsm.PayoutResult{
		{Reference: a.reference(), Result: "paid", PaymentTerms: fsm.PaymentTerms{Account: "payer/city", Amount: a.amount(50), Payee: "somebody"}},
		{Reference: a.reference(), Result: "paid", PaymentTerms: fsm.PaymentTerms{Account: "provider/sunny", Amount: a.beyond("provider/sunny"), Payee: "Sunny"}},
	}})
}

func (a *simActor) unpause() *fsm.Command {
	if !a.view.RecoveryPaused() {
		return nil
	}
	return a.sign("unpause", &fsm.Unpause{Scope: treasury.ScopeAll})
}

func (a *simActor) setBudget() *fsm.Command {
	if a.waits(fsm.TypeSetBudget) {
		return nil
	}
	return a.sign("set_budget", &fsm.SetBudget{Destination: a.oneOf("", "payee/acme"), Amount: a.amount(300), Epochs: 8 * a.random.Uint64N(8)})
}

// beyond returns a little more than an account has.
func (a *simActor) beyond(id treasury.AccountID) fsm.Amount {
	account, _ := a.view.Ledger().Account(id)
	balance, _ := account.Balance()
	return balance.Add(a.amount(2_000))
}

func (a *simActor) debit() *fsm.Command {
	return a.sign("debit", &fsm.Debit{Account: a.oneOf("payer/city", "provider/sunny", "treasury"), Amount: a.amount(50), Reference: a.reference(), Note: "fee"})
}

// debitTreasury books more than the treasury has.
func (a *simActor) debitTreasury() *fsm.Command {
	if !a.view.Book().SetAside().IsZero() {
		return nil
	}
	return a.sign("debit", &fsm.Debit{Account: "treasury", Amount: a.beyond(treasury.Treasury), Reference: a.reference(), Note: "wrong deposit"})
}

// correct takes a little back from the first settlement, which is the first to leave the state.
func (a *simActor) correct() *fsm.Command {
	if a.waits(fsm.TypeCorrect) {
		return nil
	}
	old, _ := a.view.Oracle().Agreement("city", "sunny")
	return a.sign("correct", &fsm.Correct{
		Payer: "city", Provider: "sunny", Number: old.Corrections + 1, Note: "fraud",
		Rows: []fsm.CorrectionRow{{Meter: "m-0", Settlement: 1, Units: 1, Amount: a.amount(3)}},
	})
}

// endOwed drops an owed payout, or lets the treasury take it over.
func (a *simActor) endOwed() (cmd *fsm.Command) {
	a.view.Book().OwedPayouts(func(p treasury.LostPayout) bool {
		if p.Account != treasury.Treasury && a.random.IntN(2) == 0 {
			cmd = a.sign("debit", &fsm.Debit{Account: "treasury", Amount: p.Amount, Reference: p.Reference, Note: "loss"})
		} else {
			cmd = a.sign("record_payout", &fsm.RecordPayout{Reference: p.Reference, Result: "failed", PaymentTerms: fsm.PaymentTerms{Account: string(p.Account), Amount: p.Amount}})
		}
		return a.random.IntN(2) == 0
	})
	return cmd
}
