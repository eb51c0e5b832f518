package fsm

import (
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/row"
	"github.com/tallyvault/tallyvault/treasury"
)

var errImage = errors.New("state image is damaged")

// loadRow adds one row of an image to the state. After an error the state must not be used.
func (s *state) loadRow(raw []byte) error {
	if len(raw) == 0 {
		return errImage
	}
	switch raw[0] {
	case rowOracle:
		return s.oracle.Load(raw[1:])
	case rowLedger:
		return s.ledger.Load(raw[1:])
	case rowBook:
		return s.book.Load(raw[1:])
	}
	c := &coder{row.Read(raw[1:])}
	c.Require(s.loadSingle(raw[0], c) && s.loadListed(raw[0], c) && s.loadKeyed(raw[0], c) && raw[0] >= rowScalars && raw[0] <= rowRecovered, "a value is out of range")
	if err := c.End(); err != nil {
		return fmt.Errorf("%w: a row of table %d: %w", errImage, raw[0], err)
	}
	return nil
}

// loadSingle reads the rows that exist once. Like the next two functions, it returns false for an invalid value.
func (s *state) loadSingle(tag uint8, c *coder) bool {
	switch tag {
	case rowScalars:
		c.scalars(s)
	case rowRules:
		var r activeRules
		c.rules(&r)
		s.useRules(r)
	case rowAsset:
		c.asset(&s.asset)
		return s.asset.Validate() == nil
	case rowWitnessing:
		c.witnessing(&s.witnessing)
	case rowAdminRules:
		c.adminRules(&s.admin)
		return s.admin.Threshold > 0 && s.admin.check(s.genesis) == nil
	case rowRecovered:
		c.U64(&s.recovered)
		return s.recovered <= max(s.clock.height, 1)
	}
	return true
}

// loadListed reads the rows whose order is that of a list.
func (s *state) loadListed(tag uint8, c *coder) bool {
	switch tag {
	case rowCut:
		s.cuts = append(s.cuts, Cut{})
		c.cut(&s.cuts[len(s.cuts)-1])
	case rowAlarm:
		s.alarms = append(s.alarms, "")
		c.Text(&s.alarms[len(s.alarms)-1])
	case rowMember:
		var m Member
		c.member(&m)
		c.Fail(s.seat(m))
	case rowChange:
		s.changes = append(s.changes, Change{Number: uint64(len(s.changes)) + 1})
		c.change(&s.changes[len(s.changes)-1])
	case rowEra:
		c.Fail(s.loadEra(c))
	}
	return true
}

// loadKeyed reads the rows of sorted tables.
func (s *state) loadKeyed(tag uint8, c *coder) bool {
	var key string
	switch tag {
	case rowPrincipal:
		var p Principal
		c.principal(&p)
		s.principals.Set(p.Name, p)
	case rowKey:
		k := new(Key)
		c.key(k)
		if s.keys.Set(string(k.ID[:]), k); k.LiveAt(s.clock.height) {
			s.owned.Set(k.ownedKey(), k.ID)
		}
	case rowLane:
		var nonce uint64
		c.Text(&key)
		c.U64(&nonce)
		s.lanes.Set(key, nonce)
	case rowSpent:
		var expires int64
		c.Text(&key)
		c.I64(&expires)
		s.spent.Set(key, expires)
		s.expiring.Set(ordered(uint64(expires), key), struct{}{})
	case rowReference:
		c.Text(&key)
		s.references.Set(key, struct{}{})
		normal, _ := treasury.NormalizeReference(key)
		return normal == key
	case rowDue:
		var d dueItem
		c.due(&key, &d)
		s.due.Set(key, d)
		return d.kind >= dueExpire && d.kind <= lastDueKind && (d.kind != dueForget || len(d.id) == len(KeyID{})) && d.validKey(key)
	case rowReceivable:
		var r receivable
		c.receivable(&key, &r)
		s.receivables.Set(key, r)
	case rowSuspended:
		var away suspension
		c.suspension(&key, &away)
		s.suspend(key, away)
	case rowLosses:
		var lost Losses
		c.losses(&key, &lost)
		s.losses.Set(key, lost)
		return lost.Owed.Cmp(lost.Fined) <= 0
	case rowDisplayName:
		var name string
		c.Text(&key, &name)
		s.displayNames.Set(key, name)
		return name != "" && genesis.CheckDisplayName(name) == nil
	case rowDelayed:
		return s.loadDelayed(c)
	}
	return true
}
