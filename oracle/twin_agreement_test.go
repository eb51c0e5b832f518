package oracle

import (
	"fmt"
	"math"
	"slices"
)

// slow is the twin for agreements and changes of meters. It shares no code with the rules: it looks up the price
// of every millisecond, pays one unit at a time, and adds up the used amount whenever it needs it.
type slow struct {
	c          Clock
	markets    map[string]*slowMarket
	meters     map[string]*slowMeter
	agreements map[string]*slowAgreement // by payer; there is one provider
	lines      []string                  // the effects of the present call
	reached    map[string]int            // counts the situations
}

type slowMarket struct {
	row         Market
	history     []priceSince
	liveSince   int64
	credited    bool
	settlements []*slowSettlement
	series      slowSeries
}

type slowAgreement struct {
	version uint64
	lines   []Line
	past    []uint64 // the ceiling of each millisecond up to the last amendment
	future  uint64
}

const noCeiling = math.MaxUint64

// slowTerms are the terms of one unit.
type slowTerms struct {
	price                      uint64
	fee                        uint32
	rehearsal, agreed, waiting bool
	batch, varies              bool
}

type slowMeter struct {
	Meter                // only the members that admins set, HasBase and Fresh
	register, excluded   uint64
	at                   int64       // of the last credited reading, which showed the register
	back                 []slowTerms // units of the register that a later reading can credit
	carry, feeCarry      uint64
	rebases              int
	forgone              uint64
	open                 *slowSettlement
	live                 []slowReading
	start, paid, outside uint64 // since the last rebase
}

type slowReading struct {
	number, register uint64
	at               int64
}

type slowSettlement struct {
	slowTerms
	meter                              *slowMeter
	rebases, readings                  int
	at                                 int64
	ends                               uint64
	units, gross, withheld, refunded   uint64
	value, carryBefore, feeCarryBefore uint64
}

func (w *slow) say(format string, args ...any) {
	w.lines = append(w.lines, fmt.Sprintf(format, args...))
}

// reach counts a situation if it is the present one.
func (w *slow) reach(situation string, present bool) {
	if present {
		w.reached[situation]++
	}
}

// validAt returns the price and fee that were set last, up to a time.
func (m *slowMarket) validAt(t int64) (valid priceSince) {
	for _, p := range m.history {
		if p.since <= t {
			valid = p
		}
	}
	return valid
}

// priceOf returns the price of the millisecond that ends at t, and whether a line began before.
func (m *slowMarket) priceOf(lines []Line, t int64) (price uint64, begun bool) {
	for _, l := range lines {
		if l.Market != m.row.ID || t <= l.From {
			continue
		}
		if begun = true; l.Until == 0 || t <= l.Until {
			if l.Priced {
				return l.UnitPrice, true
			}
			return m.validAt(t - 1).unitPrice, true
		}
	}
	if begun {
		return 0, true
	}
	return m.validAt(t - 1).unitPrice, false
}

func (a *slowAgreement) ceilingOf(t int64) uint64 {
	if t < int64(len(a.past)) {
		return a.past[t]
	}
	return a.future
}

// used adds up the agreed settlements and open spans of a payer.
func (w *slow) used(payer string) (sum uint64) {
	add := func(set *slowSettlement) {
		if set != nil && set.agreed && !set.rehearsal && set.meter.Payer == payer {
			sum += set.gross - set.refunded
		}
	}
	for _, m := range w.markets {
		for _, set := range m.settlements {
			add(set)
		}
	}
	for _, m := range w.meters {
		add(m.open)
	}
	return sum
}

