package statements

import (
	"bytes"
	"iter"
	"slices"

	"go.etcd.io/bbolt"
)

// fillPercent is the part of a page that is full when bbolt splits it. Most rows are appended to
// those of their account.
const fillPercent = 0.9

// createTable writes the tree of a table without rows.
func createTable(tx *bbolt.Tx) error {
	stored, err := tx.CreateBucket(bucketRows)
	if err != nil {
		return err
	}
	var t table
	var rows []row
	for level := 1; level <= levels; level++ {
		rows = []row{{[]byte{}, t.checksum(rows)}}
		if err := stored.Put(storedKey(level, nil), rows[0].value); err != nil {
			return err
		}
	}
	return nil
}

// apply stores changes with their checksums. Of several with one key, the last counts. It checks the groups that it
// changes, so no damage gets a new checksum. Nobody may use the table afterwards.
func (t *table) apply(changes []row) error {
	if len(changes) == 0 {
		return nil
	}
	byLevel := [][]row{lastOfEachKey(changes)}
	for level := range levels {
		groups, err := t.groupsOf(level, byLevel[level])
		if err != nil {
			return err
		}
		byLevel = append(byLevel, t.regroup(level, groups, byLevel[level]))
	}

	stored := t.tx.Bucket(bucketRows)
	stored.FillPercent = fillPercent
	for level, rows := range slices.Backward(byLevel) { // the order of their keys is much faster in bbolt than any other
		for _, r := range rows {
			if err := store(stored, storedKey(level, r.key), r.value); err != nil {
				return err
			}
		}
	}
	return nil
}

func store(b *bbolt.Bucket, key, value []byte) error {
	if value == nil {
		return b.Delete(key)
	}
	return b.Put(key, value)
}

// lastOfEachKey sorts changes by key, and keeps the last one of each.
func lastOfEachKey(changes []row) []row {
	places := make([]int, len(changes))
	for i := range places {
		places[i] = i
	}
	slices.SortFunc(places, func(a, b int) int {
		if order := bytes.Compare(changes[a].key, changes[b].key); order != 0 {
			return order
		}
		return b - a
	})
	sorted := make([]row, 0, len(changes))
	for _, i := range places {
		if len(sorted) == 0 || !bytes.Equal(sorted[len(sorted)-1].key, changes[i].key) {
			sorted = append(sorted, changes[i])
		}
	}
	return sorted
}

// groupsOf returns the groups of a level that sorted changes concern, in order. A group that loses its first row joins
// the one before it.
func (t *table) groupsOf(level int, changes []row) ([]*group, error) {
	var groups []*group
	add := func(key []byte, before bool) error {
		g, err := t.groupOf(level, key, before)
		if err == nil && (len(groups) == 0 || groups[len(groups)-1] != g) {
			groups = append(groups, g)
		}
		return err
	}
	for _, c := range changes {
		if c.value == nil {
			if err := add(c.key, true); err != nil {
				return nil, err
			}
		}
		if err := add(c.key, false); err != nil {
			return nil, err
		}
	}
	return groups, nil
}

// regroup applies sorted changes to their groups, and returns the changes of the level above.
func (t *table) regroup(level int, groups []*group, changes []row) []row {
	above := make([]row, 0, 3*len(groups))
	for _, g := range groups {
		above = append(above, row{key: g.from}) // a later change of this key keeps the group
	}
	from := groups[0].from
	var rows []row // of the group that begins there
	for r := range merged(groups, changes) {
		if begins(r.key, level) && !bytes.Equal(r.key, from) {
			above = append(above, row{from, t.checksum(rows)})
			from, rows = r.key, rows[:0]
		}
		rows = append(rows, r)
	}
	return lastOfEachKey(append(above, row{from, t.checksum(rows)}))
}

// merged returns the rows of some groups after sorted changes, in order.
func merged(groups []*group, changes []row) iter.Seq[row] {
	return func(yield func(row) bool) {
		for _, g := range groups {
			for _, r := range g.rows {
				replaced := false
				for len(changes) > 0 && bytes.Compare(changes[0].key, r.key) <= 0 {
					replaced = bytes.Equal(changes[0].key, r.key)
					if changes[0].value != nil && !yield(changes[0]) {
						return
					}
					changes = changes[1:]
				}
				if !replaced && !yield(r) {
					return
				}
			}
		}
		for _, c := range changes {
			if c.value != nil && !yield(c) {
				return
			}
		}
	}
}
