package claim

import (
	"cmp"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
)

// Waiting has the units of a meter above a ceiling. The rules know only their sum and their lowest price. Waiting also
// knows the month and the price of each, and credits the oldest first.
//
// A reading has up to three receipts: a settlement of waiting units, a settlement of its own units, and a notice of all
// units that still wait. No receipt says that it is the last one. So the first one makes all lots unshown, and each takes
// those that it shows. Lots that stay unshown lie above the reading's register. The meter's next event forfeits them.
type Waiting struct {
	Payer, Provider, Market string
	Decimals                uint8

	Lots, Unshown []Lot // the oldest first
	// Doubtful is true from a false reading to the next reading. Units that a contest cuts meanwhile are forfeited.
	Doubtful bool
	Rebase   uint64 // leaf of the last one, or 0

	Reading uint64 // number of the last reading
	Struck  uint64 // units that its verdict struck
	Quiet   bool   // it has credited, struck and forfeited nothing

	// Notices are the leaves that state the sum of the waiting units. Older verifiers need only these.
	Notices []uint64
	// History has the receipts from which a verifier computes this value.
	History []Step
	// Cited says how much of it the claims have.
	Cited []Citation
	// Repeated is the notice of a quiet reading that made no lot, and RepeatedPrice is the reading's price.
	Repeated, RepeatedPrice uint64
}

// A Lot is waiting units of one month with one price. Both are zero if a proof lacks the lot's settlement.
type Lot struct {
	Month        Month
	Units, Price uint64
}

// A Step is a receipt in the history of waiting units. Month is that of the claim which cites it anyway, or 0.
type Step struct {
	Leaf  uint64
	Month Month
}

// A Citation is the number of the first steps of a history that the proof of a month's claim has.
type Citation struct {
	Month Month
	Steps uint64
}

// IsActive reports whether earlier receipts change the effect of the meter's next one. Otherwise only Rebase is set.
func (w *Waiting) IsActive() bool { return len(w.Lots) > 0 || len(w.Unshown) > 0 || w.Doubtful }

// A queue changes the waiting units of a meter, and the sums of their claims.
type queue struct {
	*Waiting
	books Books
	meter string
}

func queueOf(b Books, meter string) queue { return queue{b.Waiting(meter), b, meter} }

func (q queue) name(month Month) Name { return Name{q.Payer, q.Provider, month} }

// setParties names the pair whose claims have the units. Those of another pair have cited nothing.
func (q queue) setParties(payer, provider string) {
	if q.Payer != payer || q.Provider != provider {
		q.Payer, q.Provider = payer, provider
		q.Cited = nil
	}
}

// sums gives the meter a row in a month. Only a notice sets the market, so the queue must have had a lot or a notice.
func (q queue) sums(month Month) both { return sumsOf(q.books, q.name(month), q.Market, q.meter) }

func (q queue) measure(l Lot) *Measure { return measure(l.Units, l.Price, q.Decimals) }

// settle applies a settlement of readings, whose verdict struck some units.
func (q queue) settle(t *Terms, r *fsm.SettlementReceipt, struck uint64) {
	if !q.IsActive() {
		return
	}
	q.record(t.Leaf, t.Month)
	if number := r.Readings.List[0].Number; number != q.Reading {
		q.beginReading(t, number)
		if q.creditsLots(r) {
			q.credit(t, r.Delta)
		}
	}
	if struck > 0 {
		q.Quiet = false
		q.Struck = struck
		if units := q.struckLots(); units > 0 {
			q.sums(t.Month).add(Added, t.Measure(units))
		}
	}
	q.cite(t.Month)
	q.endIfEmpty()
}

// beginReading makes all lots unshown.
func (q queue) beginReading(t *Terms, number uint64) {
	q.Quiet = len(q.Unshown) == 0
	q.forfeitUnshown()
	for _, leaf := range q.Notices {
		q.books.Cite(t.Name, leaf)
	}
	q.Unshown = q.Lots
	q.Lots = nil
	q.Notices = nil
	q.Doubtful = false
	q.Reading = number
}

// creditsLots reports whether the first settlement of a reading is one of waiting units. Those have their lowest price,
// and are never rehearsed.
func (q queue) creditsLots(r *fsm.SettlementReceipt) bool {
	if r.Delta == 0 || r.UnitPrice == 0 || r.Status == fsm.StatusRehearsal {
		return false
	}
	return !slices.ContainsFunc(q.Unshown, func(l Lot) bool { return l.Price != 0 && l.Price < r.UnitPrice })
}

// credit takes the oldest units for a settlement. They keep their value, and their loss is a part of its own.
func (q queue) credit(t *Terms, units uint64) {
	q.Quiet = false
	var credited []Lot
	credited, q.Unshown = splitLots(q.Unshown, units)
	for _, l := range credited {
		s := q.sums(t.Month)
		l.Price = cmp.Or(l.Price, t.Price)
		value := q.measure(l)
		if l.Month == t.Month {
			s.subtract(Cut, value)
		} else {
			s.add(Added, value)
		}
		value.Add(t.Measure(l.Units).Negative())
		s.add(Repriced, value)
	}
}

// struckLots returns the unshown units that the last verdict struck, beyond all new units of its reading.
func (q queue) struckLots() uint64 { return min(q.Struck, unitsOf(q.Unshown)) }

