package statements

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math/bits"
	"slices"

	"go.etcd.io/bbolt"
)

// The shape of the tree of checksums. Level 0 has the rows of the index. Each higher level has one row for each group of
// the level below: the key at which the group begins, and its checksum. The last level is one group.
const (
	levels = 5
	// groupBits gives a group 32 rows on average. So the last level has one row for a million rows of the index.
	groupBits = 5
)

// A row has a key and a value. In a list of changes, a nil value deletes the row.
type row struct{ key, value []byte }

func compareKey(r row, key []byte) int { return bytes.Compare(r.key, key) }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// begins reports whether a key begins a group of a level. Only the key decides, so the same rows always have the same tree.
func begins(key []byte, level int) bool {
	const spread = 0x9e3779b97f4a7c15 // keys that differ in a counter have related checksums
	hash := uint64(crc32.Checksum(key, castagnoli)) + 1
	for range 2 {
		hash *= spread
		hash ^= hash >> 32
	}
	return level < levels-1 && bits.LeadingZeros64(hash) >= groupBits*(level+1)
}

// A group is the rows of one level from a key up to, but not including, another. Its checksum was right.
type group struct {
	from, to []byte // from is empty for the first group, and to is nil for the last
	rows     []row
	below    []*group // for each row the group that it describes, or nil while nobody has read that
}

// A table reads the rows of one transaction. It returns no row, and no absence of a row, before it has checked the group
// around that key and the groups above it.
type table struct {
	tx      *bbolt.Tx
	root    *group
	damage  error // the first that was found
	scratch []byte
	reading []row // of the group that is being read
}

// storedKey returns the key in the file of a row of a level. Higher levels come first, so they share few pages.
func storedKey(level int, key []byte) []byte {
	return append([]byte{byte(levels - level)}, key...)
}

// rootKey is the key in the file of the last level's checksum.
var rootKey = storedKey(levels, nil)

func (t *table) checksum(rows []row) []byte {
	t.scratch = t.scratch[:0]
	for _, r := range rows {
		t.scratch = append(binary.AppendUvarint(t.scratch, uint64(len(r.key))), r.key...)
		t.scratch = append(binary.AppendUvarint(t.scratch, uint64(len(r.value))), r.value...)
	}
	return order.AppendUint32(nil, crc32.Checksum(t.scratch, castagnoli))
}

// readGroup reads the rows of a level between two keys, and compares them with their checksum.
func (t *table) readGroup(level int, from, to, checksum []byte) (*group, error) {
	g, first := &group{from: from, to: to}, storedKey(level, from)
	t.reading = t.reading[:0]
	if stored := t.tx.Bucket(bucketRows); stored != nil {
		c := stored.Cursor()
		for key, value := c.Seek(first); len(key) > 0 && key[0] == first[0]; key, value = c.Next() {
			if to != nil && bytes.Compare(key[1:], to) >= 0 {
				break
			}
			if value == nil { // bbolt may return an empty value so
				value = []byte{}
			}
			t.reading = append(t.reading, row{key[1:], value})
		}
	}
	g.rows = slices.Clone(t.reading)
	if !bytes.Equal(t.checksum(g.rows), checksum) {
		return nil, damaged("rows are lost or changed from key %q on, in level %d", from, level)
	}
	if level > 0 {
		g.below = make([]*group, len(g.rows))
	}
	return g, nil
}

// groupOf returns the group of a level in which a key lies. With before, it returns the one that ends at the key or behind it.
func (t *table) groupOf(level int, key []byte, before bool) (*group, error) {
	if t.root == nil && t.damage == nil {
		var checksum []byte
		if stored := t.tx.Bucket(bucketRows); stored != nil {
			checksum = stored.Get(rootKey)
		}
		t.root, t.damage = t.readGroup(levels-1, []byte{}, nil, checksum)
	}
	g := t.root
	for at := levels - 1; at > level && t.damage == nil; at-- {
		i, found := slices.BinarySearchFunc(g.rows, key, compareKey)
		if !found || before {
			i--
		}
		if g.below[i] == nil {
			to := g.to
			if i+1 < len(g.rows) {
				to = g.rows[i+1].key
			}
			g.below[i], t.damage = t.readGroup(at-1, g.rows[i].key, to, g.rows[i].value)
		}
		g = g.below[i]
	}
	return g, t.damage
}

// get returns the value of a key, or nil if it has no row.
func (t *table) get(key []byte) ([]byte, error) {
	g, err := t.groupOf(0, key, false)
	if err != nil {
		return nil, err
	}
	if i, found := slices.BinarySearchFunc(g.rows, key, compareKey); found {
		return g.rows[i].value, nil
	}
	return nil, nil
}

// ascend calls yield for the rows from a key on, until it returns false.
func (t *table) ascend(from []byte, yield func(row) (more bool, err error)) error {
	for from != nil {
		g, err := t.groupOf(0, from, false)
		if err != nil {
			return err
		}
		first, _ := slices.BinarySearchFunc(g.rows, from, compareKey)
		for _, r := range g.rows[first:] {
			if more, err := yield(r); err != nil || !more {
				return err
			}
		}
		from = g.to
	}
	return nil
}

// before returns the last row before a key, or the zero row.
func (t *table) before(limit []byte) (row, error) {
	g, err := t.groupOf(0, limit, true)
	if err != nil {
		return row{}, err
	}
	if i, _ := slices.BinarySearchFunc(g.rows, limit, compareKey); i > 0 {
		return g.rows[i-1], nil
	}
	return row{}, nil // only the first group does not begin with a row
}
