package statements

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/big"
	"time"

	"go.etcd.io/bbolt"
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

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

// put writes a row with its checksum.
func put(b *bbolt.Bucket, key, value []byte) error {
	return b.Put(key, order.AppendUint32(value, checksum(key, value)))
}

// checked returns a decoder for the value of a row.
func checked(key, value []byte) *decoder {
	end := len(value) - 4
	if end < 0 || checksum(key, value[:end]) != order.Uint32(value[end:]) {
		return &decoder{err: damaged("the checksum of row %x is wrong", key)}
	}
	return &decoder{rest: value[:end]}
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

// A Position is the part of the journal that an index covers.
type Position struct {
	Leaves uint64 // number of leaves
	Entry  uint64 // the last log entry of which all leaves are read
}

var positionKey = []byte("position")

func writePosition(tx *bbolt.Tx, p Position) error {
	return put(tx.Bucket(bucketState), positionKey, binary.AppendUvarint(binary.AppendUvarint(nil, p.Leaves), p.Entry))
}

func readPosition(tx *bbolt.Tx) (Position, error) {
	d := checked(positionKey, tx.Bucket(bucketState).Get(positionKey))
	out := Position{Leaves: d.uint(), Entry: d.uint()}
	return out, d.err
}

// scan calls yield for the rows from a key on that begin with prefix, until it returns false.
func scan(b *bbolt.Bucket, from, prefix []byte, yield func(key, value []byte) (more bool, err error)) error {
	c := b.Cursor()
	for key, value := c.Seek(from); key != nil && bytes.HasPrefix(key, prefix); key, value = c.Next() {
		if more, err := yield(key, value); err != nil || !more {
			return err
		}
	}
	return nil
}

// scanUntil is scan for the rows of an account up to the end of a day.
func scanUntil(b *bbolt.Bucket, account uint32, from []byte, last Day, yield func(key, value []byte) (more bool, err error)) error {
	return scan(b, from, order.AppendUint32(nil, account), func(key, value []byte) (bool, error) {
		if Day(periodOf(key)) > last {
			return false, nil
		}
		return yield(key, value)
	})
}

// before returns the last row of an account before a key, or nil.
func before(b *bbolt.Bucket, account uint32, limit []byte) (key, value []byte) {
	return lastRow(b, order.AppendUint32(nil, account), limit)
}

// lastRow returns the last row before a key if it begins with prefix, or nil.
func lastRow(b *bbolt.Bucket, prefix, limit []byte) (key, value []byte) {
	c := b.Cursor()
	if next, _ := c.Seek(limit); next == nil {
		key, value = c.Last()
	} else {
		key, value = c.Prev()
	}
	if !bytes.HasPrefix(key, prefix) {
		return nil, nil
	}
	return key, value
}
