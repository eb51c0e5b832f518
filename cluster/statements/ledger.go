package statements

import (
	"cmp"
	"encoding/binary"
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
)

// books takes the place of an account in the rows about the whole ledger.
const books = "books"

// isPayment reports whether a receipt is about a deposit, a disbursement or a withdrawal. They are few, and books need
// each of them, so the index lists them. It only adds up the transfers of the others.
func isPayment(body any) bool {
	switch r := body.(type) {
	case *fsm.ThresholdReceipt:
		return r.Command == fsm.TypeDeposit.String()
	case *fsm.DisbursementReceipt, *fsm.WithdrawalReceipt:
		return true
	}
	return false
}

// A Turnover adds up the transfers of an account of the ledger since the genesis, without those of payments.
type Turnover struct {
	Debits, Credits *big.Int
	Leaf            uint64 // of the last one
}

func (t *Turnover) encode() []byte {
	return binary.AppendUvarint(appendInt(appendInt(nil, t.Debits), t.Credits), t.Leaf)
}

// A turnoverDay is the turnover at the end of an account's newest day.
type turnoverDay struct {
	key []byte
	Turnover
}

// addToLedger lists a payment, or adds the transfers of another receipt to the turnovers.
func (w *Writer) addToLedger(leaf uint64, day Day, body any, legs []fsm.ReceiptLeg) error {
	if isPayment(body) {
		w.put(bucketPayments, order.AppendUint64(nil, leaf), nil)
		return nil
	}
	for _, l := range legs {
		if l.Amount.IsZero() {
			continue
		}
		amount := l.Amount.Big()
		from, err := w.turnover(l.From, day, leaf)
		to, err2 := w.turnover(l.To, day, leaf)
		_, err3 := w.turnover(books, day, leaf)
		if err := cmp.Or(err, err2, err3); err != nil {
			return err
		}
		from.Debits.Add(from.Debits, amount)
		to.Credits.Add(to.Credits, amount)
	}
	return nil
}

// turnover returns the turnover of an account for a change by a leaf.
func (w *Writer) turnover(account string, day Day, leaf uint64) (t *turnoverDay, err error) {
	if t = w.turnovers[account]; t == nil {
		t = new(turnoverDay)
		if t.Turnover, err = w.stored.Turnover(account, maxDay); err != nil {
			return nil, err
		}
		w.turnovers[account] = t
	} else if Day(order.Uint32(t.key[len(t.key)-4:])) != day {
		w.put(bucketTurnovers, t.key, t.encode())
		t.key = nil
	}
	if t.Leaf = leaf; t.key == nil {
		t.key = turnoverKey(account, day)
	}
	return t, nil
}

func turnoverKey(account string, day Day) []byte {
	return order.AppendUint32(append([]byte(account), 0), uint32(day))
}

// Turnover returns the turnover of an account of the ledger before a day.
func (r *Reader) Turnover(account string, day Day) (Turnover, error) {
	limit := turnoverKey(account, day)
	last, err := r.lastRow(bucketTurnovers, limit[:len(limit)-4], limit)
	if err != nil || last.key == nil {
		return Turnover{new(big.Int), new(big.Int), 0}, err
	}
	d := decoderOf(last.value)
	out := Turnover{d.int(), d.int(), d.uint()}
	return out, d.err
}

// LastTransfer returns the leaf of the last receipt before a day that is in a turnover, or 0.
func (r *Reader) LastTransfer(day Day) (uint64, error) {
	all, err := r.Turnover(books, day)
	return all.Leaf, err
}

// Payments calls yield for the leaves of payments from one on, until it returns false.
func (r *Reader) Payments(from uint64, yield func(leaf uint64) bool) error {
	return r.scan(bucketPayments, order.AppendUint64(nil, from), nil, func(key, _ []byte) (bool, error) {
		return yield(order.Uint64(key)), nil
	})
}
