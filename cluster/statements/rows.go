package statements

import (
	"encoding/binary"
	"errors"
	"math/big"
	"time"
)

// A Day counts days in UTC from 1970-01-01.
type Day uint32

// DayOf returns the day of a time in unix ms.
func DayOf(ms int64) Day { return Day(ms / (24 * time.Hour).Milliseconds()) }

// Time returns the beginning of the day.
func (d Day) Time() time.Time { return time.Unix(int64(d)*24*60*60, 0).UTC() }

// A Month counts months in UTC from January of the year 0.
type Month uint32

// Month returns the month of a day.
func (d Day) Month() Month {
	year, month, _ := d.Time().Date()
	return Month(year*12 + int(month) - 1)
}

// maxDay is later than every day.
const maxDay = Day(1<<32 - 1)

var order = binary.BigEndian

// rowKey returns the key of a row of an account, or the beginning of several keys.
func rowKey(account uint32, period uint32, rest ...byte) []byte {
	key := make([]byte, 0, 8+len(rest))
	key = order.AppendUint32(key, account)
	key = order.AppendUint32(key, period)
	return append(key, rest...)
}

// periodOf returns the day or the month in a key.
func periodOf(key []byte) uint32 { return order.Uint32(key[4:]) }

// A bucket is a kind of rows. In the table, it is the first byte of their keys.
type bucket byte

const (
	bucketProgress bucket = iota + 1
	bucketAccounts
	bucketTerms
	bucketDebits
	bucketDays
	bucketMovements
	bucketMeters
	bucketReadings
	bucketMarkets
	bucketEpochs
	bucketHours
	bucketArrivals
	bucketServices
	bucketNotices
	bucketClaims
	bucketTurnovers
	bucketPayments
	bucketMeasured
	bucketQuarters
)

func (b bucket) key(key []byte) []byte {
	return append(append(make([]byte, 0, 1+len(key)), byte(b)), key...)
}

func appendText(to []byte, text string) []byte {
	return append(binary.AppendUvarint(to, uint64(len(text))), text...)
}

func appendUints(to []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		to = binary.AppendUvarint(to, n)
	}
	return to
}

// appendInt appends a number with its sign and length.
func appendInt(to []byte, n *big.Int) []byte {
	digits := n.Bytes()
	head := uint64(len(digits)) << 1
	if n.Sign() < 0 {
		head |= 1
	}
	return append(binary.AppendUvarint(to, head), digits...)
}

// A decoder reads the values of a row in order. Its first error stays.
type decoder struct {
	rest []byte
	err  error
}

func decoderOf(value []byte) *decoder { return &decoder{rest: value} }

var errShort = &DamagedError{errors.New("a row ends early")}

func (d *decoder) uint() uint64 {
	n, length := binary.Uvarint(d.rest)
	if d.err == nil && length <= 0 {
		d.err = errShort
	}
	if d.err != nil {
		return 0
	}
	d.rest = d.rest[length:]
	return n
}

func (d *decoder) signed() int64 {
	n := d.uint()
	return int64(n>>1) ^ -int64(n&1) // as in binary.AppendVarint
}

func (d *decoder) text() string { return string(d.bytes(d.uint())) }

func (d *decoder) bytes(length uint64) []byte {
	if d.err == nil && length > uint64(len(d.rest)) {
		d.err = errShort
	}
	if d.err != nil {
		return nil
	}
	out := d.rest[:length]
	d.rest = d.rest[length:]
	return out
}

func (d *decoder) int() *big.Int {
	head := d.uint()
	n := new(big.Int).SetBytes(d.bytes(head >> 1))
	if head&1 != 0 {
		n.Neg(n)
	}
	return n
}
