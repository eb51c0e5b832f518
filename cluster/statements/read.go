package statements

import (
	"bytes"
	"math/big"

	"go.etcd.io/bbolt"
)

// A Reader reads one consistent content of the index. It is valid during the call that receives it.
type Reader struct{ tx *bbolt.Tx }

// Position returns how far the index was.
func (r *Reader) Position() (Position, error) { return readPosition(r.tx) }

// account returns the number of an account, or 0 if it never had money.
func (r *Reader) account(name string) (uint32, error) {
	value := r.tx.Bucket(bucketAccounts).Get([]byte(name))
	if value == nil {
		return 0, nil
	}
	d := checked([]byte(name), value)
	out := uint32(d.uint())
	return out, d.err
}

// Opening returns the balance of an account at the beginning of a day.
func (r *Reader) Opening(account string, day Day) (Balance, error) {
	id, err := r.account(account)
	if err != nil || id == 0 {
		return newBalance(), err
	}
	return r.balance(id, day)
}

// balance returns the balance at the beginning of a day. The newest day before it and the newest movement
// must agree, so that missing rows are noticed.
func (r *Reader) balance(account uint32, day Day) (Balance, error) {
	last, err := lastDay(r.tx.Bucket(bucketDays), account, day)
	if err != nil {
		return Balance{}, err
	}
	moved, err := r.movedBefore(account, rowKey(account, uint32(day)))
	if err != nil {
		return Balance{}, err
	}
	return last.Closing, last.Closing.leads(moved)
}

// movedBefore returns the balance after the last movement of an account before a key.
func (r *Reader) movedBefore(account uint32, limit []byte) (*big.Int, error) {
	key, value := before(r.tx.Bucket(bucketMovements), account, limit)
	if key == nil {
		return new(big.Int), nil
	}
	m, err := decodeMovement(key, value)
	return m.Balance, err
}

// leads returns an error unless movements lead to the balance.
func (b Balance) leads(to *big.Int) error {
	if b.Total.Cmp(to) != 0 {
		return damaged("rows are missing between the balances %s and %s", b.Total, to)
	}
	return nil
}

// lastDay returns the last row of an account before a day, or an empty one.
func lastDay(days *bbolt.Bucket, account uint32, day Day) (DaySum, error) {
	key, value := before(days, account, rowKey(account, uint32(day)))
	if key == nil {
		return DaySum{Closing: newBalance()}, nil
	}
	return decodeDay(key, value)
}

// Days calls yield for the days from first to last on which the money of an account changed.
func (r *Reader) Days(account string, first, last Day, yield func(DaySum)) error {
	id, err := r.account(account)
	if err != nil || id == 0 {
		return err
	}
	at, err := r.balance(id, first)
	if err != nil {
		return err
	}
	err = scanUntil(r.tx.Bucket(bucketDays), id, rowKey(id, uint32(first)), last, func(key, value []byte) (bool, error) {
		day, err := decodeDay(key, value)
		if err == nil {
			at = day.Closing
			yield(day)
		}
		return true, err
	})
	if err != nil {
		return err
	}
	return r.endsWith(id, last, at.Total)
}

// endsWith returns an error unless an account has a balance at the end of a day.
func (r *Reader) endsWith(account uint32, last Day, total *big.Int) error {
	closing, err := r.balance(account, max(last, last+1)) // there is no day after the last one
	if err != nil {
		return err
	}
	return closing.leads(total)
}

// A Movement changed the balance of an account.
type Movement struct {
	Place
	Amount  *big.Int // below zero if it left the account
	Balance *big.Int // after it
}

// A Place is the position of a movement, or of a receipt about readings, among those of its account.
// The zero value is before all of them.
type Place struct {
	Day    Day
	Leaf   uint64
	Reason Reason // of a movement
}

func placeOf(key []byte) Place {
	p := Place{Day: Day(periodOf(key)), Leaf: order.Uint64(key[8:])}
	if len(key) > 16 {
		p.Reason = Reason(key[16])
	}
	return p
}

