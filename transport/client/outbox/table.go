package outbox

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"

	"go.etcd.io/bbolt"
)

// The buckets of the file. All but meta, records, commands and lanes are indexes and follow from records.
// "key" is the key of a record.
var (
	bucketMeta        = []byte("meta")        // the keys below
	bucketRecords     = []byte("records")     // meter 0 time: record
	bucketOpen        = []byte("open")        // key, of records in stage stored or sent
	bucketCommands    = []byte("commands")    // identity of a command without a known outcome: its envelope
	bucketNumbers     = []byte("numbers")     // market 0 number of an accepted or settled reading: key
	bucketSettlements = []byte("settlements") // market 0 number of a settlement, key
	bucketNotFinal    = []byte("awaiting")    // leaf, key, of records whose stage is not final
	bucketEvictable   = []byte("done")        // sequence number: key, of records that may be dropped
	bucketLanes       = []byte("lanes")       // lane: the last nonce used
	buckets           = [][]byte{
		bucketMeta, bucketRecords, bucketOpen, bucketCommands, bucketNumbers, bucketSettlements, bucketNotFinal, bucketEvictable, bucketLanes,
	}
	metaOwner    = []byte("owner")    // cluster and key
	metaProvider = []byte("provider") // the owner of that key
	metaPosition = []byte("position") // the last leaf whose event was applied
	metaCount    = []byte("count")    // of records
	metaEras     = []byte("eras")     // the recoveries that position and leaves belong to, as JSON
	metaFormat   = []byte("format")   // the version of the file, as JSON
)

// table reads and writes the file within one transaction.
type table struct{ tx *bbolt.Tx }

func (t table) bucket(name []byte) *bbolt.Bucket { return t.tx.Bucket(name) }

func decodeNumber(b []byte) uint64 {
	if len(b) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

func encodeNumber(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func numberKey(market string, n uint64) []byte {
	return binary.BigEndian.AppendUint64(append([]byte(market), 0), n)
}

func (t table) count() uint64 { return decodeNumber(t.bucket(bucketMeta).Get(metaCount)) }

// position is the last leaf whose event was applied. It returns false before the first.
func (t table) position() (uint64, bool) {
	b := t.bucket(bucketMeta).Get(metaPosition)
	return decodeNumber(b), b != nil
}

func (t table) setPosition(leaf uint64) error {
	return t.bucket(bucketMeta).Put(metaPosition, encodeNumber(leaf))
}

// setMeta writes a value as JSON.
func (t table) setMeta(key []byte, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return t.bucket(bucketMeta).Put(key, text)
}

// get reads a record; nil if there is none.
func (t table) get(key []byte) (*record, error) {
	text := t.bucket(bucketRecords).Get(key)
	if text == nil {
		return nil, nil
	}
	return decodeRecord(text)
}

func (t table) byNumber(market string, n uint64) (*record, error) {
	key := t.bucket(bucketNumbers).Get(numberKey(market, n))
	if key == nil {
		return nil, nil
	}
	return t.get(key)
}

// indexed reads the records of an index from a prefix on, as long as within accepts the entries. Each entry
// is a prefix of that length and the key of a record.
func (t table) indexed(index, prefix []byte, within func(entry []byte) bool) (records []*record, err error) {
	c := t.bucket(index).Cursor()
	for at, _ := c.Seek(prefix); at != nil && within(at); at, _ = c.Next() {
		r, err := t.get(at[len(prefix):])
		if err != nil {
			return nil, err
		}
		if r != nil {
			records = append(records, r)
		}
	}
	return records, nil
}

// put replaces the record before, which is nil for a new one, by r, and updates the indexes.
func (t table) put(before, r *record) error {
	key := r.key()
	errs := []error{t.bucket(bucketRecords).Put(key, r.encode())}
	if before == nil {
		errs = append(errs, t.bucket(bucketMeta).Put(metaCount, encodeNumber(t.count()+1)))
	}
	had, has := before.entries(key), r.entries(key)
	for _, e := range had {
		if !slices.ContainsFunc(has, e.equal) {
			errs = append(errs, t.bucket(e.index).Delete(e.key))
		}
	}
	for _, e := range has {
		if !slices.ContainsFunc(had, e.equal) {
			errs = append(errs, t.bucket(e.index).Put(e.key, e.value))
		}
	}
	if r.Done() && (before == nil || !before.Done()) {
		errs = append(errs, t.queueEviction(key))
	}
	return errors.Join(errs...)
}

// indexEntry is a row of an index.
type indexEntry struct{ index, key, value []byte }

func (e indexEntry) equal(other indexEntry) bool {
	return bytes.Equal(e.index, other.index) && bytes.Equal(e.key, other.key)
}

// entries returns the rows that a record has in the indexes. No event of this cluster concerns an archived one.
func (r *record) entries(key []byte) (list []indexEntry) {
	if r == nil || r.isArchived() {
		return nil
	}
	if r.Stage.rank() == 0 {
		list = append(list, indexEntry{bucketOpen, key, nil})
	}
	if r.Stage == Accepted || r.Stage == Settled {
		list = append(list, indexEntry{bucketNumbers, numberKey(r.Market, r.Number), key})
	}
	if r.followsSettlement() {
		list = append(list, indexEntry{bucketSettlements, append(numberKey(r.Market, r.Settlement), key...), nil})
	}
	if r.Stage.rank() > 0 && !r.Final {
		list = append(list, indexEntry{bucketNotFinal, append(encodeNumber(r.Leaf), key...), nil})
	}
	return list
}

// queueEviction queues a record for eviction, which happens when there is no room.
func (t table) queueEviction(key []byte) error {
	done := t.bucket(bucketEvictable)
	n, err := done.NextSequence()
	if err != nil {
		return err
	}
	return done.Put(encodeNumber(n), key)
}

// evict drops the record that was queued first. It returns false if none is queued.
func (t table) evict() (bool, error) {
	for {
		n, key := t.bucket(bucketEvictable).Cursor().First()
		if n == nil {
			return false, nil
		}
		key = bytes.Clone(key) // Delete may overwrite it
		r, err := t.get(key)
		if err := errors.Join(err, t.bucket(bucketEvictable).Delete(n)); err != nil {
			return false, err
		}
		if r != nil && r.Done() { // a recovery may have opened it again
			return true, errors.Join(t.bucket(bucketRecords).Delete(key), t.bucket(bucketMeta).Put(metaCount, encodeNumber(t.count()-1)))
		}
	}
}
