package treasury

import "fmt"

// CheckBalances compares the book's figures with the ledger: the treasury's
// equations and the money that is leaving. Its cost does not depend on the number
// of rows.
func (b *Book) CheckBalances(l *Ledger) error {
	want, free, reserved := b.Balance(), l.balance(Treasury), l.balance(TreasuryReserved)
	if free.AddWrap(reserved) != want.Current {
		return fmt.Errorf("the treasury's accounts hold %v, but its movements add up to %v", free.AddWrap(reserved), want.Current)
	}
	if reserved != want.Reserved {
		return fmt.Errorf("account %s holds %v, but the reservations add up to %v", TreasuryReserved, reserved, want.Reserved)
	}
	if leaving := l.balance(Leaving); leaving != want.Leaving {
		return fmt.Errorf("account %s holds %v, but the withdrawals add up to %v", Leaving, leaving, want.Leaving)
	}
	return nil
}

// EachHeld yields the amounts that held accounts must contain for executed
// disbursements whose rollback window is open.
func (b *Book) EachHeld(yield func(held AccountID, amount Amount)) {
	b.byStatus.Ascend(statusKey(Executed, 0), func(key string, _ struct{}) bool {
		if key[0] != byte(Executed) {
			return false
		}
		d := b.at(key)
		yield(d.Body.Destination.Held(), d.Body.Amount)
		return true
	})
}

// CheckConsistency walks the whole book and returns the first contradiction between
// its tables. It is meant for the end of a load, not for every call.
func (b *Book) CheckConsistency(l *Ledger) error {
	if r := b.params.Validate(); r != nil {
		return r
	}
	if b.rolls.Len() == 0 {
		return fmt.Errorf("the houses are missing")
	}
	if r := b.checkBrackets(b.params); r != nil {
		return r
	}
	// A missing withdrawal shows in the balance of leaving, or by its reference.
	known := uint64(b.rows.Len())
	for _, f := range b.stats.forgotten {
		known += f.count
	}
	if known != b.sequence || uint64(b.withdrawals.Len()) > b.withdrawn || b.history.Len() > keptFlows {
		return fmt.Errorf("found %d disbursements of %d, and %d withdrawals of %d", known, b.sequence, b.withdrawals.Len(), b.withdrawn)
	}
	if err := b.checkVotes(); err != nil {
		return err
	}
	for _, d := range b.rows.Scan {
		if err := b.checkRow(l, d); err != nil {
			return err
		}
	}
	if err := b.checkRest(); err != nil {
		return err
	}
	for _, f := range [...]struct{ figure, sum Amount }{
		{b.stats.accrued, credits(l, Treasury)},
		{b.stats.compensated, credits(l, Treasury)},
		{b.stats.debited, credits(l, Treasury)},
		{b.stats.executed, credits(l, TreasuryReserved)},
		{b.spent.total, b.stats.executed},
	} {
		if f.figure.Cmp(f.sum) > 0 {
			return fmt.Errorf("a figure of the treasury is %v, but only %v ever moved", f.figure, f.sum)
		}
	}
	return b.CheckBalances(l)
}

func credits(l *Ledger, id AccountID) Amount {
	a, _ := l.Account(id)
	return a.Credits
}

// checkRow checks one disbursement against its status.
func (b *Book) checkRow(l *Ledger, d *Disbursement) error {
	if d.Status.Live() && d.Content != d.Body.Content() {
		return fmt.Errorf("the content of disbursement %s is not the hash of its body", d.ID)
	}
	if d.Status.Live() != (d.Ending == "") || d.Status == Timelocked && !d.Reserved {
		return fmt.Errorf("disbursement %s is %s, with ending %q and reserved %v", d.ID, d.Status, d.Ending, d.Reserved)
	}
	if (d.Status == Voting) != (d.roll != 0) {
		return fmt.Errorf("disbursement %s is %s with roll %d", d.ID, d.Status, d.roll)
	}
	for _, id := range d.Body.Deps {
		// The book may have forgotten a finalized dependency.
		if dep, known := b.Get(id); known && dep.Status != Finalized && d.Status == Timelocked {
			return fmt.Errorf("disbursement %s is timelocked before its dependencies are finalized", d.ID)
		}
	}
	if d.Status != Executed {
		return nil
	}
	for _, id := range []AccountID{d.Body.Destination, d.Body.Destination.Held()} {
		if a, open := l.Account(id); !open || a.Asset != Asset {
			return fmt.Errorf("disbursement %s is executed, but account %s does not exist", d.ID, id)
		}
	}
	return nil
}

