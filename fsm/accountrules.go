package fsm

import (
	"cmp"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// accountOf returns the account from which a principal may withdraw money, or "".
func (s *state) accountOf(principal string) treasury.AccountID {
	p, _ := s.principals.Get(principal)
	if accounts := accountsOf(p.Name, p.Role); len(accounts) > 0 {
		return accounts[0]
	}
	return ""
}

func checkPayee(address string) *Refusal {
	if !genesis.PlainLines(address, treasury.MaxPayee) {
		return outOfRange("payee")
	}
	return nil
}

// apply requests a payment of a provider's or a payer's own money.
func (b *Withdraw) apply(a *apply, c *Command, key *Key) ([]Field, *Refusal) {
	account := a.s.accountOf(key.Principal)
	if account == "" {
		return nil, refuse(Unauthorized, Field{"key", key.ID.String()}, Field{"role", key.Role}, Field{"scope", scopeWithdraw})
	}
	if refusal := cmp.Or(checkPayee(b.Payee), a.s.checkOwed(account, b.Amount)); refusal != nil {
		return nil, refusal
	}
	return a.finishOperation(a.s.book.Withdraw(a.s.ledger, treasuryClock(a.s), key.Principal, treasury.ID(c.id), account, b.Amount, b.Payee))
}

func (b *CancelWithdrawal) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	return a.finishOperation(a.s.book.Recall(a.s.ledger, treasuryClock(a.s), key.Principal, b.Withdrawal, a.s.accountOf(key.Principal)))
}

// SetAccount registers the only payment address of a provider or a payer.
type SetAccount struct {
	ThresholdHeader `doc:"Registers the only payment address to which a provider or a payer is paid. An empty address removes it."`
	Principal       string `json:"principal" form:"id"`
	Address         string `json:"address,optional" doc:"name and IBAN, or another address: ASCII and the letters of Latin-1, at most 128 bytes"`
}

func (b *SetAccount) apply(a *apply, _ []string) ([]Field, *Refusal) {
	account := a.s.accountOf(b.Principal)
	if account == "" {
		return nil, notFound("provider or payer", b.Principal)
	}
	if refused := a.s.book.SetPayoutAddress(account, b.Address); refused != nil {
		return nil, fromTreasury(refused)
	}
	return []Field{{"account", string(account)}, {"address", b.Address}}, nil
}

// Debit books money that is gone, or never came.
type Debit struct {
	ThresholdHeader `doc:"Books money that is gone from the bank or never came, such as a fee or a wrong deposit. If the account lacks the money, it is owed. A debit of the treasury replaces an owed payout with its reference and amount."`
	Account         string `json:"account" doc:"treasury, payer/<id> or provider/<id>" form:"account"`
	Amount          Amount `json:"amount" doc:"minor units"`
	Reference       string `json:"reference" doc:"counts once, among those of payouts. ASCII and the letters of Latin-1"`
	Note            string `json:"note" doc:"one line, at most 256 bytes"`
}

func (b *Debit) checkForm() *Refusal {
	if _, owner, owned := strings.Cut(b.Account, "/"); !treasury.AccountID(b.Account).Spendable() || owned && !treasury.ValidID(owner) {
		return refuse(InvalidTarget, Field{"reason", "not_spendable"}, Field{"account", clip(b.Account)})
	}
	if !genesis.PlainText(b.Note, maxReason) {
		return outOfRange("note")
	}
	return cmp.Or(checkReference(b.Reference), checkAmount(b.Amount))
}

func (b *Debit) apply(a *apply, signers []string) ([]Field, *Refusal) {
	if refusal := cmp.Or(b.checkForm(), a.s.checkHold()); refusal != nil {
		return nil, refusal
	}
	p := treasury.LostPayout{
		ID: treasury.ID(DebitID(b.Reference)), Account: treasury.AccountID(b.Account), Amount: b.Amount, Payee: b.Note, Reference: b.Reference, By: joinNames(signers),
	}
	effects, replaced, refused := a.s.book.Debit(a.s.ledger, treasuryClock(a.s), p)
	if refused != nil {
		return nil, fromTreasury(refused)
	}
	if replaced != nil {
		a.recordDropped(*replaced, signers)
	}
	state := treasury.Paid.String()
	if a.recordTreasury(effects); len(effects) == 0 {
		state = NoticeOwed
		a.owedNotice(NoticeOwed, p)
	}
	return []Field{
		{"account", b.Account}, {"amount", b.Amount.String()}, {"reference", b.Reference}, {"note", b.Note}, {"withdrawal", p.ID.String()}, {"state", state},
	}, nil
}

// Recall cancels withdrawals for their owners: either all of them or none.
type Recall struct {
	ThresholdHeader `doc:"Cancels requested or failed withdrawals for their owners: either all of them or none. The money of a payee's withdrawal returns to the treasury."`
	Withdrawals     [][32]byte `json:"withdrawals" doc:"1 to 64"`
}

func treasuryIDs(ids [][32]byte) []treasury.ID {
	return mapped(ids, func(id [32]byte) treasury.ID { return id })
}

func (b *Recall) apply(a *apply, signers []string) ([]Field, *Refusal) {
	ids := treasuryIDs(b.Withdrawals)
	effects, refused := a.s.book.RecallAll(a.s.ledger, treasuryClock(a.s), joinNames(signers), ids)
	if refused != nil {
		return nil, fromTreasury(refused)
	}
	a.recordTreasury(effects)
	return mapped(ids, func(id treasury.ID) Field { return Field{"withdrawal", id.String()} }), nil
}

// SetBudget caps what the treasury executes in a period.
type SetBudget struct {
	ThresholdHeader `doc:"Caps the disbursements that are executed in any so many consecutive epochs. It counts from its creation on, also through changes."`
	Destination     string `json:"destination,optional" doc:"account; without it the budget covers all destinations"`
	Amount          Amount `json:"amount" doc:"minor units"`
	Epochs          uint64 `json:"epochs" doc:"at most 8,784; 0 removes the budget"`
}

func (b *SetBudget) budget() treasury.Budget {
	return treasury.Budget{Destination: treasury.AccountID(b.Destination), Amount: b.Amount, Epochs: b.Epochs}
}

func (b *SetBudget) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refused := a.s.book.SetBudget(b.budget()); refused != nil {
		return nil, fromTreasury(refused)
	}
	return []Field{{"destination", cmp.Or(b.Destination, "all")}, {"amount", b.Amount.String()}, number("epochs", b.Epochs)}, nil
}
