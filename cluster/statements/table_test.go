package statements

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func succeed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func isDamage(err error) bool {
	_, is := errors.AsType[*DamagedError](err)
	return is
}

// storedRows returns the rows of all levels.
func storedRows(t *testing.T, x *Index) map[string]string {
	rows := map[string]string{}
	succeed(t, x.db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucketRows).ForEach(func(key, value []byte) error {
			rows[string(key)] = string(value)
			return nil
		})
	}))
	return rows
}

func applyTo(t *testing.T, x *Index, changes []row) {
	succeed(t, x.db.Update(func(tx *bbolt.Tx) error { return (&table{tx: tx}).apply(changes) }))
}

// keysOfAllLevels returns keys that begin groups of each level, with many that begin none.
func keysOfAllLevels(t *testing.T) (keys [][]byte) {
	found := [levels]int{}
	for n := uint32(0); found[levels-1] < 3; n++ {
		key, rank := order.AppendUint32(nil, n), 0
		for begins(key, rank) {
			rank++
		}
		if found[rank] < 1_000>>(2*rank) {
			found[rank]++
			keys = append(keys, key)
		}
		if n > 1<<26 {
			t.Fatalf("keys by rank: %v", found)
		}
	}
	return keys
}

// A table is a sorted map, and its tree depends only on its rows.
func TestTableIsASortedMap(t *testing.T) {
	x, keys, model := index(t), keysOfAllLevels(t), map[string]string{}
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 30 {
		var changes []row
		for range 1 + random.IntN(len(keys)) {
			c := row{key: keys[random.IntN(len(keys))]}
			delete(model, string(c.key))
			if random.IntN(4) > round%4 {
				c.value = bytes.Repeat([]byte{byte(round)}, random.IntN(3))
				model[string(c.key)] = string(c.value)
			}
			changes = append(changes, c)
		}
		applyTo(t, x, changes)
		succeed(t, x.Read(func(r *Reader) error { return compareTable(r.table, keys, model) }))

		var all []row
		for key, value := range model {
			all = append(all, row{[]byte(key), []byte(value)})
		}
		once := index(t)
		if applyTo(t, once, all); !maps.Equal(storedRows(t, x), storedRows(t, once)) {
			t.Fatalf("round %d: one write gives another tree", round)
		}
	}
}

func compareTable(table *table, keys [][]byte, model map[string]string) error {
	sorted := slices.Sorted(maps.Keys(model))
	for _, key := range keys {
		value, err := table.get(key)
		if want, has := model[string(key)]; err != nil || string(value) != want || has != (value != nil) {
			return fmt.Errorf("%x is %x, want %x: %w", key, value, want, err)
		}
		last, err := table.before(key)
		if i, _ := slices.BinarySearch(sorted, string(key)); err != nil || string(last.key) != append([]string{""}, sorted...)[i] {
			return fmt.Errorf("%x is not the key before %x: %w", last.key, key, err)
		}
	}
	var got []string
	err := table.ascend([]byte{}, func(r row) (bool, error) {
		got = append(got, string(r.key))
		return true, nil
	})
	if err != nil || !slices.Equal(got, sorted) {
		return fmt.Errorf("%d of %d rows are listed: %w", len(got), len(sorted), err)
	}
	return nil
}

// releasedJournal returns the leaves of a release's journal, which has every kind of command.
func releasedJournal(t *testing.T, commit string) (Facts, [][]byte) {
	dir := "../../deploy/journals/" + commit
	file, err := os.ReadFile(dir + "/genesis.json")
	succeed(t, err)
	g, err := genesis.Parse(file)
	succeed(t, err)
	j, err := journal.OpenReadOnly(dir + "/journal")
	succeed(t, err)
	defer j.Close()
	var leaves [][]byte
	succeed(t, j.Leaves(0, j.Size(), func(_ uint64, leaf []byte) error {
		leaves = append(leaves, bytes.Clone(leaf))
		return nil
	}))
	return FactsOf(g), leaves
}

// addLeaves adds the next leaves of a journal, and calls after for each.
func addLeaves(x *Index, facts Facts, leaves [][]byte, after func(*Writer, []byte)) error {
	return x.Write(facts, func(w *Writer, at Position) (Position, error) {
		for ; at.Leaves < uint64(len(leaves)); at.Leaves++ {
			if err := w.Add(at.Leaves, leaves[at.Leaves]); err != nil {
				return at, err
			}
			after(w, leaves[at.Leaves])
		}
		return at, nil
	})
}

