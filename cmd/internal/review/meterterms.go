package review

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
)

// NoAgreement describes the successor of a meter that leaves its agreement.
func NoAgreement(payer, provider, market string) string {
	return fmt.Sprintf("%s has no agreement for market %s, so successors are paid at the market's price, without a ceiling",
		quoted.Name(payer+"/"+provider), quoted.Name(market))
}

// warnOfNewMeters names what would stop the payments of new meters, or take them out of an agreement.
func (r *reviewer) warnOfNewMeters(k MeterComparison, rows []fsm.MeterChange) {
	hasAgreement := map[[2]string]bool{}
	for deal := range k.agreed {
		hasAgreement[[2]string{deal[0], deal[1]}] = true
	}
	var texts []string
	var before api.Meter // a successor follows the row of its predecessor
	for _, ch := range rows {
		m, known := k.meters[ch.Meter]
		if !known && ch.Payer != nil && ch.Provider != nil && ch.Market != nil {
			deal := [3]string{*ch.Payer, *ch.Provider, *ch.Market}
			switch _, isAgreed := k.agreed[deal]; {
			case k.agreed.Leaves(before, deal):
				texts = append(texts, NoAgreement(deal[0], deal[1], deal[2]))
			case !isAgreed && hasAgreement[[2]string{deal[0], deal[1]}]:
				texts = append(texts, Uncovered(deal[0]+"/"+deal[1], deal[2]))
			}
			if market, exists := k.markets[deal[2]]; exists && len(market.Oracles) == 0 {
				texts = append(texts, NoOracle(deal[2]))
			}
			if text := PriceBeforeSeries(k.money, before, k.markets[before.Market], k.markets[deal[2]]); text != "" {
				texts = append(texts, text)
			}
		}
		before = api.Meter{}
		if handsOver(ch, m) {
			before = m
		}
	}
	slices.Sort(texts)
	for _, text := range words.FirstOf(slices.Compact(texts), words.ShownProblems) {
		r.add(Warning, "%s", text)
	}
}

// handsOver reports whether a change ends a meter for its successor.
func handsOver(ch fsm.MeterChange, m api.Meter) bool {
	return m.Base != nil && ch.Until != nil && *ch.Until == MovedEnd(m)
}

// capacities returns the capacity of a meter before and after a change, in the unit of its present market. Both are zero
// if the next market has a unit of another kind.
func (k MeterComparison) capacities(ch fsm.MeterChange, m api.Meter) (before, after *big.Rat) {
	size, isAlike := sizeOf(k.Units[*cmp.Or(ch.Market, &m.Market)], m.Unit)
	if !isAlike {
		return new(big.Rat), new(big.Rat)
	}
	after = scaled(*cmp.Or(ch.Capacity, new(uint64(m.Capacity))), *cmp.Or(ch.Decimals, &m.Decimals))
	return scaled(uint64(m.Capacity), m.Decimals), after.Mul(after, size)
}

// cautionCapacities names the capacity that jumps most, and counts the others.
func (r *reviewer) cautionCapacities(k MeterComparison, rows []fsm.MeterChange) {
	var worst string
	var jumps uint64
	var farthest *big.Rat
	for _, ch := range rows {
		before, after := k.capacities(ch, k.meters[ch.Meter])
		factor := jump(before, after)
		if factor == "" || after.Sign() == 0 { // the cluster refuses that
			continue
		}
		jumps++
		if d := distance(before, after); farthest == nil || d.Cmp(farthest) > 0 {
			farthest, worst = d, fmt.Sprintf("the new capacity of meter %s is %s the old one. %s.", ch.Meter, factor, checkUnit)
		}
	}
	if jumps > 1 {
		worst += fmt.Sprintf(" In all, the capacities of %s change by over a factor of %d.", phrase.Count(jumps, "meter"), usualFactor)
	}
	if jumps > 0 {
		r.add(Caution, "%s", worst)
	}
}

// subjectsOfTerms has the terms of a meter whose names do not fit a sentence.
var subjectsOfTerms = map[string]string{"until": "end", "counts from": "first counted time", "highest": "highest register"}

// changesOf returns the changes of one meter for a headline, its capacity first.
func (k MeterComparison) changesOf(ch fsm.MeterChange) (changes brief.Changes) {
	m, known := k.meters[ch.Meter]
	if !known {
		return changes
	}
	before, after := k.capacities(ch, m)
	for _, row := range k.changedTerms(WithoutEqual(ch, m), m) {
		c, at := statedChange(row[1:]), len(changes.List)
		if order := after.Cmp(before); c.Subject == "capacity" && order != 0 {
			c.Verb, at = verbOf(order), 0
		}
		c.Subject = cmp.Or(subjectsOfTerms[c.Subject], c.Subject) + " of meter " + quoted.Name(m.Meter)
		changes.List = slices.Insert(changes.List, at, c)
	}
	return changes
}
