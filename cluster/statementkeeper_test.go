package cluster

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/treasury"
)

func newStatementKeeper(t *testing.T, r *replica) *statementKeeper {
	t.Helper()
	index, _, err := statements.Open(filepath.Join(t.TempDir(), "statements.db"), "test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = index.Close() })
	return &statementKeeper{
		leafFollower: leafFollower{replica: r}, index: index, every: time.Hour, log: slog.New(slog.DiscardHandler),
		wanted: make(chan struct{}, 1), damage: make(chan error, 1),
	}
}

// The index follows the journal, and has the balances of the ledger.
func TestStatementsAgreeWithTheLedger(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	k := newStatementKeeper(t, h.r)
	for _, reference := range []string{"first", "second"} {
		h.commands(h.c.deposits(reference, 3)...)
		if err := k.follow(t.Context(), indexGoalOf(h.view())); err != nil {
			t.Fatal(err)
		}
		account, _ := h.view().Ledger().Account("payer/city")
		if at, balance := indexed(t, k, account.ID); balance != account.Credits.Lo || balance == 0 || at.Leaves != h.view().TreeSize() || at.Entry != h.view().Number() {
			t.Errorf("at %+v the balance is %d, want %v", at, balance, account.Credits)
		}
	}
}

func indexed(t *testing.T, k *statementKeeper, account treasury.AccountID) (at statements.Position, balance uint64) {
	t.Helper()
	if err := k.index.Read(func(r *statements.Reader) (err error) {
		closing, failed := r.Opening(string(account), 1<<31)
		balance = closing.Total.Uint64()
		at, err = r.Position()
		return errors.Join(err, failed)
	}); err != nil {
		t.Fatal(err)
	}
	return at, balance
}

// A request waits until the index has the entry. A damaged index is made again in the meantime.
func TestStatementsWaitForTheIndex(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.commands(h.c.deposits("bank", 3)...)
	synctest.Test(t, func(t *testing.T) {
		n := &Node{replica: h.r, statements: newStatementKeeper(t, h.r)}
		go n.statements.run(t.Context())
		reads := 0
		err := n.Statements(t.Context(), h.view().Number(), func(*statements.Reader) error {
			if reads++; reads == 1 {
				return &statements.DamagedError{}
			}
			return nil
		})
		if err != nil || reads != 2 {
			t.Errorf("%d reads: %v", reads, err)
		}
		err = n.Statements(t.Context(), h.view().Number()+1, nil)
		if late, is := errors.AsType[*Unavailable](err); !is || late.Indexed != h.view().TreeSize() || late.Leaves != late.Indexed || !n.statements.urgent() {
			t.Errorf("an entry that is not there: %v", err)
		}
	})
}

// A request names the reason why the node cannot write its index. The node logs a reason again that
// returns, and continues by itself when the reason is gone.
func TestStatementsNameTheirFailure(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.commands(h.c.deposits("bank", 3)...)
	dir := filepath.Join(t.TempDir(), "disk")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		k, log := newStatementKeeper(t, h.r), bytes.Buffer{}
		index, _, err := statements.Open(filepath.Join(dir, "statements.db"), "test")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = index.Close() })
		k.index, k.log = index, slog.New(slog.NewTextHandler(&log, nil))
		k.storage = storagefault.New(k.log)
		n := &Node{replica: h.r, statements: k}
		go k.run(t.Context())
		for round := 1; round <= 2; round++ {
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
			damaged := func(*statements.Reader) error { return &statements.DamagedError{} }
			for range 2 {
				if err := n.Statements(t.Context(), h.view().Number(), damaged); err == nil || !strings.Contains(err.Error(), "no such file") {
					t.Errorf("without a disk: %v", err)
				}
			}
			if faults := k.storage.List(); len(faults) != 1 || faults[0].Over || faults[0].Cause == "" {
				t.Errorf("without a disk: %+v", faults)
			}
			if err := os.Mkdir(dir, 0o700); err != nil {
				t.Fatal(err)
			}
			sleepInBubble(k.every) // nobody asks for a statement
			synctest.Wait()
			if faults := k.storage.List(); len(faults) != 0 {
				t.Errorf("with the disk again: %+v", faults)
			}
			if err := n.Statements(t.Context(), h.view().Number(), func(*statements.Reader) error { return nil }); err != nil {
				t.Errorf("with the disk again: %v", err)
			}
			synctest.Wait()
			if logged := strings.Count(log.String(), "no such file"); logged != round {
				t.Errorf("the log has %d failures after %d\n%s", logged, round, &log)
			}
		}
	})
}

