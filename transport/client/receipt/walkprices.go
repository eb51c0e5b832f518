package receipt

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/meanprice"
	"github.com/tallyvault/tallyvault/oracle"
)

// MeanPrice is the evidence for the unit price of a settlement in a price series.
type MeanPrice struct {
	// Lowest and Highest are those of the steps in the time of the settlement.
	Lowest, Highest uint64
	Oracles         []string // that attested some of these steps
	ByAdmins        bool     // the admins set some of them
	Agreed          bool     // the walk has an agreement with lines for the market
	Finding         string   // one of the constants below
}

// The findings about a mean price, from the best to the worst.
const (
	// MeanRecomputed means that the readings, the steps and the agreement give exactly this price.
	MeanRecomputed = "recomputed"
	// MeanWithin means only that it lies within the prices of the steps and of the agreement.
	MeanWithin = "within"
	// MeanBeforeSeries means that the settlement begins before the oldest notice of the walk, which is the admins'. If
	// it began the series, no receipt states the price of that time.
	MeanBeforeSeries = "before_series"
	// MeanPerhapsReturned means that it lies outside, as it may if the units were refunded or have waited. Those keep
	// an earlier price, and have a settlement with one reading.
	MeanPerhapsReturned = "perhaps_returned"
	// MeanOutside means that it lies outside, and that the walk does not explain this.
	MeanOutside = "outside"
)

// pricing has the receipts of a walk that explain mean prices.
type pricing struct {
	steps      []provenSteps
	gaps       []Proven
	agreements []Proven
}

type provenSteps struct {
	leaf uint64
	oracle.PricesChanged
}

func (p provenSteps) end() int64 {
	if len(p.Until) == 0 {
		return p.From
	}
	return p.Until[len(p.Until)-1]
}

// add keeps a receipt if it is one about prices, and reports whether it is.
func (e *pricing) add(p Proven) bool {
	switch b := p.Body.(type) {
	case *fsm.NoticeReceipt:
		if steps, is := b.Prices(); is {
			e.steps = append(e.steps, provenSteps{p.Leaf, steps})
			return true
		}
		if _, is := b.Gap(); is {
			e.gaps = append(e.gaps, p)
			return true
		}
	case *fsm.ThresholdReceipt:
		if b.Command == fsm.TypeSetAgreement.String() {
			e.agreements = append(e.agreements, p)
			return true
		}
	}
	return false
}

// explain adds the evidence for their prices to settlements whose readings are verified.
func (e *pricing) explain(settlements []WalkedSettlement) error {
	if len(e.steps) == 0 && len(e.gaps)+len(e.agreements) > 0 {
		return errors.New("the walk has an agreement or a gap, but no notice of prices")
	}
	slices.SortFunc(e.steps, func(a, b provenSteps) int { return cmp.Compare(b.leaf, a.leaf) })
	slices.SortFunc(e.agreements, func(a, b Proven) int { return cmp.Compare(b.Leaf, a.Leaf) })
	for i := range settlements {
		s := &settlements[i]
		if s.Restores != 0 { // it has the price of its original
			continue
		}
		notices, err := e.stepsOf(s)
		if err != nil {
			return fmt.Errorf("settlement %s: %w", fsm.NumberKey(s.Market, s.Settlement), err)
		}
		if len(notices) > 0 {
			s.Mean = meanOf(s, notices, e.linesOf(s), e.addGaps(s))
		}
	}
	return nil
}

// stepsOf returns the notices that give a settlement its steps, the newest first. A later notice replaces all steps
// after its beginning. Only the admins can begin a series.
func (e *pricing) stepsOf(s *WalkedSettlement) (notices []provenSteps, err error) {
	missing := s.ToMeasuredAt // the time up to which steps are missing
	hole := func(from int64) error {
		return fmt.Errorf("the notices of its prices have a hole from %s to %s", moment(max(from, s.FromMeasuredAt)), moment(missing))
	}
	mayBegin := true // whether the series may begin at that time
	for _, p := range e.steps {
		if p.Market != s.Market || p.leaf > s.Proven.Leaf || p.From > missing {
			continue
		}
		byAdmins := len(p.Oracles) == 0
		if p.From == missing {
			mayBegin = mayBegin || byAdmins
			continue
		}
		if p.end() < missing {
			return nil, hole(p.end())
		}
		if notices, missing = append(notices, p), p.From; missing <= s.FromMeasuredAt {
			return notices, nil
		}
		mayBegin = byAdmins
	}
	if !mayBegin {
		return nil, hole(0)
	}
	return notices, nil
}

