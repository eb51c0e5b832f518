package oracle

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// fullHistories reach every situation.
const fullHistories = 150

var histories = flag.Int("histories", testrun.Size(15, fullHistories), "number of seeds of TestAgreementTwin")

// history makes the same random calls on three sides: a state, a state that is loaded from its image after
// every call, and the slow twin. Its time begins at zero and has few milliseconds, so the twin can visit all.
type history struct {
	*slow
	t           *testing.T
	seed        uint64
	r           *rand.Rand
	s, restored *State
	log         []string
	epochs      uint64
	amendments  map[string]int
	skewMs      int64 // of new market rows, unless it is zero
}

var (
	goods  = []string{"energy", "water"}
	payers = []string{"fund", "grid"}
	roofs  = []string{"attic", "barn", "cellar", "roof"}
)

func pick[T any](h *history, from ...T) T { return from[h.r.IntN(len(from))] }

func (h *history) oneIn(n int) bool { return h.r.IntN(n) == 0 }

func (h *history) fail(format string, args ...any) {
	h.t.Helper()
	h.t.Fatalf("seed %d, after\n%s\n\n%s", h.seed, strings.Join(h.log, "\n"), fmt.Sprintf(format, args...))
}

// Fatal lets the helpers of other tests report the seed.
func (h *history) Fatal(args ...any) { h.fail("%s", fmt.Sprint(args...)) }

func newHistory(t *testing.T, seed uint64, reached map[string]int) *history {
	h := &history{t: t, seed: seed, r: rand.New(rand.NewPCG(seed, 0)), s: NewState(), amendments: map[string]int{}, slow: &slow{
		c: Clock{Now: 10, Height: 1}, markets: map[string]*slowMarket{}, meters: map[string]*slowMeter{}, reached: reached,
		agreements: map[string]*slowAgreement{"fund": {}, "grid": {}},
	}}
	h.s.UseRules(2)
	allowed(t, h.s.AddProvider("sun"))
	for _, id := range goods {
		row := h.someMarket(id)
		allowed(t, h.s.AddMarket(row))
		allowed(t, h.s.SetOracleWeight(id, "vera", 1))
		h.markets[id] = &slowMarket{row: row, history: []priceSince{{0, row.UnitPrice, row.FeeBps}}}
	}
	h.s.BeginEpoch(h.c, 0)
	// One meter is from rules 1.
	old := h.someMeter(roofs[0])
	allowed(t, h.s.AddMeter(old))
	h.meters[old.ID] = &slowMeter{Meter: old}
	h.restore()
	for _, id := range roofs[1:] {
		h.meters[id] = new(slowMeter)
		h.setMeterTo(h.meters[id], h.someMeter(id), pick(h, nil, new(uint64(0)), new(uint64(70))))
	}
	return h
}

func (h *history) someMarket(id string) Market {
	m := energy()
	m.ID, m.UnitPrice, m.FeeBps = id, pick[uint64](h, 0, 3, 7, 7, 25), pick[uint32](h, 0, 100, 3_333, 10_000)
	m.DisputeWindowBlocks, m.SkewMs = 40, cmp.Or(h.skewMs, m.SkewMs)
	if h.oneIn(2) {
		m.Mode, m.BatchIntervalBlocks = ModeBatch, 30
	}
	if h.oneIn(7) {
		m.Stage = StageRehearsal
	}
	return m
}

func (h *history) someMeter(id string) Meter {
	return Meter{
		ID: id, Market: pick(h, "energy", "energy", "water"), Provider: "sun", Payer: pick(h, "fund", "fund", "fund", "grid"),
		Capacity: 1 << 40, IntervalMs: 1, Decimals: pick[uint8](h, 0, 1, 1, 2), CountsFrom: h.r.Int64N(10),
	}
}

func (h *history) restore() {
	h.restored = reload(h, cmp.Or(h.restored, h.s))
	h.restored.UseRules(2)
}

// call makes a call on both states, which must agree, and returns its result.
func (h *history) call(name string, call func(s *State) ([]Effect, *Refusal)) ([]Effect, *Refusal) {
	h.log = append(h.log, fmt.Sprintf("%d: %s", h.c.Now, name))
	fx, ref := call(h.s)
	if again, refAgain := call(h.restored); !reflect.DeepEqual(fx, again) || !reflect.DeepEqual(ref, refAgain) {
		h.fail("the state returns %+v, %v, and the restored one %+v, %v", fx, ref, again, refAgain)
	}
	if ref == nil {
		h.restore()
	}
	if !slices.EqualFunc(image(h.s), image(h.restored), bytes.Equal) {
		h.fail("the image is\n%sand that of the restored state\n%s", rows(h.s), rows(h.restored))
	}
	return fx, ref
}