// amend returns the reason of the refusal, or "".
func (w *slow) amend(payer string, version uint64, lines []Line, ceiling uint64) string {
	a := w.agreements[payer]
	if version != a.version+1 {
		return ReasonChangedSince
	}
	if w.used(payer) == 0 {
		w.reach("an unused agreement is replaced", a.version > 0)
		*a = slowAgreement{version: version, lines: lines, future: ceiling}
		return ""
	}
	for _, m := range w.markets {
		for t := int64(1); t <= w.c.Now; t++ {
			if m.lowers(a.lines, lines, t) {
				w.reach("an amendment would move the past to or from the series", m.followsSeries(a.lines, t) != m.followsSeries(lines, t))
				return ReasonBackdated
			}
		}
	}
	for int64(len(a.past)) <= w.c.Now {
		a.past = append(a.past, a.future)
	}
	for t := range a.past {
		a.past[t] = max(a.past[t], ceiling)
	}
	w.reach("a used agreement gets other lines", !slices.Equal(a.lines, lines))
	a.version, a.lines, a.future = version, lines, ceiling
	return ""
}

// termsOf returns the terms of a meter's new units up to a time, and the milliseconds with a price above zero.
func (w *slow) termsOf(m *slowMeter, to int64) (terms slowTerms, paidMs uint64) {
	market, lines := w.markets[m.Market], w.agreements[m.Payer].lines
	terms = slowTerms{price: math.MaxUint64, rehearsal: market.row.Stage == StageRehearsal || m.at < market.liveSince, batch: market.row.Mode == ModeBatch}
	for t := m.at; t <= to; t++ {
		terms.price, terms.fee = min(terms.price, market.validAt(t).unitPrice), max(terms.fee, market.validAt(t).feeBps)
	}
	_, terms.agreed = market.priceOf(lines, to)
	if market.series.governs(to) && to > m.at {
		terms.price, paidMs = w.meanPrice(m, to, terms.agreed)
		terms.varies = paidMs > 0
		return terms, paidMs
	}
	if !terms.agreed {
		return terms, 0
	}
	terms.price = 0
	for t := m.at + 1; t <= to; t++ {
		if price, _ := market.priceOf(lines, t); price > 0 {
			w.reach("a reading spans two prices", terms.price != 0 && price != terms.price)
			if paidMs++; terms.price == 0 || price < terms.price {
				terms.price = price
			}
		}
	}
	return terms, paidMs
}

// worstOf returns the terms that units have together.
func worstOf(units []slowTerms) slowTerms {
	worst := units[0]
	for _, u := range units {
		worst = slowTerms{price: min(worst.price, u.price), fee: max(worst.fee, u.fee), rehearsal: worst.rehearsal || u.rehearsal, waiting: worst.waiting && u.waiting}
	}
	return worst
}

func (m *slowMeter) scale() uint64 { return uint64(math.Pow10(int(m.Decimals))) }

// fits returns how many of the units can be paid, one after the other, below the ceiling of a time.
func (w *slow) fits(m *slowMeter, terms slowTerms, at int64, units uint64) (n uint64) {
	if !terms.agreed || terms.rehearsal {
		return units
	}
	used, carry, ceiling := w.used(m.Payer), m.carry, w.agreements[m.Payer].ceilingOf(at)
	if set := m.open; set != nil && set.units > 0 && (!set.agreed || set.rehearsal) {
		carry = (set.carryBefore + set.value/set.units*set.units) % m.scale()
	}
	w.reach("an earlier ceiling holds", units > 0 && ceiling > w.agreements[m.Payer].future)
	w.reach("more is used than the ceiling allows", units > 0 && used > ceiling)
	for ; n < units; n++ {
		for carry += terms.price; carry >= m.scale(); carry -= m.scale() {
			if used++; used > ceiling {
				return n
			}
		}
	}
	return n
}

