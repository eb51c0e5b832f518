package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Result is everything that applying one entry produced. The caller acts on it: it
// writes the leaves, answers clients, cosigns cuts and updates metrics.
type Result struct {
	Number uint64
	Height uint64
	Now    int64
	Epoch  uint64

	// Leaves are the header, the commands' frames and the receipts, in this order. The
	// first of them has the index FirstLeaf.
	FirstLeaf uint64
	Leaves    [][]byte
	Hashes    []tlog.Hash

	// Outcomes are those of the entry's commands, in order. The first has the ordinal
	// FirstOrdinal.
	FirstOrdinal uint64
	Outcomes     []Outcome
	Receipts     []Receipt

	// Credited are the readings whose units count from now on. Their settlements follow.
	Credited []oracle.Reading

	// Cut is set if the entry marked a cut. Every node must cosign it.
	Cut *Cut
	// Frozen, if set, is the state whose digest the receipt of a later cut will carry.
	// Compute the digest outside of Apply and pass it to SupplyDigest.
	Frozen *View

	// NeedsCut reports that commands or receipts were appended since the last cut, or
	// that a change of the committee is pending. DueLeft reports that more items are
	// due at this height.
	NeedsCut bool
	DueLeft  bool

	// Refused reports that the entry as a whole was refused and the alarm raised.
	Refused bool

	// Deprecated: use NeedsCut.
	Dirty bool
}

// reserve makes room for so many credited readings with a receipt each. Long lists would be copied several times as they grow.
func (r *Result) reserve(readings int) {
	r.Credited = slices.Grow(r.Credited, readings)
	r.Receipts = slices.Grow(r.Receipts, readings)
	r.Leaves = slices.Grow(r.Leaves, readings)
	r.Hashes = slices.Grow(r.Hashes, readings)
}

// Reasons for refusing a whole entry. The journal contains these numbers.
const (
	entryUndecodable = iota + 1
	entryTooLarge
	entryWrongNumber
	entryBadStatements
	entryBadCosignatures
)

// AlarmConservation is the alarm that the ledger does not add up.
const AlarmConservation = "conservation"

// apply is one call of Apply in progress.
type apply struct {
	m       *Machine
	s       *state
	entry   *Entry
	result  *Result
	salter  salter
	touched []treasury.AccountID
	caused  []uint64 // receipt leaves of the command in progress
	source  uint64   // leaf of the command in progress
	signed  Identity // of the threshold command in progress

	refusedRows []RefusedRow // only a trial reads them
}

// Apply applies the next entry. raw is the entry as it was replicated; e is the decoded
// form, or nil if it does not decode. Apply never fails: an entry that must be refused
// changes nothing but the journal, which records the reason.
//
// The caller checks [Machine.CheckRules] after each entry, and stops if it returns an error.
func (m *Machine) Apply(raw []byte, e *Entry) *Result {
	s := m.state
	if err := s.checkRules(); err != nil {
		panic("fsm: " + err.Error())
	}
	e = e.withStatements()
	a := &apply{m: m, s: s, entry: e, result: &Result{
		FirstLeaf: s.edge.Size(), FirstOrdinal: s.commands,
	}}
	if reason := m.checkEntry(raw, e); reason != 0 {
		a.refuseEntry(reason, raw)
		return a.finish()
	}
	next := s.clock.advance(e, uint64(s.genesis.AllowanceMs), uint64(s.genesis.BlockMs))
	var before *View
	var cut Cut
	owed := e.Cut && s.owesDigest(s.cutCount+1)
	if e.Cut {
		cut = Cut{Number: s.cutCount + 1, Size: s.edge.Size(), Root: s.edge.Root()}
		if s.mustFreeze(s.epochAt(next.height)) {
			before = m.View()
		}
	}
	s.number = e.Number
	a.recordEntry()
	a.passTime(next)
	a.recordCosigned()
	for i := range e.Commands {
		a.applyCommand(i)
	}
	a.processDue()
	a.dropSpent()
	a.activateRules()
	if err := s.ledger.CheckAccounts(a.touched); err != nil {
		s.raiseAlarm(AlarmConservation)
	}
	a.checkTreasury()
	s.dirty = s.dirty || len(e.Commands) > 0 || len(a.result.Receipts) > 0
	if e.Cut {
		s.dirty = len(e.Commands) > 0 || len(a.result.Receipts) > 0
		a.recordCut(cut, before, owed)
	}
	return a.finish()
}