// Movements calls yield for the movements of an account from first to last and behind a place, until
// it returns false.
func (r *Reader) Movements(account string, first, last Day, after Place, yield func(Movement) bool) error {
	id, err := r.account(account)
	if err != nil || id == 0 {
		return err
	}
	from := firstKey(id, first, after)
	balance, err := r.movedBefore(id, from)
	if err != nil {
		return err
	}
	whole := true
	err = scanUntil(r.tx.Bucket(bucketMovements), id, from, last, func(key, value []byte) (bool, error) {
		m, err := decodeMovement(key, value)
		if err != nil {
			return false, err
		}
		if balance.Add(balance, m.Amount).Cmp(m.Balance) != 0 {
			return false, damaged("a movement before leaf %d is missing", m.Leaf)
		}
		whole = yield(m)
		return whole, nil
	})
	if err != nil || !whole {
		return err
	}
	return r.endsWith(id, last, balance)
}

func decodeMovement(key, value []byte) (Movement, error) {
	d := checked(key, value)
	out := Movement{Place: placeOf(key), Amount: d.int(), Balance: d.int()}
	return out, d.err
}

// Readings calls yield for the receipts that closed readings of a provider, from first to last and
// behind a place, until it returns false.
func (r *Reader) Readings(account string, first, last Day, after Place, yield func(Place) bool) error {
	return r.listed(bucketReadings, account, first, last, after, yield)
}

// Notices is [Reader.Readings] for the notices of an account: cuts by its agreements, and payouts or debits that it
// began to owe or that were dropped.
func (r *Reader) Notices(account string, first, last Day, after Place, yield func(Place) bool) error {
	return r.listed(bucketNotices, account, first, last, after, yield)
}

func (r *Reader) listed(bucket []byte, account string, first, last Day, after Place, yield func(Place) bool) error {
	id, err := r.account(account)
	if err != nil || id == 0 {
		return err
	}
	return scanUntil(r.tx.Bucket(bucket), id, firstKey(id, first, after), last, func(key, value []byte) (bool, error) {
		d := checked(key, value)
		return d.err == nil && yield(placeOf(key)), d.err
	})
}

// ReadingsOfMeter calls yield for the receipts that closed readings of a meter, the newest first, until it
// returns false. It begins before a place, or at the newest one if the place is zero.
func (r *Reader) ReadingsOfMeter(meter string, place Place, yield func(Place) bool) error {
	id, err := r.account(meterAccount(meter))
	if err != nil || id == 0 {
		return err
	}
	limit := rowKey(id, uint32(maxDay))
	if place != (Place{}) {
		limit = order.AppendUint64(rowKey(id, uint32(place.Day)), place.Leaf)
	}
	for {
		key, value := before(r.tx.Bucket(bucketReadings), id, limit)
		if key == nil {
			return nil
		}
		if d := checked(key, value); d.err != nil || !yield(placeOf(key)) {
			return d.err
		}
		limit = key
	}
}

// firstKey returns the key at which a search behind a place begins.
func firstKey(account uint32, first Day, after Place) []byte {
	if after.Day < first {
		return rowKey(account, uint32(first))
	}
	return append(placeKey(account, after.Day, after.Leaf, after.Reason), 0) // the next possible key
}

// placeKey returns the key of a movement.
func placeKey(account uint32, day Day, leaf uint64, reason Reason) []byte {
	return append(order.AppendUint64(rowKey(account, uint32(day)), leaf), byte(reason))
}

// Meters calls yield for the meters of an account with settlements, refunds or cuts in a month, by name,
// until it returns false.
func (r *Reader) Meters(account string, month Month, after string, yield func(MeterSum) bool) error {
	id, err := r.account(account)
	if err != nil || id == 0 {
		return err
	}
	prefix := rowKey(id, uint32(month))
	from := append(bytes.Clone(prefix), after...)
	if after != "" {
		from = append(from, 0)
	}
	return scan(r.tx.Bucket(bucketMeters), from, prefix, func(key, value []byte) (bool, error) {
		sum, err := decodeMeter(key, value)
		return err == nil && yield(sum), err
	})
}
