package statements

import (
	"bytes"

	"go.etcd.io/bbolt"
)

// A Reader reads one consistent content of the index. It is valid during the call that receives it, and for one goroutine.
type Reader struct{ table *table }

func newReader(tx *bbolt.Tx) *Reader { return &Reader{&table{tx: tx}} }

// result returns the error of a call that had the reader. Damage comes first, also if the call ignored it.
func (r *Reader) result(err error) error {
	if r.table.damage != nil {
		return r.table.damage
	}
	return err
}

// A Position is the part of the journal that an index covers.
type Position struct {
	Leaves uint64 // number of leaves
	Entry  uint64 // the last log entry of which all leaves are read
}

var positionKey = []byte("position")

// Position returns how far the index was.
func (r *Reader) Position() (Position, error) {
	value, err := r.get(bucketProgress, positionKey)
	if err != nil || value == nil {
		return Position{}, err
	}
	d := decoderOf(value)
	at := Position{Leaves: d.uint(), Entry: d.uint()}
	return at, d.err
}

// account returns the number of an account, or 0 if it never had money.
func (r *Reader) account(name string) (uint32, error) {
	value, err := r.get(bucketAccounts, []byte(name))
	if err != nil || value == nil {
		return 0, err
	}
	d := decoderOf(value)
	id := uint32(d.uint())
	return id, d.err
}

// get returns the value of a row, or nil if there is none.
func (r *Reader) get(in bucket, key []byte) ([]byte, error) { return r.table.get(in.key(key)) }

// A visit receives a row, and reports whether it wants the next one.
type visit = func(key, value []byte) (more bool, err error)

// scan calls yield for the rows from a key on that begin with prefix.
func (r *Reader) scan(in bucket, from, prefix []byte, yield visit) error {
	prefix = in.key(prefix)
	return r.table.ascend(in.key(from), func(next row) (bool, error) {
		if !bytes.HasPrefix(next.key, prefix) {
			return false, nil
		}
		return yield(next.key[1:], next.value)
	})
}

// scanUntil is scan for the rows of an account up to the end of a day.
func (r *Reader) scanUntil(in bucket, account uint32, from []byte, last Day, yield visit) error {
	return r.scan(in, from, order.AppendUint32(nil, account), func(key, value []byte) (bool, error) {
		if Day(periodOf(key)) > last {
			return false, nil
		}
		return yield(key, value)
	})
}

// before returns the last row of an account before a key, or the zero row.
func (r *Reader) before(in bucket, account uint32, limit []byte) (row, error) {
	return r.lastRow(in, order.AppendUint32(nil, account), limit)
}

// lastRow returns the last row before a key if it begins with prefix, or the zero row.
func (r *Reader) lastRow(in bucket, prefix, limit []byte) (row, error) {
	last, err := r.table.before(in.key(limit))
	if err != nil || !bytes.HasPrefix(last.key, in.key(prefix)) {
		return row{}, err
	}
	return row{last.key[1:], last.value}, nil
}