// checkEntry returns the reason to refuse the whole entry, or 0.
func (m *Machine) checkEntry(raw []byte, e *Entry) int {
	switch {
	case e == nil || m.state.hasNewerCommand(e):
		return entryUndecodable
	case len(raw) > MaxEntryBytes || len(e.Commands) > MaxEntryCommands || e.work() > MaxEntryWork:
		return entryTooLarge
	case e.Number != m.state.number+1:
		return entryWrongNumber
	case e.At < 0 || e.At > maxStatedMs || !m.checkClockStatements(e):
		return entryBadStatements
	case !m.checkCosigned(e.Cosigned):
		return entryBadCosignatures
	}
	return 0
}

// refuseEntry appends the one leaf of a refused entry: the reason, its length and its
// hash.
func (a *apply) refuseEntry(reason int, raw []byte) {
	sum := sha256.Sum256(raw)
	leaf := []byte{LeafUndecodable, byte(reason)}
	leaf = binary.BigEndian.AppendUint32(leaf, uint32(len(raw)))
	a.recordRefused(append(leaf, sum[:]...))
}

// recordRefused appends the leaf of a refused entry. All nodes agree on this leaf, so they
// go on and cosign it.
func (a *apply) recordRefused(leaf []byte) {
	a.leaf(leaf)
	a.s.dirty = true
	a.result.Refused = true
}

// recordEntry appends the header and every command's frame as leaves.
func (a *apply) recordEntry() {
	n := 1 + len(a.entry.Commands)
	a.result.Leaves, a.result.Hashes = make([][]byte, 0, n), make([]tlog.Hash, 0, n)
	a.result.Outcomes = make([]Outcome, 0, n-1)
	a.leaf(append([]byte{LeafHeader}, a.entry.header()...))
	for _, c := range a.entry.Commands {
		leaf := make([]byte, 1, 1+c.frameLen())
		leaf[0] = LeafCommand
		a.leaf(c.appendFrame(leaf))
	}
}

// leaf appends one leaf to the journal.
func (a *apply) leaf(b []byte) {
	hash := tlog.RecordHash(b)
	if b[0] != LeafReceipt {
		a.s.seed.add(b)
	}
	a.s.edge.Append(hash)
	a.result.Leaves = append(a.result.Leaves, b)
	a.result.Hashes = append(a.result.Hashes, hash)
}

// passTime advances the clock and begins a new epoch when its height is reached.
func (a *apply) passTime(next clock) {
	before := a.s.epoch()
	a.s.book.Advance(next.height - a.s.clock.height)
	a.s.clock = next
	if epoch := a.s.epoch(); epoch != before {
		a.s.oracle.BeginEpoch(oracleClock(a.s), epoch)
	}
}

// receipt appends one receipt leaf.
func (a *apply) receipt(kind string, body any) {
	leaf := a.s.edge.Size()
	a.leaf(encodeReceipt(body))
	a.result.Receipts = append(a.result.Receipts, Receipt{Leaf: leaf, Kind: kind, Body: body, Refs: RefsOf(body)})
	if kind != KindNotice { // released clients read all receipts of an outcome
		a.caused = append(a.caused, leaf)
	}
}

// head returns the head of the receipt that will be the next leaf.
func (a *apply) head(kind string) ReceiptHead {
	return ReceiptHead{
		Kind: kind, Entry: a.s.number, Height: a.s.clock.height, At: a.s.clock.now, Salt: a.salter.salt(a.s.seed, a.s.edge.Size()),
	}
}

// applyCommand applies command i of the entry and extends the outcome chain.
func (a *apply) applyCommand(i int) {
	c := a.entry.Commands[i]
	a.caused = nil
	o := Outcome{
		ID: c.id, Type: c.Type, Ordinal: a.s.commands, Entry: a.s.number,
		Leaf: a.result.FirstLeaf + 1 + uint64(i), Height: a.s.clock.height, At: a.s.clock.now,
	}
	a.source = o.Leaf
	var consumed bool
	o.Result, o.Refusal, consumed = a.execute(c)
	o.Unconsumed = !consumed
	o.Receipts = a.caused
	a.s.commands++
	a.s.chain = o.Link(a.s.chain)
	a.result.Outcomes = append(a.result.Outcomes, o)
}

func (a *apply) finish() *Result {
	r, s := a.result, a.s
	r.Number, r.Height, r.Now, r.Epoch = s.number, s.clock.height, s.clock.now, s.epoch()
	r.NeedsCut = s.needsCut()
	r.Dirty = r.NeedsCut
	r.DueLeft = s.dueNow()
	return r
}