// pay adds units to the open span of a meter. A span that does not fit is settled first.
func (w *slow) pay(m *slowMeter, terms slowTerms, at int64, units uint64) {
	if m.open != nil && (!m.open.takes(terms) || w.c.Height >= m.open.ends) {
		w.settle(m)
	}
	if m.open == nil {
		m.open = &slowSettlement{
			slowTerms: terms, meter: m, rebases: m.rebases, ends: w.c.Height + w.markets[m.Market].row.BatchIntervalBlocks,
			carryBefore: m.carry, feeCarryBefore: m.feeCarry,
		}
	}
	set := m.open
	w.reach("a span has several prices", set.price != terms.price)
	set.at, set.readings, set.units, m.paid = at, set.readings+1, set.units+units, m.paid+units
	set.price, set.value = terms.price, set.value+units*terms.price
	m.charge(set, terms, units)
	w.reach("an agreed span has several readings", terms.agreed && set.readings > 1)
	if !terms.batch {
		w.settle(m)
	}
}

// takes reports whether units with these terms can join the span.
func (set *slowSettlement) takes(terms slowTerms) bool {
	if set.varies {
		terms.price = set.price
	}
	return set.slowTerms == terms
}

// charge adds the money of units to a span, one unit at a time.
func (m *slowMeter) charge(set *slowSettlement, terms slowTerms, units uint64) {
	for range units {
		for m.carry += terms.price; m.carry >= m.scale(); m.carry -= m.scale() {
			set.gross++
			if m.feeCarry += uint64(terms.fee); m.feeCarry >= 10_000 {
				set.withheld, m.feeCarry = set.withheld+1, m.feeCarry-10_000
			}
		}
	}
}

func (w *slow) settle(m *slowMeter) {
	if set, market := m.open, w.markets[m.Market]; set != nil {
		if set.varies {
			w.payAtMean(m, set)
		}
		m.open, market.settlements = nil, append(market.settlements, set)
		w.say("settled %s/%d of %s: %d at %d, gross %d, fee %d, agreed %t, rehearsal %t",
			m.Market, len(market.settlements), m.ID, set.units, set.price, set.gross, set.withheld, set.agreed, set.rehearsal)
	}
}

func (m *slowMeter) wait(terms slowTerms, units uint64) {
	for range units {
		m.back = append(m.back, slowTerms{price: terms.price, fee: terms.fee, waiting: true})
	}
}

func (w *slow) cut(m *slowMeter, settlement int, at int64, outside, lost, waiting uint64) {
	w.say("cut %s/%d of %s: %d outside, %d lost, %d waiting, %d of %d used",
		m.Market, settlement, m.ID, outside, lost, waiting, w.used(m.Payer), w.agreements[m.Payer].ceilingOf(at))
}

// beyond returns the reason why a meter takes no such reading, or "".
func (m *slowMeter) beyond(register uint64, at int64) string {
	switch {
	case m.Until > 0 && at > m.Until:
		return ReasonRetired
	case m.Highest > 0 && register > m.Highest:
		return ReasonAboveHighest
	}
	return ""
}

// accept closes the first live reading of a meter. The oracle may have stated an excluded total.
func (w *slow) accept(m *slowMeter, stated *uint64) {
	r, base := m.live[0], m.register-uint64(len(m.back))
	m.live = m.live[1:]
	switch counted := base - m.excluded; {
	case m.beyond(r.register, r.at) != "":
		w.reach("a live reading closes as "+m.beyond(r.register, r.at), true)
		w.say("closed %d rejected %s", r.number, m.beyond(r.register, r.at))
	case !m.HasBase:
		m.HasBase, m.register, m.start, m.at = true, r.register, r.register, r.at
		w.say("closed %d baseline", r.number)
	case r.register < counted:
		w.say("closed %d rejected decreasing", r.number)
	default:
		own := m.excluded
		for fallen := r.register; fallen < base; fallen++ {
			own--
		}
		total := own
		if stated != nil {
			total = min(*stated, r.register-counted)
		}
		w.reach("oracles exclude waiting units", m.waiting() > r.register-total-counted && total > own)
		w.reach("oracles lower the total while units wait", m.waiting() > 0 && total < own)
		w.credit(m, r.at, r.register-total-counted, total != own, total > m.excluded)
		m.register, m.excluded, m.at, m.Fresh, w.markets[m.Market].credited = r.register, total, r.at, false, true
	}
}