// wait applies a notice of waiting units.
func (q queue) wait(t *Terms, n notice) {
	q.setParties(n.payer, n.provider)
	q.Market = n.market
	q.Decimals = n.decimals
	q.record(t.Leaf, t.Month)
	q.record(t.Contest, t.Month)
	q.record(n.leaf, t.Month)

	own := Lot{t.Month, n.waiting, t.Price}
	if q.Doubtful {
		q.sums(t.Month).add(Forfeited, q.measure(own))
		q.cite(t.Month)
		return
	}
	q.Notices = append(q.Notices, n.leaf)
	ofReading := t.Meter != "" && t.Contest == 0
	if ofReading {
		own.Units -= q.restate(t, n.waiting)
	}
	isNew := q.addLot(own)
	q.cite(t.Month)
	if ofReading && q.Quiet && !isNew && len(q.Unshown) == 0 {
		q.shortenHistory(t, n.leaf)
	}
}

// restate lets unshown units wait again, up to the sum that a reading's notice states. It returns their number.
func (q queue) restate(t *Terms, waiting uint64) uint64 {
	struck := q.struckLots()
	q.Lots, q.Unshown = splitLots(q.Unshown, waiting)
	q.sums(t.Month).subtract(Added, t.Measure(struck-q.struckLots()))
	return unitsOf(q.Lots)
}

// addLot adds units behind all others. It reports whether they need a lot of their own.
func (q queue) addLot(l Lot) (isNew bool) {
	if l.Units == 0 {
		return false
	}
	q.sums(l.Month).add(Cut, q.measure(l))
	if last := len(q.Lots) - 1; last >= 0 && q.Lots[last].Month == l.Month && q.Lots[last].Price == l.Price {
		q.Lots[last].Units += l.Units
		return false
	}
	q.Lots = append(q.Lots, l)
	return true
}

// shortenHistory lets a quiet reading replace the one before it, if both have one month and one price. Its notice states
// the units of both. So a meter that waits for months with hourly readings keeps a short history.
func (q queue) shortenHistory(t *Terms, noticeLeaf uint64) {
	const perReading = 2 // its settlement and its notice
	end := len(q.History) - perReading
	if end >= perReading && q.History[end-1] == (Step{q.Repeated, t.Month}) && q.RepeatedPrice == t.Price {
		q.History = slices.Delete(q.History, end-perReading, end)
		for i := range q.Cited {
			q.Cited[i].Steps = min(q.Cited[i].Steps, uint64(end-perReading))
		}
	}
	q.Repeated = noticeLeaf
	q.RepeatedPrice = t.Price
}

// falseReading forfeits all waiting units, unless a rebase has replaced the base since the disputed settlement.
func (q queue) falseReading(t *Terms, leaf uint64, r *fsm.DisputeReceipt) {
	if t.Meter != "" && t.Leaf < q.Rebase {
		q.books.CiteMore(t.Name, q.Rebase)
		return
	}
	q.setParties(r.Payer, r.Provider)
	q.record(leaf, t.Month)
	q.forfeitAll()
	q.Doubtful = true
	q.cite(t.Month)
}

// rebase forfeits all waiting units.
func (q queue) rebase(leaf uint64) {
	q.record(leaf, 0)
	q.forfeitAll()
	q.Doubtful = false
	q.Rebase = leaf
	q.endIfEmpty()
}

func (q queue) forfeitAll() {
	q.forfeitUnshown()
	q.forfeit(q.Lots)
	q.Lots = nil
	q.Notices = nil
}

func (q queue) forfeitUnshown() {
	lost, _ := splitLots(q.Unshown, unitsOf(q.Unshown)-q.struckLots())
	q.forfeit(lost)
	q.Unshown = nil
	q.Struck = 0
}

// forfeit shows lots as forfeited in their own claims.
func (q queue) forfeit(lots []Lot) {
	for _, l := range lots {
		q.sums(l.Month).move(Cut, Forfeited, q.measure(l))
		q.cite(l.Month)
	}
}

// record adds a leaf to the history, unless it is 0.
func (q queue) record(leaf uint64, month Month) {
	if step := (Step{leaf, month}); leaf != 0 && !slices.Contains(q.History, step) {
		q.History = append(q.History, step)
	}
}

// cite adds the history to the proof of a month's claim, as far as that lacks it.
func (q queue) cite(month Month) {
	if month == 0 {
		return
	}
	at := slices.IndexFunc(q.Cited, func(c Citation) bool { return c.Month == month })
	if at < 0 {
		at = len(q.Cited)
		q.Cited = append(q.Cited, Citation{Month: month})
	}
	for _, step := range q.History[q.Cited[at].Steps:] {
		if step.Month != month {
			q.books.CiteMore(q.name(month), step.Leaf)
		}
	}
	q.Cited[at].Steps = uint64(len(q.History))
}

// endIfEmpty forgets the history when nothing waits. Each claim in it gets all of it first, so that its verifier sees
// the end too.
func (q queue) endIfEmpty() {
	if q.IsActive() {
		return
	}
	for _, step := range q.History {
		q.cite(step.Month)
	}
	*q.Waiting = Waiting{Rebase: q.Rebase}
}

func unitsOf(lots []Lot) (units uint64) {
	for _, l := range lots {
		units += l.Units
	}
	return units
}

// splitLots returns the oldest units of some lots, as far as they have them, and the others.
func splitLots(lots []Lot, units uint64) (oldest, others []Lot) {
	for _, l := range lots {
		taken := min(l.Units, units)
		units -= taken
		if taken > 0 {
			oldest = append(oldest, Lot{l.Month, taken, l.Price})
		}
		if taken < l.Units {
			others = append(others, Lot{l.Month, l.Units - taken, l.Price})
		}
	}
	return oldest, others
}
