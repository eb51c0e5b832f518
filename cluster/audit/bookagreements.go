package audit

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

// An agreementBook follows the used amounts of agreements.
//
// No receipt states whether a settlement is agreed: that follows from the lines at the time when its readings closed.
// In mode batch they close before the receipt. So the first settlement of a meter is doubtful if the beginning of the
// lines has changed in between. So is the next one of a meter with waiting units, if the lines no longer cover it.
type agreementBook struct {
	rows           map[pair]*agreement
	realTime       map[string]bool // markets that are known never to have had mode batch
	sure, doubtful settlementSet
}

type pair struct{ Payer, Provider string }

func (p pair) String() string { return "agreement " + p.Payer + "/" + p.Provider }

type agreement struct {
	Versions       []ceiling
	Markets        map[string]*beginning // that ever had a line
	Waiting        map[string]bool       // meters whose next settlement may credit waiting units
	Sure, Doubtful big.Int               // gross less refunds
	Corrections    corrections
}

// A ceiling is that of one version.
type ceiling struct {
	Since  int64
	Amount *big.Int // nil for none
}

// A beginning is the time after which the readings of a market are agreed.
type beginning struct {
	From, Earliest int64           // now, and in any version
	Settled        map[string]bool // meters with a settlement since from changed
}

func newAgreementBook(g *genesis.Signed) agreementBook {
	b := agreementBook{map[pair]*agreement{}, map[string]bool{}, settlementSet{}, settlementSet{}}
	for _, m := range g.Markets {
		b.realTime[m.Market] = m.Mode == oracle.ModeRealTime
	}
	return b
}

func (b agreementBook) record(body any) error {
	switch r := body.(type) {
	case *fsm.ThresholdReceipt:
		switch r.Command {
		case fsm.TypeSetMarket.String(): // its receipt does not state the mode
			delete(b.realTime, r.Fact("market"))
		case fsm.TypeSetAgreement.String():
			return b.amend(r)
		case fsm.TypeCorrect.String():
			return b.correct(r)
		}
	case *fsm.SettlementReceipt:
		if a := b.rows[pair{r.Payer, r.Provider}]; a != nil && r.Status != fsm.StatusRehearsal {
			return b.settlement(a, r)
		}
	case *fsm.DisputeReceipt:
		return b.dispute(r)
	case *fsm.NoticeReceipt:
		if r.Event == fsm.NoticeCut {
			return b.cut(r)
		}
		if tail, ok := r.Correction(); ok {
			return b.correctionNotice(r, tail)
		}
	}
	return nil
}

// dispute subtracts a refund from the used amount. The dispute of a correction leaves that amount as it is.
func (b agreementBook) dispute(r *fsm.DisputeReceipt) error {
	p := pair{r.Payer, r.Provider}
	a := b.rows[p]
	if a != nil && a.Corrections.has(r) {
		return a.Corrections.dispute(r)
	}
	if r.IsCorrection() {
		return fmt.Errorf("dispute %s is a correction without a notice", fsm.NumberKey(r.Market, r.Dispute))
	}
	if used := b.sumOf(a, r.Market, r.Settlement); used != nil && used.Sub(used, r.Refund.Big()).Sign() < 0 {
		return fmt.Errorf("%v: more is refunded than it has used", p)
	}
	return nil
}

// amend records a version of an agreement.
func (b agreementBook) amend(r *fsm.ThresholdReceipt) (err error) {
	p, next := pair{r.Fact("payer"), r.Fact("provider")}, ceiling{Since: r.At}
	a := cmp.Or(b.rows[p], &agreement{Markets: map[string]*beginning{}, Waiting: map[string]bool{}})
	if want := fmt.Sprint(len(a.Versions) + 1); r.Fact("version") != want {
		return fmt.Errorf("%v has version %q, want %s", p, r.Fact("version"), want)
	}
	if r.Fact("ceiling") != "" {
		if next.Amount, err = numberIn(r, "ceiling"); err != nil {
			return err
		}
	}
	b.rows[p], a.Versions = a, append(a.Versions, next)
	first := map[string]int64{}
	for market := range a.Markets {
		first[market] = math.MaxInt64
	}
	for _, f := range r.Facts {
		if f.Name != "line" {
			continue
		}
		market, from := "", int64(0)
		if _, err := fmt.Sscan(f.Value, &market, &from); err != nil {
			return fmt.Errorf("%v has the line %q", p, f.Value)
		}
		if known, ok := first[market]; !ok || from < known {
			first[market] = from
		}
	}
	for market, from := range first {
		if old := cmp.Or(a.Markets[market], &beginning{From: -1, Earliest: from}); old.From != from {
			a.Markets[market] = &beginning{from, min(from, old.Earliest), map[string]bool{}}
		}
	}
	return nil
}

