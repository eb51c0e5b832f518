package outbox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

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

// put replaces the record before, which is nil for a new one, by r, and updates the indexes.
func (t table) put(before, r *record) error {
	key := r.key()
	var errs []error
	if before == nil {
		errs = append(errs, t.bucket(bucketMeta).Put(metaCount, encodeNumber(t.count()+1)))
	} else {
		errs = append(errs, t.unlink(key, before))
	}
	errs = append(errs, t.bucket(bucketRecords).Put(key, r.encode()), t.link(key, r))
	if r.Done() && (before == nil || !before.Done()) {
		errs = append(errs, t.queueEviction(key))
	}
	return errors.Join(errs...)
}

// link adds a record to the indexes.
func (t table) link(key []byte, r *record) error {
	if r.isArchived() {
		return nil // no event of this cluster concerns it
	}
	var errs []error
	if r.Stage.rank() == 0 {
		errs = append(errs, t.bucket(bucketOpen).Put(key, nil))
	}
	if r.Stage == Accepted || r.Stage == Settled {
		errs = append(errs, t.bucket(bucketNumbers).Put(numberKey(r.Market, r.Number), key))
	}
	if r.followsSettlement() {
		errs = append(errs, t.bucket(bucketSettlements).Put(append(numberKey(r.Market, r.Settlement), key...), nil))
	}
	if r.Stage.rank() > 0 && !r.Final {
		errs = append(errs, t.bucket(bucketNotFinal).Put(append(encodeNumber(r.Leaf), key...), nil))
	}
	return errors.Join(errs...)
}

// unlink removes a record from the indexes.
func (t table) unlink(key []byte, r *record) error {
	var errs []error
	if r.Stage.rank() == 0 {
		errs = append(errs, t.bucket(bucketOpen).Delete(key))
	}
	if r.Stage == Accepted || r.Stage == Settled {
		errs = append(errs, t.bucket(bucketNumbers).Delete(numberKey(r.Market, r.Number)))
	}
	if r.followsSettlement() {
		errs = append(errs, t.bucket(bucketSettlements).Delete(append(numberKey(r.Market, r.Settlement), key...)))
	}
	if r.Stage.rank() > 0 && !r.Final {
		errs = append(errs, t.bucket(bucketNotFinal).Delete(append(encodeNumber(r.Leaf), key...)))
	}
	return errors.Join(errs...)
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

// checkOwner assigns a new file to the cluster and key, and rejects the file of another owner.
func (t table) checkOwner(owner string) error {
	meta := t.bucket(bucketMeta)
	switch had := meta.Get(metaOwner); {
	case had == nil:
		return meta.Put(metaOwner, []byte(owner))
	case string(had) != owner:
		return fmt.Errorf("the outbox belongs to %s, not to %s", had, owner)
	}
	return nil
}
