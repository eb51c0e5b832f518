package treasury

import "cmp"

// A Take names the admin who has a transfer for the bank, and her file or list. It is zero for a transfer that nobody
// has taken.
type Take struct{ By, Document string }

// Take records who takes sent transfers to the bank: all of them, or none. Each must be free, or in that take
// already, or in the one that it replaces. It returns the withdrawals that change, as they were before.
func (b *Book) Take(t, replaces Take, references []string) (changed []*Withdrawal, refused *Refusal) {
	if b.paused.all {
		return nil, b.refusePaused()
	}
	seen := map[ID]bool{}
	for _, reference := range references {
		w, refused := b.takeable(reference, t, replaces)
		if refused != nil {
			return nil, refused
		}
		if w.Taken != t && !seen[w.ID] {
			changed, seen[w.ID] = append(changed, w), true
		}
	}

	for _, w := range changed {
		next := *w
		next.Taken = t
		b.putWithdrawal(&next)
	}
	return changed, nil
}

// takeable returns the withdrawal whose latest payout has a reference, if its transfer may go into a take.
func (b *Book) takeable(reference string, t, replaces Take) (*Withdrawal, *Refusal) {
	normal, _ := NormalizeReference(reference)
	id, known := b.references.Get(normal)
	if !known {
		return nil, notFound(KindPayout, reference)
	}
	w, refused := b.findWithdrawal(id, Sent)
	switch {
	case refused != nil:
		return nil, refused
	case !isReference(w.Reference, reference):
		return nil, refuse(InvalidTransition, Field{"withdrawal", id.String()}, Field{"current", "other_reference"}, Field{"allowed", w.Reference})
	case w.Taken != Take{} && w.Taken != t && w.Taken != replaces:
		return nil, refuse(InvalidTransition, Field{"reason", ReasonTaken}, Field{"reference", reference},
			Field{"by", w.Taken.By}, Field{"document", w.Taken.Document})
	}
	if n, debited := b.LineOf(BookPaid, reference); debited { // its return may be in a statement that is not recorded yet
		return nil, refuse(InvalidTransition, Field{"reason", ReasonHasLine}, Field{"reference", reference}, Field{"line", n.Key()})
	}
	return w, cmp.Or(b.checkHeldBack(w.Account, w.Amount), b.checkNotOwing(w.Account))
}
