// Package claimleaves selects the receipts of a claim at a size of the journal. Its evidence and its seal both come from
// this selection. The result is the same for every index that has reached the size, so the seals of all nodes agree.
package claimleaves

import (
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// Lists are leaves of a claim's proof, in any order. A leaf can be there more than once.
type Lists struct {
	Leaves []uint64 // for all verifiers
	More   []uint64 // only for newer ones
}

// Add adds the leaves of other lists.
func (l *Lists) Add(other Lists) {
	l.Leaves = append(l.Leaves, other.Leaves...)
	l.More = append(l.More, other.More...)
}

// IsEmpty reports whether both lists are.
func (l *Lists) IsEmpty() bool { return len(l.Leaves)+len(l.More) == 0 }

// All returns the leaves of both lists, ascending and each once.
func (l *Lists) All() []uint64 { return ascending(slices.Concat(l.Leaves, l.More)) }

func ascending(leaves []uint64) []uint64 {
	slices.Sort(leaves)
	return slices.Compact(leaves)
}

// KeepPage keeps some leaves behind one, ascending and each once. If further ones follow, it returns its last one.
func (l *Lists) KeepPage(after uint64, most int) (last uint64, continues bool) {
	last = math.MaxUint64
	within := func(leaves []uint64) []uint64 {
		return ascending(slices.DeleteFunc(leaves, func(leaf uint64) bool { return leaf <= after || leaf > last }))
	}
	if all := within(l.All()); len(all) > most {
		last, continues = all[most-1], true
	}
	l.Leaves = within(l.Leaves)
	l.More = slices.DeleteFunc(within(l.More), func(leaf uint64) bool { return slices.Contains(l.Leaves, leaf) })
	return last, continues
}

// withAgreement returns the names under which the index has the leaves of a claim.
func withAgreement(n claim.Name) []claim.Name {
	return []claim.Name{n, {Payer: n.Payer, Provider: n.Provider}}
}

// Decisions returns all but the transfers: at least the first ones from a leaf on, as far as there are so many.
func Decisions(index *statements.Reader, n claim.Name, size, from uint64, most int) (l Lists, err error) {
	for _, name := range withAgreement(n) {
		leaves, more, err := index.ClaimLeavesAt(name, size, from, most)
		if err != nil {
			return l, err
		}
		l.Add(Lists{leaves, more})
	}
	return l, nil
}

// Transfers returns the steps of a claim's payments, which show the provider's bank account. refs finds the receipts
// about an object in the journal. A released verifier would count a payment that came back as paid.
func Transfers(payments claim.Payments, size uint64, refs func(kind byte, key string) ([]uint64, error)) (l Lists, err error) {
	for _, p := range payments {
		steps, err := refs(fsm.RefWithdrawal, p.Withdrawal.String())
		if err != nil {
			return l, err
		}
		steps = slices.DeleteFunc(slices.Clone(steps), func(leaf uint64) bool { return leaf >= size })
		if deposits := p.DepositsAt(size); len(deposits) > 0 {
			l.Add(Lists{More: slices.Concat(steps, deposits)})
		} else {
			l.Add(Lists{Leaves: steps})
		}
	}
	return l, nil
}

// LastChange returns the newest leaf that has changed the selection of a claim, and the number of rows read.
func LastChange(index *statements.Reader, n claim.Name) (last uint64, rows int, err error) {
	money, err := index.ClaimMoney(n)
	if err != nil {
		return 0, 0, err
	}
	last = money.LastTransfer
	for _, name := range withAgreement(n) {
		cited, read, err := index.LastCitation(name)
		if err != nil {
			return 0, rows, err
		}
		last = max(last, cited)
		rows += read
	}
	return last, rows, nil
}
