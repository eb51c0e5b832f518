package conditions

import (
	"cmp"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// memory is what a node remembers from one check to the next.
type memory struct {
	oracles map[string]*oracleHistory // by market and oracle
	found   map[rowObject]firstSight  // when each was first found
	meters  map[string]meterHistory   // those with units or readings that did not count

	spendings map[string]*spending // by payer, in the last round

	priceWaits map[string]priceWait  // by market
	gaps       map[string]recentGaps // by market

	uncredited journalCache[waiting.Uncredited]     // by meter
	settled    journalCache[oracle.CreditedReading] // by settlement
	excluded   map[string]*exclusions               // by meter; computed once in a round
}

// patience is the time after which a patient condition is raised: at its second check.
const patience = every * 3 / 4

// rowObject is one object with one condition.
type rowObject struct{ row, object string }

// firstSight is a time on the monotonic clock, and in unix ms.
type firstSight struct {
	at time.Time
	ms int64
}

// check returns the findings of the rows. It forgets the objects that no longer have their condition.
func (m *memory) check(s *Sight, rows []*Row) (found []Found) {
	kept := map[rowObject]firstSight{}
	for _, row := range rows {
		now := time.Now()
		for _, f := range row.check(s) {
			key := rowObject{row.Name, f.Object}
			first := cmp.Or(m.found[key], firstSight{now, s.ms()})
			kept[key], f.Since = first, cmp.Or(f.Since, first.ms)
			if row.pace != patient || now.Sub(first.at) >= patience {
				found = append(found, Found{row, f})
			}
		}
	}
	m.found = kept
	return found
}

// meterHistory has the last readings of a meter that did not count, or not as a whole.
type meterHistory struct {
	sentAt     int64 // when the last of them came, unix ms by the committee's time
	uncredited uint64

	base     int64  // when the newest credited reading was measured
	excluded uint64 // the excluded total with it
	lost     uint64 // the units of it that oracles excluded
}

// next returns the history with a newer state of the meter. Its total does not show which settlement a dispute has
// restored. But it cannot be the undisputed units, which the settlement of the newest reading has excluded.
func (h meterHistory) next(m oracle.Meter, undisputed uint64, now int64) meterHistory {
	if m.Uncredited != h.uncredited {
		h.uncredited, h.sentAt = m.Uncredited, now
	}
	if m.BaseMeasuredAt != h.base {
		h.sentAt = now
		h.lost = m.Excluded - min(m.Excluded, h.excluded)
		h.base, h.excluded = m.BaseMeasuredAt, m.Excluded
	}
	if m.Excluded < h.excluded { // a dispute has restored some
		disputed := h.lost - min(h.lost, undisputed)
		h.lost -= min(disputed, h.excluded-m.Excluded)
		h.excluded = m.Excluded
	}
	return h
}

// meter returns the history of a meter with its present state. At the first look at all meters, earlier
// exclusions are no news.
func (m *memory) meter(meter oracle.Meter, undisputed uint64, now int64, first bool) meterHistory {
	if meter.Uncredited == 0 && meter.Excluded == 0 {
		delete(m.meters, meter.ID)
		return meterHistory{}
	}
	h := m.meters[meter.ID]
	if first {
		h.base, h.excluded = meter.BaseMeasuredAt, meter.Excluded
	}
	h = h.next(meter, undisputed, now)
	m.meters[meter.ID] = h
	return h
}

// oracleHistory compares an oracle's record with earlier ones.
type oracleHistory struct {
	highest      uint64 // the newest reading on which it has voted
	silentBefore uint64 // readings without its vote until then
	silentSince  int64  // since when readings are decided without it, unix ms; 0 if they are not

	// The record at the beginning of this hour and of the one before, by the node's clock.
	hourAgo, thisHour oracle.OracleRecord
	hour              int64
}

// look updates the memory before the conditions are checked.
func (m *memory) look(s *Sight) {
	m.uncredited.beginRound()
	m.settled.beginRound()
	m.excluded = nil
	m.lookAtPrices(s)
	kept := map[string]*oracleHistory{}
	for market := range s.Oracle().Markets {
		newest, _ := s.Oracle().Electorate(market.ID, 0)
		for _, member := range newest.Members {
			if r, known := s.Oracle().OracleRecord(market.ID, member.Oracle); known {
				key := market.ID + "/" + member.Oracle
				kept[key] = m.oracles[key].next(r, s.ms())
			}
		}
	}
	m.oracles = kept
}

const hourMs = 3_600_000

// next returns the history with a newer record. A vote ends a silence, and so do late votes, which
// lower the count of readings without one.
func (h *oracleHistory) next(r oracle.OracleRecord, now int64) *oracleHistory {
	if h == nil {
		return &oracleHistory{highest: r.Highest, silentBefore: r.Silent, hourAgo: r, thisHour: r, hour: now / hourMs}
	}
	next := *h
	switch {
	case r.Highest != h.highest || r.Silent <= h.silentBefore:
		next.highest, next.silentBefore, next.silentSince = r.Highest, r.Silent, 0
	case h.silentSince == 0:
		next.silentSince = now
	}
	if hour := now / hourMs; hour != h.hour {
		next.hourAgo, next.thisHour, next.hour = h.thisHour, r, hour
	}
	return &next
}
