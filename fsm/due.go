package fsm

import (
	"encoding/binary"

	"github.com/tallyvault/tallyvault/treasury"
)

// Kinds of due items, in the order in which they are processed at one height. The expiry
// of a reading is deleted when the reading closes, so that the queue is no longer than the
// list of open readings. All other items stay until their height.
const (
	dueExpire     = 1  // a reading did not reach its quorum in time
	dueClose      = 2  // a meter has more readings to close
	dueRelease    = 3  // the dispute window of a settlement ends
	dueFund       = 4  // a payer received money: pay its receivables
	dueForget     = 5  // a key has ended: delete its lanes
	dueSettle     = 6  // the credited readings of a meter are settled together
	dueFine       = 7  // a provider received money: take what it owes for fines
	dueDispute    = 8  // nobody decided a dispute in time
	dueOwedPayout = 9  // an account has the money for a payout that a recovery lost
	dueDelayed    = 10 // the admins' delay of a command is over

	lastDueKind = dueDelayed
)

// dueItem is work that Apply does when a height is reached.
type dueItem struct {
	kind   uint8
	id     string // a market, a meter, a principal, an account, a key or the object of a command, depending on the kind
	number uint64 // of a reading, settlement or dispute in its market
}

// schedule puts an item into the queue. The queue is ordered by height, kind and
// sequence number. Rules compare heights, never positions in the queue. For expiries
// see expiryKey.
func (s *state) schedule(height uint64, item dueItem) {
	s.dueSequence++
	s.due.Set(dueKey(height, item.kind, s.dueSequence, ""), item)
}

// expiryKey returns the queue key of a reading's expiry. It contains the reading's
// market and number instead of a sequence number, so that the item can be found and
// deleted.
func expiryKey(height uint64, market string, number uint64) string {
	return dueKey(height, dueExpire, number, market)
}

// dueKey orders the queue by height, kind and number.
func dueKey(height uint64, kind uint8, number uint64, rest string) string {
	key := binary.BigEndian.AppendUint64(make([]byte, 0, 64), height)
	key = binary.BigEndian.AppendUint64(append(key, kind), number)
	return string(append(key, rest...))
}

func (s *state) scheduleExpiry(height uint64, market string, number uint64) {
	s.due.Set(expiryKey(height, market, number), dueItem{kind: dueExpire, id: market, number: number})
}

// validKey reports whether key can be the queue key of the item.
func (d dueItem) validKey(key string) bool {
	if d.kind == dueExpire {
		return len(key) >= 8 && key == expiryKey(dueHeight(key), d.id, d.number)
	}
	return len(key) == 17 && key[8] == d.kind
}

func dueHeight(key string) uint64 { return binary.BigEndian.Uint64([]byte(key[:8])) }

// queueDue reports whether the queue has an item whose height is reached.
func (s *state) queueDue() bool {
	key, _, ok := s.due.Min()
	return ok && dueHeight(key) <= s.clock.height
}

// dueNow reports whether either queue has an item whose height is reached.
func (s *state) dueNow() bool { return s.queueDue() || s.book.DueNow() }

// nextDue returns the height of the next due item. The treasury's queue is ordered by
// its own height, which advances with the cluster's.
func (s *state) nextDue() (height uint64, ok bool) {
	if key, _, waits := s.due.Min(); waits {
		height, ok = dueHeight(key), true
	}
	if due, waits := s.book.NextDue(); waits {
		at := s.clock.height + max(due, s.book.Height()) - s.book.Height()
		if !ok || at < height {
			height, ok = at, true
		}
	}
	return height, ok
}

// readingsPerItem is the number of listed readings that cost as much as one due item.
const readingsPerItem = 16

// processDue processes the due items of both queues, at most MaxDueItems. A settlement of many
// readings counts as several items, because its receipt lists them. The leader sends ticks
// until none is left.
func (a *apply) processDue() {
	effects, used := a.s.book.Tick(a.s.ledger, treasuryClock(a.s), maxTreasuryItems)
	a.recordTreasury(effects)
	for left := MaxDueItems - used; left > 0 && a.s.queueDue(); left-- {
		_, item, _ := a.s.due.PopMin()
		switch item.kind {
		case dueExpire:
			a.applyEffects(a.s.oracle.Expire(oracleClock(a.s), item.id, item.number))
		case dueClose:
			a.applyEffects(a.s.oracle.CloseMeter(oracleClock(a.s), item.id))
		case dueRelease:
			a.applyEffects(a.s.oracle.ReleaseDue(oracleClock(a.s), item.id, item.number))
		case dueFund:
			a.payReceivable(item.id)
		case dueSettle:
			m, _ := a.s.oracle.Meter(item.id)
			left -= m.Span.Readings / readingsPerItem
			a.applyEffects(a.s.oracle.SettleDue(oracleClock(a.s), item.id))
		case dueFine:
			a.collectFines(item.id)
		case dueDispute:
			a.applyEffects(a.s.oracle.EndDispute(oracleClock(a.s), item.id, item.number))
		case dueOwedPayout:
			a.collectOwedPayout(treasury.AccountID(item.id))
		case dueDelayed:
			a.executeDelayed(item.id)
		case dueForget:
			a.s.forgetLanes(KeyID([]byte(item.id)))
		default:
			panic("fsm: a due item of no known kind")
		}
	}
}
