package fsm

import (
	"crypto/sha256"
	"encoding/binary"

	"golang.org/x/crypto/cryptobyte"

	"github.com/tallyvault/tallyvault/fsm/genesis"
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
)

// image calls emit with every row of the state. A row is only valid during the call.
func (s *state) image(emit func(row []byte)) {
	scratch := make([]byte, 0, 4<<10)
	var builder cryptobyte.Builder // shared by all rows: there may be millions
	row := func(tag uint8, fill func(b *cryptobyte.Builder)) {
		builder = *cryptobyte.NewBuilder(scratch[:0])
		builder.AddUint8(tag)
		fill(&builder)
		scratch = builder.BytesOrPanic()
		emit(scratch)
	}
	prefixed := func(tag uint8) func([]byte) {
		return func(inner []byte) {
			scratch = append(append(scratch[:0], tag), inner...)
			emit(scratch)
		}
	}
	row(rowScalars, s.addScalars)
	row(rowRules, s.rules.add)
	for _, c := range s.cuts {
		row(rowCut, c.add)
	}
	for _, reason := range s.alarms {
		row(rowAlarm, func(b *cryptobyte.Builder) { addText(b, reason) })
	}
	s.principals.Scan(func(_ string, p Principal) bool {
		row(rowPrincipal, func(b *cryptobyte.Builder) { addText(b, p.Name); addText(b, p.Role); b.AddUint32(p.Keys) })
		return true
	})
	s.keys.Scan(func(_ string, k *Key) bool { row(rowKey, k.add); return true })
	s.lanes.Scan(func(key string, nonce uint64) bool {
		row(rowLane, func(b *cryptobyte.Builder) { addText(b, key); b.AddUint64(nonce) })
		return true
	})
	s.spent.Scan(func(id string, expires int64) bool {
		row(rowSpent, func(b *cryptobyte.Builder) { addText(b, id); b.AddUint64(uint64(expires)) })
		return true
	})
	s.references.Scan(func(reference string, _ struct{}) bool {
		row(rowReference, func(b *cryptobyte.Builder) { addText(b, reference) })
		return true
	})
	s.due.Scan(func(key string, item dueItem) bool {
		row(rowDue, func(b *cryptobyte.Builder) { addText(b, key); item.add(b) })
		return true
	})
	s.imageDebts(row)
	s.oracle.Image(prefixed(rowOracle))
	s.ledger.Image(prefixed(rowLedger))
	s.imageMembers(row)
	s.book.Image(prefixed(rowBook))
	if s.asset != (genesis.Asset{}) {
		row(rowAsset, func(b *cryptobyte.Builder) { addAsset(b, s.asset) })
	}
	s.displayNames.Scan(func(key, name string) bool {
		row(rowDisplayName, func(b *cryptobyte.Builder) { addText(b, key); addText(b, name) })
		return true
	})
	if s.witnessing.Since > 0 {
		row(rowWitnessing, s.witnessing.add)
	}
}

// imageMembers emits the committees of all eras. The row of an era follows the members and
// changes of the era that it ended.
func (s *state) imageMembers(row func(tag uint8, fill func(b *cryptobyte.Builder))) {
	one := func(members []*member, changes []Change) {
		for _, m := range members {
			row(rowMember, m.add)
		}
		for _, c := range changes {
			row(rowChange, c.add)
		}
	}
	for i, p := range s.past {
		one(p.members, p.Changes)
		row(rowEra, func(b *cryptobyte.Builder) {
			addText(b, string(s.genesis.Eras()[i].Envelope.JSON()))
			b.AddUint64(p.cuts)
		})
	}
	one(s.members, s.changes)
}

// imageDebts emits what payers and providers owe.
func (s *state) imageDebts(row func(tag uint8, fill func(b *cryptobyte.Builder))) {
	s.receivables.Scan(func(key string, r receivable) bool {
		row(rowReceivable, func(b *cryptobyte.Builder) { addText(b, key); addText(b, r.market); b.AddUint64(r.settlement) })
		return true
	})
	s.suspended.Scan(func(key string, away suspension) bool {
		row(rowSuspended, func(b *cryptobyte.Builder) {
			addText(b, key)
			addText(b, away.place)
			b.AddUint64(away.reserved.Hi)
			b.AddUint64(away.reserved.Lo)
		})
		return true
	})
	s.losses.Scan(func(provider string, lost Losses) bool {
		row(rowLosses, func(b *cryptobyte.Builder) {
			addText(b, provider)
			for _, v := range [...]Amount{lost.Refunded, lost.Fined, lost.Owed} {
				b.AddUint64(v.Hi)
				b.AddUint64(v.Lo)
			}
		})
		return true
	})
}

func (s *state) addScalars(b *cryptobyte.Builder) {
	c := s.clock
	for _, v := range []uint64{
		s.number, uint64(c.now), uint64(c.median), c.tick, c.height, c.remainder, s.cutCount,
		s.digestAt.epoch, s.digestAt.cut, s.commands, s.dueSequence, s.waiting, s.heldUntil, s.edge.Size(),
	} {
		b.AddUint64(v)
	}
	for _, h := range s.edge.Hashes() {
		b.AddBytes(h[:])
	}
	b.AddUint8(flag(s.dirty))
	b.AddBytes(s.chain[:])
	b.AddBytes(s.seed[:])
	s.final.add(b)
}

func (c Cut) add(b *cryptobyte.Builder) {
	b.AddUint64(c.Number)
	b.AddUint64(c.Size)
	b.AddBytes(c.Root[:])
}

func (k *Key) add(b *cryptobyte.Builder) {
	raw := k.Public()
	b.AddBytes(raw[:])
	addText(b, k.Principal)
	addText(b, k.Role)
	b.AddUint64(k.From)
	b.AddUint64(k.Until)
	b.AddUint8(uint8(len(k.Scopes)))
	for _, scope := range k.Scopes {
		addText(b, scope)
	}
}

func (d dueItem) add(b *cryptobyte.Builder) {
	b.AddUint8(d.kind)
	addText(b, d.id)
	b.AddUint64(d.number)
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