// credit pays the units that a reading shows above the base: first the old ones, then the new ones.
func (w *slow) credit(m *slowMeter, at int64, units uint64, excludes, excludesMore bool) {
	terms, paidMs := w.termsOf(m, at)
	again := min(units, uint64(len(m.back)))
	hadOld, paidAgain := len(m.back) > 0, uint64(0)
	if hadOld {
		paidAgain = w.creditAgain(m, terms, at, again)
	}
	grown, inside := units-again, units-again
	terms.varies = terms.varies && !excludesMore
	if terms.agreed && paidMs > 0 {
		for inside*uint64(at-m.at) > grown*paidMs {
			inside--
		}
	}
	fit := w.fits(m, terms, at, inside)
	cut := fit < grown || paidAgain < again
	w.reach("a cut in mode batch settles the open span", cut && m.open != nil)
	w.reach("a cut in mode real_time", cut && !terms.batch)
	w.reach("units lie outside the dates", inside < grown)
	w.reach("units lie outside the dates and others wait", inside < grown && fit < inside)
	w.reach("a reading lies wholly outside the dates", terms.agreed && paidMs == 0 && grown > 0)
	w.reach("a rehearsal has agreed terms", terms.agreed && terms.rehearsal && inside < grown)
	w.reach("a reading counts from a start", m.Fresh && grown > 0)
	// A reading needs no settlement of its own if that of the old units covers it. Rules 1 also write none if it shows nothing.
	if covered := hadOld && grown == 0 && !excludes && (paidAgain > 0 || !terms.agreed && !cut); !covered {
		terms.batch = terms.batch && !cut
		w.pay(m, terms, at, fit)
	}
	m.outside += grown - inside
	if m.wait(terms, inside-fit); cut {
		w.cut(m, len(w.markets[m.Market].settlements), at, grown-inside, 0, uint64(len(m.back)))
	}
}

// creditAgain pays the old units that fit, lets the others wait, and returns the number of the former.
func (w *slow) creditAgain(m *slowMeter, reading slowTerms, at int64, units uint64) (fit uint64) {
	old, rest := w.oldTerms(m)
	terms := slowTerms{price: min(old.price, reading.price), fee: max(old.fee, reading.fee), rehearsal: old.rehearsal || reading.rehearsal, agreed: reading.agreed}
	if reading.varies {
		w.reach("refunded units return above the reading's price", !old.waiting && old.price > reading.price && units > 0)
		terms.price = old.price
	}
	if old.waiting {
		terms.price, terms.fee, terms.agreed = old.price, old.fee, true
	}
	if !old.waiting || !reading.rehearsal {
		fit = w.fits(m, terms, at, units)
	}
	w.reach("waiting units outlast a rehearsal", old.waiting && reading.rehearsal && units > 0)
	w.reach("waiting units outlast the lines of their market", old.waiting && !reading.agreed && units > 0)
	w.reach("waiting units are paid after the end", old.waiting && fit > 0 && reading.price == 0)
	w.reach("waiting units are paid in part", old.waiting && 0 < fit && fit < units)
	w.reach("refunded units wait", !old.waiting && fit < units)
	if m.back = nil; fit > 0 {
		w.pay(m, terms, at, fit)
	}
	m.wait(terms, units-fit)
	for i := 1; terms.price == old.price && i < len(m.back) && uint64(i) <= rest; i++ {
		w.reach("old units keep the rest of their mean", true)
		m.back[i].price++
	}
	return fit
}

func (m *slowMeter) waiting() uint64 {
	if len(m.back) == 0 || !worstOf(m.back).waiting {
		return 0
	}
	return uint64(len(m.back))
}

