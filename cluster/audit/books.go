package audit

import (
	"cmp"
	"fmt"
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// Books are a second ledger, computed from receipts alone. The code shares neither
// totals nor rules with the state machine: it uses maps and big integers, and derives
// every transfer from its receipt. So it finds money that moved without a receipt, or
// differently from its receipt, even if the state machine makes the same mistake on all
// nodes.
type Books struct {
	balances      map[string]*big.Int
	settlements   map[string]heldAmounts // by settlement, until its release
	settled       settlementSet          // those that were ever held
	disbursements map[fsm.Identity]*payment
	withdrawals   map[fsm.Identity]*payment
	disputes      map[string]disputedAmounts // by dispute, until its end
	fines         map[string]*big.Int        // by provider: what it owes
	terms         *terms                     // nil unless the books receive every receipt

	// OnTransfer, unless nil, is called for every transfer, in the order of the
	// receipts.
	OnTransfer func(from, to string, amount *big.Int)

	// Deprecated: use OnTransfer. Both are called.
	Posted func(from, to string, amount *big.Int)

	// Number of each kind of event so far.
	Settlements, Releases, Deposits, Disbursements, Withdrawals, Disputes uint64
}

// A payment is a disbursement or a withdrawal after its last receipt.
type payment struct {
	Step     uint64
	Status   string
	Account  string // of a withdrawal
	Amount   fsm.Amount
	Reserved bool
}

// heldAmounts are the amounts that the release of a settlement must transfer.
type heldAmounts struct {
	Provider string
	Net, Fee fsm.Amount
}

// NewBooks returns the books of a cluster without receipts. They need only the kinds of receipts that can move money.
func NewBooks() *Books {
	return &Books{
		balances: map[string]*big.Int{}, settlements: map[string]heldAmounts{}, settled: settlementSet{},
		disbursements: map[fsm.Identity]*payment{}, withdrawals: map[fsm.Identity]*payment{},
		disputes: map[string]disputedAmounts{}, fines: map[string]*big.Int{},
	}
}

// Record records a receipt. It returns an error if the receipt is impossible after the
// earlier ones. After an error the books must not be used further.
func (b *Books) Record(body any) error {
	legs, err := Transfers(body)
	if err == nil {
		err = cmp.Or(b.check(body, legs), b.terms.record(body))
	}
	for i := 0; i < len(legs) && err == nil; i++ {
		err = b.move(legs[i].From, legs[i].To, legs[i].Amount)
	}
	return err
}

// check compares a receipt and its transfers with the earlier receipts.
func (b *Books) check(body any, legs []fsm.ReceiptLeg) error {
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		return b.settlement(r, legs)
	case *fsm.ReleaseReceipt:
		return b.release(r)
	case *fsm.DisputeReceipt:
		return b.dispute(r)
	case *fsm.FineReceipt:
		return b.fine(r)
	case *fsm.ThresholdReceipt:
		b.Deposits += uint64(len(legs))
	case *fsm.DisbursementReceipt:
		return b.disbursement(r)
	case *fsm.WithdrawalReceipt:
		return b.withdrawal(r)
	}
	return nil
}

// CheckLedger compares every account of a ledger with the books.
func (b *Books) CheckLedger(l *treasury.Ledger) error {
	var wrong error
	known := 0
	l.Accounts("", func(a treasury.Account) bool {
		amount, negative := a.Balance()
		has := amount.Big()
		if negative {
			has.Neg(has)
		}
		want, booked := b.balances[string(a.ID)]
		if booked {
			known++
		} else {
			want = new(big.Int)
		}
		if has.Cmp(want) != 0 {
			wrong = fmt.Errorf("account %s has %v, but its receipts add up to %v", a.ID, has, want)
		}
		return wrong == nil
	})
	if wrong == nil && known != len(b.balances) {
		wrong = fmt.Errorf("the receipts name %d accounts, but only %d of them exist", len(b.balances), known)
	}
	return wrong
}

// move records a transfer. Only external accounts may become negative.
func (b *Books) move(from, to string, amount fsm.Amount) error {
	if amount.IsZero() {
		return nil
	}
	v := amount.Big()
	taken := b.balance(from)
	taken.Sub(taken, v)
	given := b.balance(to)
	given.Add(given, v)
	if taken.Sign() < 0 && !strings.HasPrefix(from, "external/") {
		return fmt.Errorf("account %s is short of %v after paying %v to %s", from, new(big.Int).Neg(taken), v, to)
	}
	if b.OnTransfer != nil {
		b.OnTransfer(from, to, v)
	}
	if b.Posted != nil {
		b.Posted(from, to, v)
	}
	return nil
}

// balance returns the balance of an account, which the caller may change.
func (b *Books) balance(account string) *big.Int {
	if b.balances[account] == nil {
		b.balances[account] = new(big.Int)
	}
	return b.balances[account]
}

// settlement checks the arithmetic of a settlement, and that it is held only once.
func (b *Books) settlement(r *fsm.SettlementReceipt, legs []fsm.ReceiptLeg) error {
	key := fsm.NumberKey(r.Market, r.Settlement)
	if err := r.CheckSums(); err != nil {
		return fmt.Errorf("settlement %s: %w", key, err)
	}
	if r.Status != fsm.StatusHeld {
		return nil
	}
	if b.settled.has(r.Market, r.Settlement) {
		return fmt.Errorf("settlement %s is held twice", key)
	}
	b.settled.add(r.Market, r.Settlement)
	b.settlements[key] = heldAmounts{r.Provider, legs[0].Amount, legs[1].Amount}
	b.Settlements++
	return nil
}

func (b *Books) release(r *fsm.ReleaseReceipt) error {
	if r.Rehearsal {
		return nil
	}
	key := fsm.NumberKey(r.Market, r.Settlement)
	held, ok := b.settlements[key]
	if !ok {
		return fmt.Errorf("settlement %s is released without being held, or released twice", key)
	}
	if held != (heldAmounts{r.Provider, r.Net, r.Fee}) {
		return fmt.Errorf("settlement %s is released with net %v and fee %v to %s, but held with %v and %v for %s", key, r.Net, r.Fee, r.Provider, held.Net, held.Fee, held.Provider)
	}
	delete(b.settlements, key)
	b.Releases++
	return nil
}
