package audit

import (
	"fmt"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Report holds the findings of an audit.
type Report struct {
	// Leaves is the number of leaves up to which everything agrees. The other counts
	// are for these leaves.
	Leaves   uint64
	Entries  uint64
	Refused  uint64 // entries that the committee refused as a whole
	Commands uint64
	Receipts uint64
	Cuts     uint64

	// Resumed is the number of those leaves that an earlier audit has checked.
	Resumed uint64
	// Root of the tree of these leaves, and facts about the state after them.
	Root   tlog.Hash
	Digest [32]byte
	Height uint64
	Now    int64
	Alarms []string

	Balances  []Balance
	Conserved bool
	// Books are the second ledger, which must agree with the first.
	Books Books
	// Recomputed counts the settlements in a price series whose price followed from their readings and the attested
	// prices. NotRecomputed counts those whose price depends on more, such as returned units.
	Recomputed, NotRecomputed uint64

	// Checkpoint is the checkpoint that the journal agrees with; its size is 0 if there
	// was none. Cosigners are the short names of the nodes whose cosignatures count.
	Checkpoint proof.Checkpoint
	Cosigners  []string

	// FirstMismatch is nil if everything agrees.
	FirstMismatch *Mismatch
}

// Clean reports whether everything agrees, and debits equal credits.
func (r Report) Clean() bool { return r.FirstMismatch == nil && r.Conserved }

// A Balance is the balance of an account at the end of the journal.
type Balance struct {
	Account  treasury.AccountID
	Asset    string
	Amount   fsm.Amount
	Negative bool // allowed only for an external account
}

// A Mismatch is the first disagreement.
type Mismatch struct {
	Leaf   uint64
	Reason string
	// Recorded is the leaf in the journal, and Computed the leaf that the state machine
	// produced. Each is nil if there is none.
	Recorded, Computed []byte

	// Deprecated: use Reason.
	What string
}

// String returns the leaf's number and the reason.
func (m *Mismatch) String() string { return fmt.Sprintf("leaf %d: %s", m.Leaf, m.Reason) }

// describe returns the kind of a leaf in words.
func describe(leaf []byte) string {
	if len(leaf) == 0 {
		return "an empty leaf"
	}
	switch leaf[0] {
	case fsm.LeafHeader:
		return "an entry's header"
	case fsm.LeafCommand:
		return "a command"
	case fsm.LeafUndecodable:
		return "the mark of a refused entry"
	case fsm.LeafEra:
		return "the file of a new era"
	case fsm.LeafReceipt:
		if kind, _, err := fsm.ParseReceipt(leaf); err == nil {
			return "a " + kind + " receipt"
		}
		return "a receipt of no known form"
	}
	return "a leaf of no known kind"
}
