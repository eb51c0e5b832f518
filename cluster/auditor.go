package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

const (
	// auditEvery is the time between two comparisons of the ledger with the receipts. With a Raft timeout
	// above a second it is longer in proportion.
	auditEvery = 5 * time.Second
	// auditSavedEvery is the number of leaves after which the auditor saves its books. It does so at a stop too.
	auditSavedEvery = 1 << 19
	// auditPatience is the number of comparisons that saved books wait for a state that has all their leaves.
	auditPatience = 24
	// auditProgressEvery is the number of leaves after which the auditor records its progress.
	auditProgressEvery = 256
)

// An auditor keeps books from the receipts in the journal and regularly compares them
// with the ledger. It shares no totals with the state machine. So it detects errors that
// all replicas make alike, and a ledger that was changed by faulty memory or disks.
//
// After a restart it continues with the books that it saved. The scrub checks the leaves before them.
type auditor struct {
	leafFollower
	path       string // of the saved books
	every      time.Duration
	onCompared func(error) // receives the result of every comparison
	log        *slog.Logger
	storage    *storagefault.Set

	books    *audit.Books  // nil before the first leaf
	saved    uint64        // leaves in the file
	compared atomic.Uint64 // leaves of the last comparison

	// current is the time up to which the auditor has done its work. While it cannot work or reads its first backlog, that
	// is the time of its last progress. So a node that has started or joined is late only if its auditor is stuck.
	current  atomic.Pointer[time.Time]
	caughtUp bool // whether it has compared a state since it last had to wait
	stopped  atomic.Bool
	unsaved  bool // the last save has failed
}

func (a *auditor) run(ctx context.Context) {
	a.progressed()
	stated, patience := a.load(), auditPatience
	for pause(ctx, a.every) {
		// The view comes first: if the journal is complete afterwards, it holds all
		// leaves of that view. In the other order, a snapshot installed in between would
		// look like lost leaves.
		began := time.Now()
		view := a.replica.view.Load()
		short := view.TreeSize() < a.read // while Raft's log is being applied again
		if patience--; !a.replica.journalComplete() || short && patience > 0 {
			a.caughtUp = false
			a.progressed()
			continue
		}
		a.checkBooks(stated, view)
		stated = nil
		err := a.compare(ctx, view)
		if errors.Is(err, ctx.Err()) && err != nil {
			break
		}
		if _, unread := errors.AsType[*unreadableError](err); unread {
			continue // at the same leaf, until the scrub has repaired it
		}
		a.onCompared(err)
		if err != nil {
			a.giveUp()
			return
		}
		a.finished(began)
		if a.unsaved || a.read >= a.saved+auditSavedEvery {
			a.save()
		}
	}
	if a.unsaved || a.read > a.saved {
		a.save()
	}
}

// progressed records progress before the first comparison.
func (a *auditor) progressed() {
	if !a.caughtUp {
		a.current.Store(new(time.Now()))
	}
}

// finished records the comparison of the state of some time.
func (a *auditor) finished(stateOf time.Time) {
	a.current.Store(&stateOf)
	a.progressed()
	a.caughtUp = true
}

// describe adds the auditor's lag to a status.
func (a *auditor) describe(s *Status) {
	s.AuditLag = s.TreeSize - min(s.TreeSize, a.compared.Load())
	s.AuditStopped = a.stopped.Load()
	if current := a.current.Load(); current != nil {
		s.AuditLateMs = max(time.Since(*current)-a.every, 0).Milliseconds()
	}
}

// giveUp ends the auditor's work. After one error the books stay wrong, and a restart must not believe them.
func (a *auditor) giveUp() {
	a.stopped.Store(true)
	remove := func() error {
		if err := os.Remove(a.path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	a.storage.Report(storagefault.Operation{Part: storagefault.Books, Repeat: remove}, remove())
}

const booksReplaced = "the auditor reads all receipts again, without its saved books"

// load continues with the saved books, and returns the root of their leaves. It returns nil if there are none.
func (a *auditor) load() *tlog.Hash {
	saved, err := audit.ReadBooks(a.path, a.replica.genesis)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			a.log.Warn(booksReplaced, "reason", err)
		}
		return nil
	}
	a.books, a.read, a.saved = saved.Books, saved.Leaves, saved.Leaves
	return &saved.Root
}

// checkBooks drops the loaded books unless their leaves, which have the stated root, are those of a state.
func (a *auditor) checkBooks(stated *tlog.Hash, view *fsm.View) {
	if stated == nil {
		return
	}
	root, err := a.replica.journal.ProvenTree().Root(a.read)
	if view.TreeSize() < a.read || err != nil || root != *stated {
		a.log.Warn(booksReplaced, "reason", "they belong to another journal")
		a.books, a.read, a.saved = nil, 0, 0
	}
}

// save writes the books. Without them the next start only has more to read.
func (a *auditor) save() {
	root, err := a.replica.journal.ProvenTree().Root(a.read)
	var file bytes.Buffer
	if err == nil {
		err = audit.SavedBooks{Leaves: a.read, Root: root, Books: a.books}.Write(&file)
	}
	if err == nil {
		err = durable.Replace(a.path, file.Bytes(), durable.Private)
	}
	a.saved = a.read
	a.unsaved = err != nil
	a.storage.Report(storagefault.Operation{Part: storagefault.Books}, err)
}

// compare reads the journal up to a state and compares the books with its ledger.
func (a *auditor) compare(ctx context.Context, view *fsm.View) error {
	if a.books == nil {
		a.books = audit.NewJournalBooks(view.Genesis())
	}
	if err := a.readTo(ctx, view.TreeSize(), a.addLeaf); err != nil {
		return err
	}
	began := time.Now()
	if err := a.books.CheckState(view); err != nil {
		return fmt.Errorf("compare the books with the ledger at %d leaves: %w", a.read, err)
	}
	a.compared.Store(a.read)
	a.rest(ctx, time.Since(began))
	return nil
}

// addLeaf enters one leaf into the books.
func (a *auditor) addLeaf(i uint64, leaf []byte) error {
	if i%auditProgressEvery == 0 {
		a.progressed()
	}
	if len(leaf) == 0 || leaf[0] != fsm.LeafReceipt {
		return nil
	}
	kind, body, err := fsm.ParseReceipt(leaf)
	if err == nil {
		err = a.books.Record(body)
	}
	if err != nil {
		return fmt.Errorf("leaf %d, a %s receipt: %w", i, kind, err)
	}
	return nil
}