// linesOf returns the lines for its market in each version of the agreement under which a reading of a settlement may
// have closed. A version without lines stands for the time before the first one.
func (e *pricing) linesOf(s *WalkedSettlement) (versions [][]oracle.Line) {
	for _, p := range e.agreements {
		b := p.Body.(*fsm.ThresholdReceipt)
		if b.Fact("payer") != s.Payer || b.Fact("provider") != s.Provider || p.Leaf > s.Proven.Leaf {
			continue
		}
		if versions = append(versions, linesIn(b, s.Market)); b.At < s.FromMeasuredAt {
			return versions
		}
	}
	return append(versions, nil)
}

// linesIn returns the lines for a market that the receipt of an agreement states.
func linesIn(b *fsm.ThresholdReceipt, market string) (lines []oracle.Line) {
	for _, f := range b.Facts {
		var l oracle.Line
		var price string
		if _, err := fmt.Sscan(f.Value, &l.Market, &l.From, &l.Until, &price); f.Name != "line" || err != nil || l.Market != market {
			continue
		}
		if own, err := strconv.ParseUint(price, 10, 64); err == nil {
			l.Priced, l.UnitPrice = true, own
		}
		lines = append(lines, l)
	}
	return lines
}

// addGaps adds the notices of its gaps to a settlement, and returns their prices.
func (e *pricing) addGaps(s *WalkedSettlement) (prices []uint64) {
	for _, p := range e.gaps {
		g, _ := p.Body.(*fsm.NoticeReceipt).Gap()
		if g.Meter == s.Meter && p.Leaf < s.Proven.Leaf && s.FromMeasuredAt < g.Until && g.Until <= s.ToMeasuredAt {
			s.Notices, prices = append(s.Notices, p), append(prices, g.UnitPrice)
		}
	}
	return prices
}

// meanOf judges the price of a settlement. others are the prices that its readings have besides those of the steps.
func meanOf(s *WalkedSettlement, notices []provenSteps, versions [][]oracle.Line, others []uint64) *MeanPrice {
	m, series := new(MeanPrice), oracle.Series{}
	for _, p := range slices.Backward(notices) {
		series, m.Oracles, m.ByAdmins = series.With(p.Prices), append(m.Oracles, p.Oracles...), m.ByAdmins || len(p.Oracles) == 0
	}
	m.Oracles = slices.Compact(slices.Sorted(slices.Values(m.Oracles)))
	_, steps := series.Between(s.FromMeasuredAt, s.ToMeasuredAt)
	prices := oracle.PricesOf(s.Market, 0, steps).UnitPrices
	m.Lowest, m.Highest = slices.Min(prices), slices.Max(prices)
	prices = append(prices, others...)
	for _, l := range slices.Concat(versions...) {
		m.Agreed, prices = true, append(prices, 0, l.UnitPrice) // time outside of its dates has no price
	}
	switch {
	case s.FromMeasuredAt < series.Start:
		m.Finding = MeanBeforeSeries
	case slices.ContainsFunc(versions, func(lines []oracle.Line) bool { return s.follows(oracle.NewTariff(s.Market, 0, series, lines)) }):
		m.Finding = MeanRecomputed
	case slices.Min(prices) <= s.UnitPrice && s.UnitPrice <= slices.Max(prices):
		m.Finding = MeanWithin
	case len(s.Evidence) == 1:
		m.Finding = MeanPerhapsReturned
	default:
		m.Finding = MeanOutside
	}
	return m
}

// follows reports whether the readings of the settlement give its price under a tariff.
func (s *WalkedSettlement) follows(tariff oracle.Tariff) bool {
	readings := make([]meanprice.Reading, len(s.Evidence))
	for i, r := range s.Evidence {
		readings[i] = meanprice.Reading{Number: s.Readings.List[i].Number, Register: r.Register, MeasuredAt: r.MeasuredAt}
	}
	return meanprice.CheckMean(s.SettlementReceipt, meanprice.Parts(s.SettlementReceipt, readings, tariff)) == nil
}