// endDispute follows the end of a dispute. It takes the amount of the refund from the rules, since rules 1 round it.
func (w *slow) endDispute(end DisputeEnded) {
	set := w.markets[end.Dispute.Market].settlements[end.Dispute.Settlement-1]
	m := set.meter
	set.refunded += end.Refund.Gross.Lo
	w.reach("an unfunded settlement is refunded", set.agreed && !end.Funded && end.Refund.Gross.Lo > 0)
	w.reach("a funded settlement is refunded", set.agreed && end.Funded && !set.rehearsal && end.Refund.Gross.Lo > 0)
	w.reach("a rehearsal is refunded", set.agreed && set.rehearsal && end.Refund.Gross.Lo > 0)
	switch {
	case end.Upheld == 0:
	case end.Dispute.Reason == WronglyExcluded:
		w.restore(set, int(end.Dispute.Settlement), end.Upheld)
	case end.Dispute.Reason == FalseReading && set.rebases == m.rebases:
		w.reach("a false reading ends the waiting", m.waiting() > 0)
		w.settle(m)
		for range end.Upheld {
			m.back, m.paid = append(m.back, slowTerms{price: set.price, fee: set.fee, rehearsal: set.rehearsal}), m.paid-1
		}
	}
}

// restore pays excluded units at the terms of the settlement that excluded them.
func (w *slow) restore(original *slowSettlement, number int, units uint64) {
	m, terms := original.meter, original.slowTerms
	w.settle(m)
	rebased, from := original.rebases < m.rebases, &m.excluded
	if rebased {
		from = &m.forgone
	}
	units, terms.batch = min(units, *from), false
	*from -= units
	fit := w.fits(m, terms, original.at, units)
	if fit > 0 {
		w.pay(m, terms, original.at, fit)
	}
	w.reach("restored units are paid", terms.agreed && fit > 0)
	w.reach("restored units wait", fit < units && !rebased)
	w.reach("restored units are lost", fit < units && rebased)
	if rebased {
		if m.paid -= fit; fit < units {
			w.cut(m, number, original.at, 0, units-fit, 0)
		}
	} else if m.wait(terms, units-fit); fit < units {
		w.cut(m, number, original.at, 0, 0, units-fit)
	}
}

// rebase returns the reason of the refusal, or "".
func (w *slow) rebase(m *slowMeter, register uint64) string {
	switch {
	case len(m.live) > 0:
		return ReasonPending
	case m.Until > 0 && w.c.Now > m.Until:
		return ReasonRetired
	case w.markets[m.Market].series.awaits(w.c.Now):
		w.reach("a rebase waits for prices", true)
		return LimitPricedUntil
	}
	w.reach("a rebase drops waiting units", m.waiting() > 0)
	w.settle(m)
	m.forgone, m.rebases = m.forgone+m.excluded, m.rebases+1
	m.register, m.start, m.at, m.excluded, m.back, m.paid, m.outside = register, register, w.c.Now, 0, nil, 0, 0
	return ""
}

// setMeter gives a meter other members and maybe a start. It returns the reason of the refusal, or "".
func (w *slow) setMeter(m *slowMeter, to Meter, start *uint64) string {
	next := *m
	next.Meter = to
	if to.Market != m.Market || to.Payer != m.Payer || to.Decimals != m.Decimals || to.CountsFrom != m.CountsFrom ||
		start != nil && (!m.HasBase || m.register != *start || m.at != m.CountsFrom) {
		if m.HasBase && !m.Fresh {
			return ReasonFixed
		}
		if len(m.live) > 0 {
			return ReasonPending
		}
		next = slowMeter{Meter: to}
		if next.Fresh, next.HasBase = true, start != nil; next.HasBase {
			next.register, next.start, next.at = *start, *start, to.CountsFrom
		}
	}
	if to.Until > 0 && to.Until < next.at {
		return ReasonClosed
	}
	w.reach("a meter gets another market or payer", m.Market != "" && (to.Market != m.Market || to.Payer != m.Payer))
	w.reach("a change removes a base", m.HasBase && !next.HasBase)
	w.reach("a meter with waiting units retires", m.waiting() > 0 && m.Until == 0 && to.Until > 0)
	*m = next
	return ""
}