// checkVotes counts the open votes again and compares the tallies.
func (b *Book) checkVotes() error {
	counted := map[ID][]Tally{}
	for key, approve := range b.votes.Scan {
		if len(key) < len(ID{}) {
			return fmt.Errorf("a vote names no disbursement")
		}
		id := ID([]byte(key[:len(ID{})]))
		d, known := b.Get(id)
		if !known || d.Status != Voting {
			return fmt.Errorf("a vote names disbursement %s, which has no open vote", id)
		}
		if _, rolled := b.rolls.Get(d.roll); !rolled {
			return fmt.Errorf("disbursement %s has no roll", id)
		}
		blank := *d
		if blank.Tallies = counted[id]; blank.Tallies == nil {
			blank.Tallies = uncounted(d.Tallies)
		}
		counted[id], _ = b.withVote(&blank, key[len(ID{}):], approve)
	}
	for _, d := range b.rows.Scan {
		if d.Status != Voting {
			continue
		}
		r, rolled := b.rolls.Get(d.roll)
		want := counted[d.ID]
		if want == nil {
			want = uncounted(d.Tallies)
		}
		var wrong error
		for i, t := range d.Tallies {
			if !rolled || t != want[i] {
				return fmt.Errorf("disbursement %s has the tally %v, which differs from the votes of house %s", d.ID, t, t.House)
			}
			if h, _ := r.house(t.House); h.Total() != t.Total {
				wrong = fmt.Errorf("disbursement %s has the weight %d for house %s, which differs from the roll", d.ID, t.Total, t.House)
			}
		}
		if wrong != nil {
			return wrong
		}
	}
	return nil
}

func uncounted(tallies []Tally) []Tally {
	out := append([]Tally{}, tallies...)
	for i := range out {
		out[i].Approve, out[i].Reject = 0, 0
	}
	return out
}

// checkRest checks follow-ups, caps and references against the rows that they refer
// to.
func (b *Book) checkRest() error {
	for key, e := range b.followUps.Scan {
		d, known := b.Get(e.id)
		if !known || key != statusKey(Status(key[0]), d.Sequence) || key[0] != followUpCancel && key[0] != followUpWake {
			return fmt.Errorf("a follow-up names no disbursement")
		}
		if ended := d.Status == Finalized; ended != (key[0] == followUpWake) || d.Status.Live() {
			return fmt.Errorf("a follow-up names disbursement %s, which is %s", d.ID, d.Status)
		}
	}
	var sum Amount
	for _, used := range b.spent.destinations.Scan {
		sum = sum.AddWrap(used)
	}
	if sum != b.spent.total {
		return fmt.Errorf("%[2]v was executed in epoch %[1]d, but %[3]v by destination", b.spent.epoch, b.spent.total, sum)
	}
	for reference, id := range b.references.Scan {
		if normal, _ := NormalizeReference(reference); normal != reference {
			return fmt.Errorf("reference %q is not in its normal form", reference)
		}
		if w, known := b.Withdrawal(id); !known || w.Payouts == 0 {
			return fmt.Errorf("reference %q belongs to no payout", reference)
		}
	}
	for _, w := range b.withdrawals.Scan {
		normal, _ := NormalizeReference(w.Reference)
		if at, used := b.references.Get(normal); w.Reference != "" && (!used || at != w.ID) {
			return fmt.Errorf("the reference of withdrawal %s belongs to another one", w.ID)
		}
	}
	return nil
}