// settlement adds the first receipt of a settlement to the used amount, and checks the ceiling.
func (b agreementBook) settlement(a *agreement, r *fsm.SettlementReceipt) error {
	begins := a.Markets[r.Market]
	switch {
	case begins == nil || b.sumOf(a, r.Market, r.Settlement) != nil:
		return nil
	case r.Restores != 0: // it has the terms of the original
		for _, set := range []settlementSet{b.sure, b.doubtful} {
			if set.has(r.Market, r.Restores) {
				set.add(r.Market, r.Settlement)
			}
		}
	case len(r.Readings.List) > 0: // the first receipt
		b.classify(a, begins, r)
	}
	used := b.sumOf(a, r.Market, r.Settlement)
	if used != nil {
		used.Add(used, r.Gross.Big())
	}
	if used != &a.Sure || r.Gross.IsZero() {
		return nil
	}
	measured := r.ToMeasuredAt
	if !b.realTime[r.Market] { // since its readings closed, earlier ones may have used a higher ceiling
		measured = 0
	}
	// A correction may have made room that was filled before the admins dropped it.
	net := new(big.Int).Sub(&a.Sure, &a.Corrections.Ever)
	if most := a.highest(measured); most != nil && net.Cmp(most) > 0 {
		return fmt.Errorf("settlement %s lifts %v to %v, above its ceiling of %v",
			fsm.NumberKey(r.Market, r.Settlement), pair{r.Payer, r.Provider}, net, most)
	}
	return nil
}

// classify records whether a settlement of readings is agreed.
func (b agreementBook) classify(a *agreement, begins *beginning, r *fsm.SettlementReceipt) {
	mayBeOlder := !b.realTime[r.Market] && !begins.Settled[r.Meter]
	switch {
	case !mayBeOlder && begins.From < r.ToMeasuredAt:
		b.sure.add(r.Market, r.Settlement)
	case (mayBeOlder || a.Waiting[r.Meter]) && begins.Earliest < r.ToMeasuredAt:
		b.doubtful.add(r.Market, r.Settlement)
	}
	if delete(a.Waiting, r.Meter); mayBeOlder {
		begins.Settled[r.Meter] = true
	}
}

// sumOf returns the sum in which a settlement counts, or nil.
func (b agreementBook) sumOf(a *agreement, market string, settlement uint64) *big.Int {
	switch {
	case a == nil:
	case b.sure.has(market, settlement):
		return &a.Sure
	case b.doubtful.has(market, settlement):
		return &a.Doubtful
	}
	return nil
}

// highest returns the highest ceiling that can hold for a time of measuring, or nil for none. It is that of the
// version of this time, or of a later one. After many versions the rules keep the first ceiling for longer.
func (a *agreement) highest(measuredAt int64) (most *big.Int) {
	for _, c := range slices.Backward(a.Versions) {
		if c.Amount == nil {
			return nil
		}
		if most == nil || c.Amount.Cmp(most) > 0 {
			most = c.Amount
		}
		if c.Since < measuredAt && len(a.Versions) <= oracle.MaxCeilings {
			break
		}
	}
	return most
}

// batched reports whether an agreement can have open spans, which have no receipt yet.
func (b agreementBook) batched(a *agreement) bool {
	for market := range a.Markets {
		if !b.realTime[market] {
			return true
		}
	}
	return false
}

// cut checks the used amount that a notice states.
func (b agreementBook) cut(r *fsm.NoticeReceipt) error {
	p := pair{r.Fact("payer"), r.Fact("provider")}
	a := b.rows[p]
	if a == nil {
		return fmt.Errorf("%v cuts units, and does not exist", p)
	}
	used, err := a.Corrections.usedIn(r)
	switch {
	case err != nil:
		return err
	case used.Cmp(&a.Sure) < 0 || used.Cmp(new(big.Int).Add(&a.Sure, &a.Doubtful)) > 0 && !b.batched(a):
		return fmt.Errorf("%v has used %v, but its settlements add up to %v", p, used, &a.Sure)
	case r.Fact("waiting") != "0":
		a.Waiting[r.Fact("meter")] = true
	}
	return nil
}

// compare compares each agreement of a state with the books. The gross of open spans comes from the state.
func (b agreementBook) compare(s *oracle.State) (err error) {
	open, count := b.openSpans(s), 0
	s.Agreements("", "", func(has oracle.Agreement) bool {
		p := pair{has.Payer, has.Provider}
		count++
		if err = cmp.Or(b.rows[p], new(agreement)).compare(has, open[p]); err != nil {
			err = fmt.Errorf("%v: %w", p, err)
		}
		return err == nil
	})
	return cmp.Or(err, differ("the number of agreements", count, len(b.rows)))
}

func (b agreementBook) openSpans(s *oracle.State) map[pair]fsm.Amount {
	open := map[pair]fsm.Amount{}
	for _, a := range b.rows {
		if b.batched(a) {
			s.Meters("", func(m oracle.Meter) bool {
				if p := (pair{m.Payer, m.Provider}); m.Span.Agreed && !m.Span.Rehearsal {
					open[p] = open[p].AddWrap(m.Span.Gross)
				}
				return true
			})
			break
		}
	}
	return open
}

func (a *agreement) compare(has oracle.Agreement, open fsm.Amount) error {
	if err := differ("its version", has.Version, len(a.Versions)); err != nil {
		return err
	}
	if err := a.Corrections.compare(has); err != nil {
		return err
	}
	var limit *big.Int
	if c := has.Ceiling(); c.Limited {
		limit = c.Amount.Big()
	}
	least := new(big.Int).Add(&a.Sure, open.Big())
	most := new(big.Int).Add(least, &a.Doubtful)
	if used := has.Used.Big(); used.Cmp(least) < 0 || used.Cmp(most) > 0 {
		return fmt.Errorf("it has used %v, but its settlements and open spans add up to at least %v and at most %v", used, least, most)
	}
	return differ("its ceiling", limit, a.Versions[len(a.Versions)-1].Amount)
}