// indexedRows returns all rows of an index that reads a journal in writes which end before the given leaves.
func indexedRows(t *testing.T, g *genesis.Signed, j *journal.Journal, ends []uint64) map[string]string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "statements.db")
	index, _, err := statements.Open(path, "test")
	if err != nil {
		t.Fatal(err)
	}
	k := &statementKeeper{leafFollower: leafFollower{replica: &replica{journal: j}}, index: index}
	for _, end := range ends {
		if _, err := k.write(t.Context(), statements.FactsOf(g), statements.Position{Leaves: end}); err != nil {
			t.Fatal(err)
		}
	}
	if err := index.Close(); err != nil {
		t.Fatal(err)
	}
	db, err := bbolt.Open(path, 0, &bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	rows := map[string]string{}
	if err := db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("rows")).ForEach(func(key, value []byte) error {
			rows[string(key)] = string(value)
			return nil
		})
	}); err != nil {
		t.Fatal(err)
	}
	return rows
}

// Indexing after each entry and once at the end give the same rows, for the journals of all releases.
func TestIndexIsAFunctionOfTheJournal(t *testing.T) {
	dirs, err := filepath.Glob("../deploy/journals/*/journal")
	if err != nil || len(dirs) == 0 {
		t.Fatal(dirs, err)
	}
	for _, dir := range dirs {
		t.Run(filepath.Base(filepath.Dir(dir)), func(t *testing.T) {
			t.Parallel()
			file, err := os.ReadFile(filepath.Join(dir, "../genesis.json"))
			if err != nil {
				t.Fatal(err)
			}
			g, err := genesis.Parse(file)
			if err != nil {
				t.Fatal(err)
			}
			j, err := journal.OpenReadOnly(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer j.Close()
			var ends []uint64
			if err := j.Leaves(0, j.Size(), func(i uint64, leaf []byte) error {
				if leaf[0] == fsm.LeafHeader {
					ends = append(ends, i)
				}
				return nil
			}); err != nil {
				t.Fatal(err)
			}
			once := indexedRows(t, g, j, []uint64{j.Size()})
			if often := indexedRows(t, g, j, append(ends, j.Size())); len(once) < 100 || !maps.Equal(often, once) {
				t.Errorf("%d writes give %d rows, and one gives %d others", len(ends), len(often), len(once))
			}
		})
	}
}

// A joining node computes its figures before it has any entry.
func TestEmptyIndexIsNotDamaged(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	synctest.Test(t, func(t *testing.T) {
		n := &Node{replica: h.r, statements: newStatementKeeper(t, h.r)}
		began := time.Now()
		err := n.Statements(t.Context(), 0, func(r *statements.Reader) error {
			_, err := r.Began(0, 0)
			return err
		})
		if waited := time.Since(began); waited > 0 {
			t.Errorf("it has waited for %s, and the checks of conditions would pause 50 times as long", waited)
		}
		if _, late := errors.AsType[*Unavailable](err); !late || len(n.statements.damage) > 0 {
			t.Errorf("%d reports of damage: %v", len(n.statements.damage), err)
		}
	})
}

func TestIndexOfAnotherFormatIsNotDamaged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "statements.db")
	for i, owner := range []string{"first era", "second era"} {
		index, replaced, err := statements.Open(path, owner)
		if err != nil {
			t.Fatal(err)
		}
		_, damaged := errors.AsType[*statements.DamagedError](replaced)
		if err := index.Close(); err != nil || damaged || (replaced != nil) != (i > 0) {
			t.Errorf("%s: replaced because %v; %v", owner, replaced, err)
		}
	}
}
