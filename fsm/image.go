package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/internal/row"
)

// The state image is the state as a sequence of rows. A row is the tag of its table,
// followed by its fields. The rows of a table are in order of their keys. Equal states have
// equal images on every machine, so the digest of the image is the digest of the state.
const (
	rowScalars = iota + 1
	rowCut
	rowAlarm
	rowPrincipal
	rowKey
	rowLane
	rowSpent
	rowReference
	rowDue
	rowReceivable
	rowOracle
	rowLedger
	rowMember
	rowChange
	rowBook
	rowSuspended
	rowLosses
	rowAsset
	rowDisplayName
	rowRules
	rowEra
	rowWitnessing
	rowAdminRules
	rowDelayed
	rowRecovered
)

// image calls emit with every row of the state. A row is only valid during the call.
func (s *state) image(emit func(row []byte)) {
	c := new(coder)
	// write emits a row. It returns true, so that a scan goes on.
	write := func(tag uint8, fields func()) bool {
		c.Begin(tag)
		fields()
		emit(c.Row())
		return true
	}
	prefixed := func(tag uint8) func([]byte) {
		return func(inner []byte) { write(tag, func() { c.Bytes(inner) }) }
	}
	write(rowScalars, func() { c.scalars(s) })
	write(rowRules, func() { c.rules(&s.rules) })
	for _, cut := range s.cuts {
		write(rowCut, func() { c.cut(&cut) })
	}
	for _, reason := range s.alarms {
		write(rowAlarm, func() { c.Text(&reason) })
	}
	s.principals.Scan(func(_ string, p Principal) bool { return write(rowPrincipal, func() { c.principal(&p) }) })
	s.keys.Scan(func(_ string, k *Key) bool { return write(rowKey, func() { c.key(k) }) })
	s.lanes.Scan(func(key string, nonce uint64) bool { return write(rowLane, func() { c.Text(&key); c.U64(&nonce) }) })
	s.spent.Scan(func(id string, expires int64) bool { return write(rowSpent, func() { c.Text(&id); c.I64(&expires) }) })
	s.references.Scan(func(key string, _ struct{}) bool { return write(rowReference, func() { c.Text(&key) }) })
	s.due.Scan(func(key string, item dueItem) bool { return write(rowDue, func() { c.due(&key, &item) }) })
	s.receivables.Scan(func(key string, r receivable) bool { return write(rowReceivable, func() { c.receivable(&key, &r) }) })
	s.suspended.Scan(func(key string, away suspension) bool {
		return write(rowSuspended, func() { c.suspension(&key, &away) })
	})
	s.losses.Scan(func(key string, lost Losses) bool { return write(rowLosses, func() { c.losses(&key, &lost) }) })
	s.oracle.Image(prefixed(rowOracle))
	s.ledger.Image(prefixed(rowLedger))
	s.imageMembers(c, write)
	s.book.Image(prefixed(rowBook))
	if s.asset != (genesis.Asset{}) {
		write(rowAsset, func() { c.asset(&s.asset) })
	}
	s.displayNames.Scan(func(key, name string) bool { return write(rowDisplayName, func() { c.Text(&key, &name) }) })
	if s.witnessing.Since > 0 {
		write(rowWitnessing, func() { c.witnessing(&s.witnessing) })
	}
	if s.admin != (AdminRules{}) {
		write(rowAdminRules, func() { c.adminRules(&s.admin) })
	}
	s.delayed.Scan(func(_ string, d *Delayed) bool { return write(rowDelayed, func() { c.delayed(d) }) })
	if s.recovered > 0 {
		write(rowRecovered, func() { c.U64(&s.recovered) })
	}
}

// coder describes each row of the image once, for writing and for reading.
type coder struct{ row.Coder }

func (c *coder) scalars(s *state) {
	size, hashes := s.edge.Size(), s.edge.Hashes()
	c.U64(&s.number)
	c.I64(&s.clock.now, &s.clock.median)
	c.U64(&s.clock.tick, &s.clock.height, &s.clock.remainder, &s.cutCount, &s.digestAt.epoch, &s.digestAt.cut,
		&s.commands, &s.dueSequence, &s.waiting, &s.heldUntil, &size)
	if c.Reading() {
		hashes = make([]tlog.Hash, bits.OnesCount64(size))
	}
	for i := range hashes {
		c.Bytes(hashes[i][:])
	}
	if c.Reading() {
		var err error
		s.edge, err = proof.NewEdge(size, hashes)
		c.Fail(err)
	}
	c.Flag(&s.dirty)
	c.Bytes(s.chain[:])
	c.Bytes(s.seed[:])
	c.cut(&s.final)
}

func (c *coder) rules(r *activeRules) {
	c.U32(&r.number)
	c.Text(&r.release)
	c.U32(&r.next.Number)
	c.Text(&r.next.Release)
	c.U64(&r.next.FromHeight)
}

func (c *coder) cut(cut *Cut) {
	c.U64(&cut.Number, &cut.Size)
	c.Bytes(cut.Root[:])
}

func (c *coder) principal(p *Principal) {
	c.Text(&p.Name, &p.Role)
	c.U32(&p.Keys)
}

func (c *coder) key(k *Key) {
	var raw [32]byte
	if !c.Reading() {
		raw = k.Public()
	}
	c.Bytes(raw[:])
	c.Text(&k.Principal, &k.Role)
	c.U64(&k.From, &k.Until)
	row.Each(&c.Coder, row.Short, &k.Scopes, MaxScopes, func(scope *string) { c.Text(scope) })
	if !c.Reading() {
		return
	}
	var err error
	if k.public, err = signature.CheckPublicKey(raw); err == nil {
		k.ID = keyIDOf(k.public)
	}
	c.Fail(err)
}

func (c *coder) due(key *string, d *dueItem) {
	c.Text(key)
	c.U8(&d.kind)
	c.Text(&d.id)
	c.U64(&d.number)
}

func (c *coder) receivable(key *string, r *receivable) {
	c.Text(key, &r.market)
	c.U64(&r.settlement)
}

func (c *coder) suspension(key *string, away *suspension) {
	c.Text(key, &away.place)
	c.Amount(&away.reserved)
}

func (c *coder) losses(provider *string, lost *Losses) {
	c.Text(provider)
	c.Amount(&lost.Refunded, &lost.Fined, &lost.Owed)
}

func (c *coder) asset(a *genesis.Asset) {
	c.Text(&a.Name, &a.Symbol)
	c.U8(&a.Decimals)
}

// digest returns SHA-256 over the rows of the image, each behind its length.
func (s *state) digest() [32]byte {
	h := sha256.New()
	var length [4]byte
	s.image(func(row []byte) {
		binary.BigEndian.PutUint32(length[:], uint32(len(row)))
		h.Write(length[:])
		h.Write(row)
	})
	return [32]byte(h.Sum(nil))
}
