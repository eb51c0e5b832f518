package treasury

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/internal/row"
)

// The tables of the book's image, in the order of their rows.
const (
	tagScalars = iota + 0x10
	tagRoll
	tagDisbursement
	tagVote
	tagFollowUp
	tagSpent
	tagWithdrawal
	tagReference
	tagFlow
	tagPayee
	tagOwed
	tagPayoutAddress
	tagBudget
	tagLine
	tagUndecided
	tagForgottenLine
)

// Image emits the whole book as rows: by table, and within a table by key. Two
// books behave alike for ever exactly when their rows are equal. A row is only
// valid during the call of emit. Load recomputes indexes, timers and sums.
func (b *Book) Image(emit func(row []byte)) {
	c := new(coder)
	row := func(tag uint8, fill func(c *coder)) bool {
		c.Begin(tag)
		fill(c)
		emit(c.Row())
		return true
	}
	row(tagScalars, func(c *coder) { c.scalars(b) })
	b.rolls.Scan(func(_ uint64, r *roll) bool {
		return row(tagRoll, func(c *coder) { c.U64(&r.number); c.houses(&r.houses) })
	})
	b.rows.Scan(func(_ uint64, d *Disbursement) bool {
		return row(tagDisbursement, func(c *coder) { c.disbursement(d) })
	})
	b.votes.Scan(func(key string, approve bool) bool {
		return row(tagVote, func(c *coder) { c.Text(&key); c.Flag(&approve) })
	})
	b.followUps.Scan(func(key string, e followUp) bool {
		return row(tagFollowUp, func(c *coder) { c.Text(&key); c.id(&e.id); c.U64(&e.cursor) })
	})
	b.spent.destinations.Scan(func(to AccountID, used Amount) bool {
		return row(tagSpent, func(c *coder) { c.Text((*string)(&to)); c.Amount(&used) })
	})
	b.withdrawals.Scan(func(_ string, w *Withdrawal) bool {
		return row(tagWithdrawal, func(c *coder) { c.withdrawal(w) })
	})
	b.references.Scan(func(reference string, id ID) bool {
		return row(tagReference, func(c *coder) { c.Text(&reference); c.id(&id) })
	})
	b.history.Scan(func(_ uint64, f Flow) bool {
		return row(tagFlow, func(c *coder) { c.flow(&f) })
	})
	b.payees.Scan(func(_ string, p Payee) bool {
		return row(tagPayee, func(c *coder) { c.Text(&p.Name); c.Text(&p.Address) })
	})
	b.owed.Scan(func(_ string, p LostPayout) bool {
		return row(tagOwed, func(c *coder) { c.lostPayout(&p) })
	})
	b.payoutAddresses.Scan(func(account AccountID, address string) bool {
		return row(tagPayoutAddress, func(c *coder) { c.Text((*string)(&account), &address) })
	})
	b.budgets.Scan(func(_ AccountID, g Budget) bool {
		return row(tagBudget, func(c *coder) { c.budget(&g) })
	})
	b.lines.Scan(func(_ string, n Line) bool { return row(tagLine, func(c *coder) { c.line(&n) }) })
	b.undecided.Scan(func(_ string, n Line) bool { return row(tagUndecided, func(c *coder) { c.line(&n) }) })
	if b.forgottenLine != "" {
		row(tagForgottenLine, func(c *coder) { c.Text(&b.forgottenLine) })
	}
}

func (c *coder) houses(list *[]House) {
	row.Each(&c.Coder, row.Long, list, MaxHouses, func(h *House) {
		c.Text(&h.Name)
		row.Each(&c.Coder, row.Long, &h.Members, MaxMembers, func(m *Member) { c.Text(&m.Principal); c.U64(&m.Weight) })
	})
}

func (c *coder) flow(f *Flow) {
	c.U64(&f.Epoch)
	c.Amount(&f.Accrued, &f.Executed, &f.Compensated)
	c.U64(&f.Executions)
	c.I64(&f.At)
	c.Amount(&f.Current)
	c.Tail(func() { c.Amount(&f.Debited) })
}

// Load reads one row that Image emitted, in the same order, into an empty book. It
// returns an error if Image could not have emitted that row. CheckConsistency finds
// contradictions between rows after the last one.
func (b *Book) Load(raw []byte) error {
	if len(raw) == 0 {
		return errors.New("loading a treasury row: it is empty")
	}
	c := &coder{row.Read(raw[1:])}
	order, err := b.load(raw[0], c)
	if err == nil {
		err = c.End()
	}
	if err == nil && string(raw[:1])+order <= b.loaded {
		err = errors.New("it is out of order")
	}
	if err != nil {
		return fmt.Errorf("loading a treasury row of tag 0x%02x: %w", raw[0], err)
	}
	b.loaded = string(raw[:1]) + order
	return nil
}

