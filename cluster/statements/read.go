package statements

import (
	"bytes"
	"math/big"
)

// Opening returns the balance of an account at the beginning of a day.
func (r *Reader) Opening(account string, day Day) (Balance, error) {
	id, err := r.account(account)
	if err != nil || id == 0 {
		return newBalance(), err
	}
	last, err := r.lastDay(id, day)
	return last.Closing, err
}

// lastDay returns the last row of an account before a day, or an empty one.
func (r *Reader) lastDay(account uint32, day Day) (DaySum, error) {
	last, err := r.before(bucketDays, account, rowKey(account, uint32(day)))
	if err != nil || last.key == nil {
		return DaySum{Closing: newBalance()}, err
	}
	return decodeDay(last.key, last.value)
}

// Days calls yield for the days from first to last on which the money of an account changed.
func (r *Reader) Days(account string, first, last Day, yield func(DaySum)) error {
	return r.periods(bucketDays, account, uint32(first), uint32(last), func(key, value []byte) error {
		day, err := decodeDay(key, value)
		if err == nil {
			yield(day)
		}
		return err
	})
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
	return r.scanUntil(bucketMovements, id, firstKey(id, first, after), last, func(key, value []byte) (bool, error) {
		m, err := decodeMovement(key, value)
		return err == nil && yield(m), err
	})
}

func decodeMovement(key, value []byte) (Movement, error) {
	d := decoderOf(value)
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

func (r *Reader) listed(in bucket, account string, first, last Day, after Place, yield func(Place) bool) error {
	id, err := r.account(account)
	if err != nil || id == 0 {
		return err
	}
	return r.scanUntil(in, id, firstKey(id, first, after), last, func(key, _ []byte) (bool, error) {
		return yield(placeOf(key)), nil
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
		last, err := r.before(bucketReadings, id, limit)
		if err != nil || last.key == nil || !yield(placeOf(last.key)) {
			return err
		}
		limit = last.key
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
	return r.scan(bucketMeters, from, prefix, func(key, value []byte) (bool, error) {
		sum, err := decodeMeter(key, value)
		return err == nil && yield(sum), err
	})
}