// The commands in a journal give the parties that its settlements name, and all its debits.
func TestTermsComeFromTheJournal(t *testing.T) {
	settlements, debits := 0, 0
	for _, commit := range []string{"dbe36273", "65fe5e51"} { // rules 1 and 2
		facts, leaves := releasedJournal(t, commit)
		succeed(t, addLeaves(index(t), facts, leaves, func(w *Writer, leaf []byte) {
			_, body, _ := fsm.ParseReceipt(leaf)
			switch r := body.(type) {
			case *fsm.SettlementReceipt:
				settlements++
				if m, err := w.meter(r.Meter); err != nil || m.provider != r.Provider || m.payer != r.Payer || m.capacity == 0 || m.intervalMs == 0 {
					t.Errorf("%s has the terms %+v: %v", r.Meter, m, err)
				}
			case *fsm.WithdrawalReceipt:
				want := r.Withdrawal == fsm.DebitID(r.Reference)
				if got, err := w.isDebit(r); err != nil || r.Reference != "" && got != want {
					t.Errorf("%q is a debit: %v, %v", r.Reference, got, err)
				}
				if want {
					debits++
				}
			}
		}))
	}
	if settlements == 0 || debits == 0 {
		t.Errorf("the journals have %d settlements and %d debits", settlements, debits)
	}
}

// manglings returns the ways to damage one row. older is its value in an earlier state, or "".
func manglings(key, value []byte, older string) map[string]func(*bbolt.Bucket) error {
	flipped := func(b []byte, at int) []byte {
		b = bytes.Clone(b)
		b[at] ^= 4
		return b
	}
	moved := func(at int) func(*bbolt.Bucket) error {
		return func(b *bbolt.Bucket) error { return errors.Join(b.Delete(key), b.Put(flipped(key, at), value)) }
	}
	all := map[string]func(*bbolt.Bucket) error{
		"is deleted":                func(b *bbolt.Bucket) error { return b.Delete(key) },
		"is longer":                 func(b *bbolt.Bucket) error { return b.Put(key, append(bytes.Clone(value), 0)) },
		"has another level":         moved(0),
		"has another middle of key": moved(len(key) / 2),
		"has another end of key":    moved(len(key) - 1),
	}
	if len(value) > 0 {
		all["has a wrong bit"] = func(b *bbolt.Bucket) error { return b.Put(key, flipped(value, len(value)/2)) }
	}
	if older != "" && older != string(value) {
		all["is from an older state"] = func(b *bbolt.Bucket) error { return b.Put(key, []byte(older)) }
	}
	return all
}

// After any change to a row of a real index, the next read of its key and the next write to it find the damage.
func TestEveryMangledRowIsFound(t *testing.T) {
	x := index(t)
	facts, leaves := releasedJournal(t, "65fe5e51")
	succeed(t, addLeaves(x, facts, leaves[:len(leaves)/2], func(*Writer, []byte) {}))
	older := storedRows(t, x)
	succeed(t, addLeaves(x, facts, leaves, func(*Writer, []byte) {}))
	tried := map[string]int{}
	for stored, value := range storedRows(t, x) {
		key := []byte(stored[1:])
		for name, mangle := range manglings([]byte(stored), []byte(value), older[stored]) {
			tried[name]++
			tx, err := x.db.Begin(true)
			succeed(t, err)
			succeed(t, mangle(tx.Bucket(bucketRows)))
			_, reading := (&table{tx: tx}).get(key)
			writing := (&table{tx: tx}).apply([]row{{key, []byte{1}}})
			if !isDamage(reading) || !isDamage(writing) {
				t.Errorf("row %q %s: a read gives %v, and a write %v", stored, name, reading, writing)
			}
			succeed(t, tx.Rollback())
		}
	}
	if tried["is deleted"] < 200 || tried["is from an older state"] < 10 {
		t.Errorf("too few rows were mangled: %v", tried)
	}
}

// Damage to an open index is an error, also if the reader ignores it. The next start replaces the file.
func TestLostBucketIsFound(t *testing.T) {
	for _, name := range [][]byte{bucketRows, bucketState} {
		x := index(t)
		add(t, x, 100, story())
		succeed(t, x.db.Update(func(tx *bbolt.Tx) error { return tx.DeleteBucket(name) }))
		err := x.Read(func(r *Reader) error {
			_, _ = r.Opening("provider/sunny", maxDay)
			return nil
		})
		if isDamage(err) != bytes.Equal(name, bucketRows) {
			t.Errorf("a read without the bucket %s: %v", name, err)
		}
		succeed(t, x.Close())
		again, replaced, err := Open(x.path, owner)
		succeed(t, err)
		if at, err := again.Position(); replaced == nil || err != nil || at != (Position{}) {
			t.Errorf("a start without the bucket %s: %v, %+v, %v", name, replaced, at, err)
		}
		succeed(t, again.Close())
	}
}