// load stores a row and returns its order key.
func (b *Book) load(tag byte, c *coder) (order string, err error) {
	var key string
	switch tag {
	case tagScalars:
		c.scalars(b)
		if b.params.EpochBlocks == 0 {
			return "", errors.New("the length of an epoch is zero")
		}
		for s, f := range b.stats.forgotten {
			b.counts[s], b.amounts[s] = f.count, f.amount
		}
		return "", nil
	case tagRoll:
		return b.loadRoll(c)
	case tagDisbursement:
		return b.loadDisbursement(c)
	case tagVote:
		var approve bool
		c.Text(&key)
		c.Flag(&approve)
		b.votes.Set(key, approve)
	case tagFollowUp:
		var e followUp
		c.Text(&key)
		c.id(&e.id)
		c.U64(&e.cursor)
		b.followUps.Set(key, e)
	case tagSpent:
		var used Amount
		c.Text(&key)
		c.Amount(&used)
		b.spent.destinations.Set(AccountID(key), used)
	case tagWithdrawal:
		return b.loadWithdrawal(c)
	case tagReference:
		var id ID
		c.Text(&key)
		c.id(&id)
		b.references.Set(key, id)
	case tagFlow:
		var f Flow
		c.flow(&f)
		b.history.Set(f.Epoch, f)
		key = tail("", f.Epoch)
	case tagPayee:
		return b.loadPayee(c)
	case tagOwed:
		return b.loadOwed(c)
	case tagPayoutAddress:
		var address string
		c.Text(&key, &address)
		c.Require(address != "" && b.SetPayoutAddress(AccountID(key), address) == nil, "the account or its address is invalid")
	case tagBudget:
		var g Budget
		c.budget(&g)
		c.Require(g.Validate() == nil && g.Epochs > 0 && b.budgets.Len() < MaxBudgets, "the budget is out of range")
		c.Require(slices.IsSortedFunc(g.sums, func(a, b epochSum) int { return cmp.Or(cmp.Compare(a.epoch, b.epoch), -1) }), "its epochs are out of order")
		b.budgets.Set(g.Destination, g)
		key = string(g.Destination)
	case tagLine, tagUndecided:
		key = b.loadLine(c, tag == tagUndecided)
	case tagForgottenLine:
		c.Text(&b.forgottenLine)
		c.Require(b.forgottenLine != "", "it names no line")
	default:
		return "", errors.New("unknown tag")
	}
	return key, nil
}

func (b *Book) loadRoll(c *coder) (string, error) {
	var r roll
	c.U64(&r.number)
	c.houses(&r.houses)
	if c.Err() != nil {
		return "", c.Err()
	}
	for i, h := range r.houses {
		if refused := h.Validate(); refused != nil {
			return "", refused
		}
		if len(h.Members) == 0 || i > 0 && h.Name <= r.houses[i-1].Name {
			return "", fmt.Errorf("house %s is empty or out of order", h.Name)
		}
	}
	b.rolls.Set(r.number, &r)
	return tail("", r.number), nil
}

func (b *Book) loadDisbursement(c *coder) (string, error) {
	var d Disbursement
	c.disbursement(&d)
	if c.Err() != nil {
		return "", c.Err()
	}
	if d.Status < Draft || d.Status > Expired {
		return "", fmt.Errorf("status %d is unknown", d.Status)
	}
	if refused := d.Body.Validate(); refused != nil && d.Status.Live() {
		return "", refused
	}
	if !d.Body.Destination.isDestination() || d.Body.Amount.IsZero() || d.Body.Amount.Cmp(maxMoney) > 0 {
		return "", fmt.Errorf("disbursement %s has an invalid destination or amount", d.ID)
	}
	if _, twice := b.Get(d.ID); twice || d.Sequence == 0 || d.Sequence > b.sequence {
		return "", fmt.Errorf("disbursement %s is a duplicate, or its sequence %d is not between 1 and %d", d.ID, d.Sequence, b.sequence)
	}
	if b.params.EpochBlocks == 0 {
		return "", errors.New("the scalars must come first")
	}
	if d.Reserved && d.Status != Queued && d.Status != Timelocked {
		return "", fmt.Errorf("disbursement %s is %s, but has a reservation", d.ID, d.Status)
	}
	b.store(&d)
	return tail("", d.Sequence), nil
}

func (b *Book) loadPayee(c *coder) (string, error) {
	var p Payee
	c.Text(&p.Name)
	c.Text(&p.Address)
	normal, valid := normalizeAddress(p.Address)
	if _, taken := b.addresses.Get(normal); taken || !valid || !ValidID(p.Name) {
		return "", fmt.Errorf("payee %q has an invalid name or address, or the address of another payee", p.Name)
	}
	b.putPayee(p)
	return p.Name, nil
}

func (b *Book) loadWithdrawal(c *coder) (string, error) {
	var w Withdrawal
	c.withdrawal(&w)
	if c.Err() != nil {
		return "", c.Err()
	}
	if w.State < Requested || w.State > Recalled || !w.Account.isDestination() && w.Account != Treasury || w.Amount.IsZero() || w.Amount.Cmp(maxMoney) > 0 {
		return "", fmt.Errorf("withdrawal %s has an invalid state, account or amount", w.ID)
	}
	if w.State == Recalled && w.Payouts == 0 {
		return "", fmt.Errorf("withdrawal %s was recalled before it was sent and should have been deleted", w.ID)
	}
	if w.Sequence == 0 || w.Sequence > b.withdrawn {
		return "", fmt.Errorf("withdrawal %s has sequence %d, which is not between 1 and %d", w.ID, w.Sequence, b.withdrawn)
	}
	if !fits(b.leaving, w.Amount) {
		return "", errors.New("the sum of the withdrawals is out of range")
	}
	b.putWithdrawal(&w)
	return string(w.ID[:]), nil
}

func (b *Book) loadOwed(c *coder) (string, error) {
	var p LostPayout
	c.lostPayout(&p)
	if c.Err() != nil {
		return "", c.Err()
	}
	_, refused := b.newReference(p.Reference)
	if refused = cmp.Or(refused, p.validate()); refused != nil {
		return "", refused
	}
	b.putOwed(p)
	return owedKey(p.Account, p.Reference), nil
}