// compare compares the result of a call with that of the twin, which gives the reason of a refusal.
func (h *history) compare(fx []Effect, ref *Refusal, reason string) {
	names := func(f Field) bool { return f == Field{"reason", reason} || f == Field{"limit", reason} }
	if (ref != nil) != (reason != "") || ref != nil && !slices.ContainsFunc(ref.Fields, names) {
		h.fail("the refusal is %v, want reason %q", ref, reason)
	}
	h.reach("refused as "+reason, reason != "")
	var got []string
	for _, e := range fx {
		switch f := e.(type) {
		case Closed:
			got = append(got, show(f))
		case Settled:
			set := f.Settlement
			got = append(got, fmt.Sprintf("settled %s/%d of %s: %d at %d, gross %v, fee %v, agreed %t, rehearsal %t",
				set.Market, set.Number, set.Meter, set.Delta, set.UnitPrice, set.Gross, set.Fee, set.Agreed, set.Rehearsal))
		case Cut:
			got = append(got, fmt.Sprintf("cut %s/%d of %s: %d outside, %d lost, %d waiting, %v of %d used",
				f.Market, f.Settlement, f.Meter, f.Outside, f.Lost, f.Waiting, f.Used, f.Ceiling.bound().Lo))
		}
	}
	if !slices.Equal(got, h.lines) {
		h.fail("effects are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(h.lines, "\n"))
	}
	h.log, h.lines = append(h.log, got...), nil
}

func (h *history) step() {
	h.c.Now += h.r.Int64N(5)
	h.c.Height += h.r.Uint64N(2)
	m := h.meters[pick(h, roofs...)]
	switch n := h.r.IntN(100); {
	case (m.Until != 0 || m.Highest != 0) && h.oneIn(6):
		h.changeMeter(m)
	case n < 42:
		if h.submit(m); !h.oneIn(5) {
			h.vote(m)
		}
	case n < 50:
		h.vote(m)
	case n < 59:
		for range pick(h, 1, 1, 2) { // sometimes two in one millisecond
			h.amendSome(pick(h, "fund", "fund", "fund", "grid"))
		}
	case n < 74:
		h.dispute(pick(h, goods...))
	case n < 82:
		h.resolve(pick(h, goods...))
	case n < 86:
		h.fundOrRelease(pick(h, goods...))
	case n < 89:
		h.changeMarket(h.markets[pick(h, goods...)])
	case n < 93:
		h.changeMeter(m)
	case n < 98 && m.HasBase:
		register := h.r.Uint64N(50)
		fx, ref := h.call(fmt.Sprint("rebase ", m.ID, " to ", register), func(s *State) ([]Effect, *Refusal) {
			return s.RebaseMeter(h.c, m.ID, register, h.c.Now, RebaseSwap)
		})
		h.compare(fx, ref, h.rebase(m, register))
	case m.open != nil:
		fx, ref := h.call("settle "+m.ID, func(s *State) ([]Effect, *Refusal) { return s.Settle(h.c, m.ID, 0) })
		h.settle(m)
		h.compare(fx, ref, "")
	}
	h.checkInvariants()
}

// submit submits a reading that may be old, may repeat the register, and may lie below it.
func (h *history) submit(m *slowMeter) {
	last := slowReading{register: m.register, at: max(m.at, m.CountsFrom)}
	if len(m.live) > 0 {
		last = m.live[len(m.live)-1]
	}
	if last.at >= h.c.Now {
		return
	}
	r := slowReading{number: h.s.LastNumber(m.Market) + 1, register: last.register + pick[uint64](h, 0, 0, 1, 5, 12, 30, 30)}
	if r.at = h.c.Now; h.oneIn(2) {
		r.at -= h.r.Int64N(h.c.Now - last.at)
	}
	if h.oneIn(12) || len(m.back) > 0 && m.excluded > 0 && h.oneIn(3) {
		r.register = last.register - min(last.register, h.r.Uint64N(20))
	}
	_, ref := h.call(fmt.Sprintf("submit %+v of %s", r, m.ID), func(s *State) ([]Effect, *Refusal) {
		claim := SubmitReading{Market: m.Market, Meter: m.ID, Register: r.register, MeasuredAt: r.at, IssuedAt: h.c.Now}
		_, fx, ref := s.Submit(h.c, "sun", claim, identity(r.number))
		return fx, ref
	})
	reason := m.beyond(r.register, r.at)
	if reason == "" && h.markets[m.Market].series.awaits(r.at) {
		reason = LimitPricedUntil
	}
	if h.compare(nil, ref, reason); ref == nil {
		m.live = append(m.live, r)
	}
}

// vote closes the first live reading of a meter, and checks the invariants of a closing.
func (h *history) vote(m *slowMeter) {
	if len(m.live) == 0 {
		return
	}
	r, before := m.live[0], h.agreement(m.Payer)
	a := Attestation{Market: m.Market, Ranges: []Range{{r.number, r.number, RangeHash([]Identity{identity(r.number)})}}}
	var stated *uint64
	if h.oneIn(4) || r.register < m.register && h.oneIn(2) {
		stated = new(pick(h, 0, 0, m.excluded+1, m.excluded+9, m.excluded+40))
		a.Exclusions = []Exclusion{{r.number, *stated, pick(h, ExcludedStep, ExcludedNotFound, ExcludedSample)}}
	}
	fx, ref := h.call(fmt.Sprint("accept ", r.number, " of ", m.ID, a.Exclusions), func(s *State) ([]Effect, *Refusal) {
		_, fx, ref := s.Attest(h.c, "vera", a)
		return fx, ref
	})
	terms, _ := h.termsOf(m, r.at)
	h.accept(m, stated)
	h.compare(fx, ref, "")
	if m.at != r.at || before.Version == 0 {
		return
	}
	used, ceiling := h.agreement(m.Payer).Used.Lo, h.agreements[m.Payer].ceilingOf(r.at)
	if used > max(before.Used.Lo, ceiling) {
		h.fail("the reading lifted the used amount from %v to %d, above %d", before.Used, used, ceiling)
	}
	// The settlement of any other reading changes the rounding remainder after the cut, without using the ceiling.
	// So does the rounding of a mean.
	counts := terms.agreed && !terms.rehearsal && !terms.varies
	if row, _ := h.s.meters.Get(m.ID); row.refund.waiting && counts && (row.remainder+row.refund.unitPrice)/m.scale() <= ceiling-min(ceiling, used) {
		h.fail("units wait although one more fits: %+v with %d of %d used", row, used, ceiling)
	}
	for _, e := range fx { // verifiers of rules 1 refuse a settlement that counts beyond its last reading
		if f, ok := e.(Settled); ok && f.Settlement.Agreed && f.Settlement.ToMeasuredAt == r.at && f.Settlement.ToRegister > r.register {
			h.fail("settlement %+v counts beyond register %d", f.Settlement, r.register)
		}
	}
}

func (h *history) agreement(payer string) Agreement {
	a, _ := h.s.Agreement(payer, "sun")
	return a
}

// someLines keeps the lines of an agreement, changes them from about now on, or returns new ones.
func (h *history) someLines(old []Line) (lines []Line) {
	priced := func(l Line) Line {
		if l.Priced = !h.oneIn(4); l.Priced {
			l.UnitPrice = pick[uint64](h, 0, 2, 7, 12, 12, 30)
		}
		return l
	}
	switch edge := h.c.Now + h.r.Int64N(12) - 2; {
	case len(old) > 0 && h.oneIn(2):
		return old
	case len(old) > 0 && !h.oneIn(3):
		market := pick(h, old...).Market
		for _, l := range old {
			if l.Market == market && l.end() > edge {
				l.Until = edge
			}
			if l.From < l.end() {
				lines = append(lines, l)
			}
		}
		return append(lines, priced(Line{Market: market, From: edge + pick[int64](h, 0, 0, 9, 60)}))
	}
	for _, market := range pick(h, goods, goods, goods[:1], goods[1:]) {
		from := pick(h, 0, 0, h.r.Int64N(h.c.Now+20))
		for range 1 + h.r.IntN(3) {
			until := from + 1 + h.r.Int64N(120)
			lines = append(lines, priced(Line{Market: market, From: from, Until: until}))
			from = until + pick[int64](h, 0, 0, 1, 15)
		}
		if h.oneIn(2) {
			lines[len(lines)-1].Until = 0
		}
	}
	h.r.Shuffle(len(lines), reflect.Swapper(lines))
	return lines
}

// amendSome amends an agreement, mostly with a ceiling near the used amount, and checks that the past is no worse.
func (h *history) amendSome(payer string) {
	if h.amendments[payer]++; h.amendments[payer] > MaxCeilings { // the twin keeps all ceilings
		return
	}
	before := h.agreement(payer)
	ceiling := pick(h, noCeiling, h.r.Uint64N(before.Used.Lo+1), before.Used.Lo+h.r.Uint64N(20), before.Used.Lo+h.r.Uint64N(60), before.Used.Lo+h.r.Uint64N(300))
	next := Agreement{Payer: payer, Provider: "sun", Version: before.Version + 1, Lines: h.someLines(h.agreements[payer].lines), Ceilings: []Ceiling{{}}}
	if ceiling != noCeiling {
		next.Ceilings[0] = Ceiling{Limited: true, Amount: Amount{Lo: ceiling}}
	}
	if h.oneIn(30) {
		next.Version++
	}
	_, ref := h.call(fmt.Sprintf("amend %s: %v up to %d", payer, next.Lines, ceiling), func(s *State) ([]Effect, *Refusal) { return nil, s.SetAgreement(h.c, next) })
	h.compare(nil, ref, h.amend(payer, next.Version, next.Lines, ceiling))
	after := h.agreement(payer)
	for t := int64(1); t <= h.c.Now+15 && after.Version > 0; t++ {
		past := t <= h.c.Now && !before.Used.IsZero()
		if is := after.ceilingAt(t).bound(); is.Lo != h.agreements[payer].ceilingOf(t) || past && is.Cmp(before.ceilingAt(t).bound()) < 0 {
			h.fail("at %d the ceilings %v became %v", t, before.Ceilings, after.Ceilings)
		}
		for _, market := range goods {
			m, want := h.markets[market], rate{bySeries: true}
			if !m.followsSeries(after.Lines, t) {
				want.unitPrice, _ = m.priceOf(after.Lines, t)
				want.bySeries = false
			}
			if is, _ := new(h.s.book(market).tariff(after)).rateAfter(t - 1); is != want || past && m.lowers(before.Lines, after.Lines, t) {
				h.fail("at %d the price of %s is %v, want %v; the lines were %v", t, market, is, want, before.Lines)
			}
		}
	}
}

// openSettlements returns the settlements of a market that are not released.
func (h *history) openSettlements(market string) (open []Settlement) {
	h.s.Settlements(market, 0, func(set Settlement) bool { open = append(open, set); return true })
	return slices.DeleteFunc(open, func(set Settlement) bool { return set.Released })
}

// dispute opens a dispute, if rules 1 allow it. An admission ends at once.
func (h *history) dispute(market string) {
	reason := pick(h, FalseReading, NotOwed, WronglyExcluded, WronglyExcluded)
	open := slices.DeleteFunc(h.openSettlements(market), func(set Settlement) bool {
		return reason == WronglyExcluded && set.excluded() == 0 || reason != WronglyExcluded && set.Delta == 0
	})
	if len(open) == 0 {
		return
	}
	set := pick(h, open...)
	if i := slices.IndexFunc(open, func(set Settlement) bool { return set.Agreed && !set.Gross.IsZero() }); i >= 0 && h.oneIn(2) {
		set = open[i]
	}
	o := Objection{Market: market, Settlement: set.Number, Opener: pick(h, "vera", set.Provider, set.Payer), Reason: reason, Overdue: h.c.Height + 9}
	if reason == WronglyExcluded {
		o.Owed = set.Delta + 1 + h.r.Uint64N(set.excluded())
	} else {
		o.Owed = pick(h, 0, h.r.Uint64N(set.Delta))
	}
	d, ref := h.s.PrepareDispute(h.c, o, 0)
	if ref != nil {
		return
	}
	if o.Opener == set.Provider && reason == WronglyExcluded && d.Bond.IsZero() != (set.Agreed || set.Rehearsal) {
		h.fail("the bond for %+v is %v", set, d.Bond)
	}
	h.ends(h.call(fmt.Sprintf("dispute %+v", o), func(s *State) ([]Effect, *Refusal) {
		_, fx := s.OpenDispute(h.c, d)
		return fx, nil
	}))
}

func (h *history) resolve(market string) {
	var open []Dispute
	h.s.Disputes(market, 0, func(d Dispute) bool { open = append(open, d); return true })
	if len(open) == 0 {
		return
	}
	d := pick(h, open...)
	v := Verdict{Number: d.Number, Upheld: pick(h, d.Part.Units, h.r.Uint64N(d.Part.Units))}
	h.ends(h.call(fmt.Sprintf("resolve %s %+v", market, v), func(s *State) ([]Effect, *Refusal) { return s.Resolve(h.c, market, v), nil }))
}

// ends lets the twin follow a call that may have ended a dispute.
func (h *history) ends(fx []Effect, ref *Refusal) {
	if len(fx) > 0 {
		h.endDispute(fx[0].(DisputeEnded))
	}
	h.compare(fx, ref, "")
}

// fundOrRelease pays for some settlements, and releases those that are due. Neither changes the used amount.
func (h *history) fundOrRelease(market string) {
	open, funds := h.openSettlements(market), !h.oneIn(3)
	h.call("fund and release in "+market, func(s *State) (fx []Effect, _ *Refusal) {
		for _, set := range open {
			if !set.unfunded() && set.ReleaseHeight <= h.c.Height {
				fx = append(fx, s.ReleaseDue(h.c, market, set.Number)...)
				h.reach("an agreed settlement is released", set.Agreed)
			} else if funds && !set.Suspended {
				fx = append(fx, s.StartDisputeWindow(market, set.Number, h.c)...)
			}
		}
		return fx, nil
	})
}

// changeMarket replaces the row of a market: from the beginning, or from now on.
func (h *history) changeMarket(m *slowMarket) {
	row := h.someMarket(m.row.ID)
	price := priceSince{h.c.Now, row.UnitPrice, row.FeeBps}
	if !m.credited || h.oneIn(8) {
		_, ref := h.call(fmt.Sprintf("from the beginning %+v", row), func(s *State) ([]Effect, *Refusal) { return nil, s.ScheduleMarket(row, 0, h.epochs) })
		if m.credited {
			h.compare(nil, ref, ReasonCredited)
			return
		}
		h.compare(nil, ref, "")
		h.reach("the first price is set", true)
		price.since = 0
		*m = slowMarket{row: row, history: []priceSince{price}, series: m.series}
		return
	}
	if len(m.history) == MaxPrices { // the twin keeps all prices
		return
	}
	h.epochs++
	_, ref := h.call(fmt.Sprintf("from now on %+v", row), func(s *State) ([]Effect, *Refusal) {
		defer s.BeginEpoch(h.c, h.epochs)
		return nil, s.ScheduleMarket(row, h.epochs, h.epochs-1)
	})
	h.compare(nil, ref, "")
	if m.row.Stage == StageRehearsal && row.Stage == StageLive {
		m.liveSince = h.c.Now
	}
	m.row, m.history = row, append(m.history, price)
}

// changeMeter retires a meter, limits its register, lifts both limits, or tries to set it up again.
func (h *history) changeMeter(m *slowMeter) {
	to, start := m.Meter, (*uint64)(nil)
	switch {
	case m.Until != 0 || m.Highest != 0:
		to.Until, to.Highest = 0, 0
	case m.Fresh || !m.HasBase || h.oneIn(4):
		other := h.someMeter(m.ID)
		to.Market, to.Payer = pick(h, to.Market, other.Market), pick(h, to.Payer, other.Payer)
		to.Decimals, to.CountsFrom = pick(h, to.Decimals, other.Decimals), pick(h, to.CountsFrom, other.CountsFrom)
		start = pick(h, nil, new(uint64(0)), new(m.register))
	case h.oneIn(2):
		to.Until = max(1, m.at+h.r.Int64N(12)-2)
	default:
		to.Highest = 1 + m.register + h.r.Uint64N(8)
	}
	h.setMeterTo(m, to, start)
}

// setMeterTo states the members that change, and some others.
func (h *history) setMeterTo(m *slowMeter, to Meter, start *uint64) {
	ch := MeterChange{ID: to.ID, Start: start, Until: &to.Until, Highest: &to.Highest}
	if m.ID == "" || h.oneIn(2) {
		ch.Provider, ch.Capacity, ch.IntervalMs = &to.Provider, &to.Capacity, &to.IntervalMs
	}
	if to.Market != m.Market || to.Payer != m.Payer || to.Decimals != m.Decimals || to.CountsFrom != m.CountsFrom || h.oneIn(2) {
		ch.Market, ch.Payer, ch.Decimals, ch.CountsFrom = &to.Market, &to.Payer, &to.Decimals, &to.CountsFrom
	}
	_, ref := h.call(fmt.Sprintf("set %+v, start %t", *to.spec(), start != nil), func(s *State) ([]Effect, *Refusal) { return nil, s.SetMeter(h.c, ch) })
	h.compare(nil, ref, h.setMeter(m, to, start))
}

// checkInvariants compares both states with the twin, and checks that no unit is paid twice or lost.
func (h *history) checkInvariants() {
	waiting := map[string][]string{}
	for _, id := range roofs {
		want := h.meters[id]
		m, _ := h.s.Meter(id)
		if *m.spec() != *want.spec() || m.HasBase != want.HasBase || m.Fresh != want.Fresh || m.BaseMeasuredAt != want.at ||
			m.Excluded != want.excluded || m.Refunded != uint64(len(want.back)) || m.Waiting != want.waiting() || m.BaseRegister+m.Refunded != want.register {
			h.fail("the meter is\n%+v, want\n%+v", m, *want)
		}
		// Each unit of the register is paid, excluded, outside the dates, or left to a later reading.
		if want.paid+m.Excluded+want.outside+m.Refunded != want.register-want.start {
			h.fail("the units of %+v do not add up", *want)
		}
		if m.Waiting > 0 {
			waiting[m.Payer] = append(waiting[m.Payer], id)
			old, _ := h.oldTerms(want)
			if price := (want.carry + m.Waiting*old.price) / want.scale(); !m.WaitingGross.Equals64(price) {
				h.fail("the waiting units of %s cost %v, want %d", id, m.WaitingGross, price)
			}
		}
	}
	for _, payer := range payers {
		if used := h.agreement(payer).Used; !used.Equals64(h.used(payer)) {
			h.fail("%s has used %v, want %d", payer, used, h.used(payer))
		}
		for _, s := range []*State{h.s, h.restored} {
			var got []string
			s.WaitingMeters(payer, "sun", func(m Meter) bool { got = append(got, m.ID); return true })
			if !slices.Equal(got, waiting[payer]) {
				h.fail("the units of %v wait for %s, want %v", got, payer, waiting[payer])
			}
		}
	}
}

// situations must all occur in the default number of histories.
var situations = []string{
	"an unused agreement is replaced", "a used agreement gets other lines", "a reading spans two prices", "an earlier ceiling holds",
	"more is used than the ceiling allows", "an agreed span has several readings", "a cut in mode batch settles the open span",
	"a cut in mode real_time", "units lie outside the dates", "units lie outside the dates and others wait",
	"a reading lies wholly outside the dates", "a rehearsal has agreed terms", "a rehearsal is refunded",
	"waiting units outlast a rehearsal", "waiting units outlast the lines of their market", "waiting units are paid after the end",
	"waiting units are paid in part", "oracles exclude waiting units", "oracles lower the total while units wait",
	"a rebase drops waiting units", "a false reading ends the waiting", "refunded units wait", "an unfunded settlement is refunded",
	"a funded settlement is refunded", "an agreed settlement is released", "restored units are paid", "restored units wait",
	"restored units are lost", "a reading counts from a start", "a meter gets another market or payer", "a change removes a base",
	"a meter with waiting units retires", "a live reading closes as retired", "a live reading closes as above_highest",
	"the first price is set", "refused as credited", "refused as backdated", "refused as changed_since", "refused as fixed",
	"refused as pending_readings", "refused as closed", "refused as retired", "refused as above_highest",
}

// TestAgreementTwin runs seeded histories beside the slow twin. The flag -histories runs more of them.
func TestAgreementTwin(t *testing.T) {
	reached := map[string]int{}
	for _, seed := range testrun.Histories(t, *histories) {
		h := newHistory(t, seed, reached)
		for range 60 {
			h.step()
		}
		// A copy shares slices with the state, and must not change with it.
		copied, before := h.s.Copy(), rows(h.s)
		for range 60 {
			h.step()
		}
		if rows(copied) != before {
			h.fail("a copy changed with the state")
		}
		requireEqual(t, h.s, h.restored)
	}
	for _, situation := range situations {
		if t.Logf("%5d times: %s", reached[situation], situation); reached[situation] == 0 && *histories >= fullHistories {
			t.Errorf("no history reached this situation: %s", situation)
		}
	}
}
