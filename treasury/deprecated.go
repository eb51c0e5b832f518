package treasury

import "slices"

// Deprecated: use [Quorum].
type Floor = Quorum

// Deprecated: use [ExpectedReceipt].
type Expected = ExpectedReceipt

// Deprecated: use [DisbursementStep].
type Step = DisbursementStep

// Deprecated: use [WithdrawalStep].
type Moved = WithdrawalStep

// Deprecated: use [EndQuorum].
const EndFloor = EndQuorum

// Deprecated: use [MaxQuorums].
const MaxFloors = MaxQuorums

// Deprecated: use [MaxUnfinished], which limits the unfinished proposals of a proposer in all epochs.
const MaxProposals = MaxUnfinished

// Deprecated: no refusal names this limit; use [LimitUnfinished].
const LimitProposals = "proposals_per_epoch"

// Deprecated: no refusal has this reason; the withdrawal of another account is [NotFound].
const ReasonNotOwner = "not_the_owner"

// Deprecated: use [EmptyBook].
func RestoredBook() *Book { return EmptyBook() }

// Deprecated: use [Book.CheckBalances].
func (b *Book) Balanced(l *Ledger) error { return b.CheckBalances(l) }

// Deprecated: use [Book.CheckConsistency].
func (b *Book) Consistent(l *Ledger) error { return b.CheckConsistency(l) }

// Deprecated: use [Book.OldestOverdue].
func (b *Book) Oldest() (*Disbursement, bool) { return b.OldestOverdue() }

// Deprecated: use [Ledger.CheckConservation].
func (l *Ledger) Conserved() error { return l.CheckConservation() }

// Deprecated: use [Ledger.CheckAccounts].
func (l *Ledger) Touched(ids []AccountID) error { return l.CheckAccounts(ids) }

// synced returns the terms with the same list in Quorums and Quorum. The list is that of Quorum only
// if the caller has set that field.
func (t Terms) synced() Terms {
	if !slices.Equal(t.Quorum, t.filled) {
		t.Quorums = t.Quorum
	}
	t.Quorum, t.filled = t.Quorums, t.Quorums
	return t
}

// synced returns the parameters with synced terms, and leaves the caller's brackets unchanged.
func (p Params) synced() Params {
	p.Brackets = slices.Clone(p.Brackets)
	for i, b := range p.Brackets {
		p.Brackets[i].Terms = b.synced()
	}
	return p
}
