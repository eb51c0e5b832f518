package audit

import (
	"cmp"
	"fmt"
	"math"
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// terms are the books of rules 2: what the admins have agreed on, and what accounts owe. They need every receipt of
// a journal, also those that move no money.
type terms struct {
	agreements agreementBook
	outflows   outflowBook
}

// NewJournalBooks returns books that must receive every receipt of a cluster, from the first on. Unlike those of
// [NewBooks], they also follow agreements, budgets, payout accounts, debits and owed payouts.
func NewJournalBooks(g *genesis.Signed) *Books {
	b := NewBooks()
	b.terms = &terms{newAgreementBook(g), newOutflowBook(g, b.balances)}
	return b
}

func (t *terms) record(body any) error {
	if t == nil {
		return nil
	}
	return cmp.Or(t.agreements.record(body), t.outflows.record(body))
}

// CheckState compares the books with the state after their last receipt, which must be the last one of an entry.
func (b *Books) CheckState(v *fsm.View) error {
	if err := b.CheckLedger(v.Ledger()); err != nil || b.terms == nil {
		return err
	}
	return cmp.Or(b.terms.agreements.compare(v.Oracle()), b.terms.outflows.compare(v))
}

// numberIn reads a fact that is a number.
func numberIn(r interface{ Fact(name string) string }, name string) (*big.Int, error) {
	n, ok := new(big.Int).SetString(r.Fact(name), 10)
	if !ok || n.Sign() < 0 {
		return nil, fmt.Errorf("its %s is %q", name, r.Fact(name))
	}
	return n, nil
}

// differ returns an error unless the state and the receipts have the same value.
func differ(what string, state, receipts any) error {
	if has, want := fmt.Sprint(state), fmt.Sprint(receipts); has != want {
		return fmt.Errorf("%s: the state has %s, but the receipts give %s", what, has, want)
	}
	return nil
}

// A settlementSet has a bit for each settlement. A full word becomes one bit of the next level, so a set without
// holes stays small.
type settlementSet map[settlementWord]uint64

type settlementWord struct {
	Market      string
	Level, Word uint64
}

func (s settlementSet) add(market string, n uint64) {
	for at := (settlementWord{market, 0, n / 64}); ; at.Level, at.Word, n = at.Level+1, at.Word/64, at.Word {
		if s[at] |= 1 << (n % 64); s[at] != math.MaxUint64 {
			return
		}
		delete(s, at)
	}
}

func (s settlementSet) has(market string, n uint64) bool {
	for level := uint64(0); level*6 < 64; level, n = level+1, n/64 {
		if word, partial := s[settlementWord{market, level, n / 64}]; partial && word>>(n%64)&1 == 1 {
			return true
		}
	}
	return false
}
