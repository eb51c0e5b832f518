package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
)

// auditEvery is the time between two comparisons of the ledger with the receipts. With a Raft timeout
// above a second it is longer in proportion.
const auditEvery = 5 * time.Second

// An auditor keeps books from the receipts in the journal and regularly compares them
// with the ledger. It shares no totals with the state machine. So it detects errors that
// all replicas make alike, and a ledger that was changed by faulty memory or disks.
type auditor struct {
	leafFollower
	every      time.Duration
	onCompared func(error) // receives the result of every comparison
	fail       func(error) // ends the node if its journal cannot be read

	books *audit.Books // nil before the first leaf
}

func (a *auditor) run(ctx context.Context) {
	for pause(ctx, a.every) {
		// The view comes first: if the journal is complete afterwards, it holds all
		// leaves of that view. In the other order, a snapshot installed in between would
		// look like lost leaves.
		view := a.replica.view.Load()
		if !a.replica.journalComplete() {
			continue
		}
		err := a.compare(ctx, view)
		if ctx.Err() != nil {
			return
		}
		if _, unread := errors.AsType[*unreadableError](err); unread {
			a.fail(err)
			return
		}
		a.onCompared(err)
		if err != nil {
			return // after one error the books stay wrong
		}
	}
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
	pause(ctx, time.Since(began)*(a.share-1))
	return nil
}

// addLeaf enters one leaf into the books.
func (a *auditor) addLeaf(i uint64, leaf []byte) error {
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
