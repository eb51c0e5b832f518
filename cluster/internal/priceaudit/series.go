package priceaudit

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// priceNotices returns the notices prices of an entry.
func priceNotices(result *fsm.Result) (notices []fsm.Receipt) {
	for _, r := range result.Receipts {
		if b, is := r.Body.(*fsm.NoticeReceipt); is && b.Event == fsm.NoticePrices {
			notices = append(notices, r)
		}
	}
	return notices
}

// followSeries pairs the notices prices with the accepted commands, and compares the result with the state.
func (e *entry) followSeries(applied *fsm.Entry) (err error) {
	changed := map[string]bool{}
	for i, o := range e.result.Outcomes {
		if e.leaf = o.Leaf; o.Refusal != nil {
			continue
		}
		switch b := applied.Commands[i].Body().(type) {
		case *fsm.SetPrices:
			changed[b.Market], err = true, e.set(oracle.Prices(b.PriceSteps))
		case *fsm.AttestPrices:
			changed[b.Market], err = true, e.attest(applied.Commands[i], oracle.Prices(b.PriceSteps), o)
		}
		if err != nil {
			return err
		}
	}
	if len(e.notices) > 0 {
		e.leaf = e.notices[0].Leaf
		return errors.New("no command of its entry explains the notice prices")
	}
	e.leaf = e.result.FirstLeaf
	for _, id := range slices.Sorted(maps.Keys(changed)) {
		if has, want := e.view.Oracle().Series(id), e.series(id); has.Start != want.Start || !slices.Equal(has.Steps, want.Steps) {
			return fmt.Errorf("the series of market %s is not the one that its notices give", id)
		}
	}
	return nil
}

// nextNotice takes the next notice, which must be about a market, and must leave no hole in its series.
func (e *entry) nextNotice(id string) (oracle.PricesChanged, error) {
	if len(e.notices) == 0 {
		return oracle.PricesChanged{}, fmt.Errorf("the command changes the series of market %s without a notice prices", id)
	}
	next := e.notices[0]
	e.leaf, e.notices = next.Leaf, e.notices[1:]
	p, ok := next.Body.(*fsm.NoticeReceipt).Prices()
	if !ok || p.Market != id {
		return p, fmt.Errorf("the notice prices is malformed, or not about market %s", id)
	}
	if series := e.series(id); series.Awaits(p.From) {
		return p, fmt.Errorf("the prices of market %s have a hole from %d to %d", id, series.PricedUntil(), p.From)
	}
	return p, nil
}

// set checks the notice of the admins' command.
func (e *entry) set(signed oracle.Prices) error {
	p, err := e.nextNotice(signed.Market)
	if err != nil {
		return err
	}
	m := cmp.Or(e.Markets[p.Market], new(market))
	if len(signed.Until) == 0 && m.Series.Awaits(signed.From) { // it only changes the highest price
		signed.From = m.Series.PricedUntil()
	}
	if len(p.Oracles) > 0 || p.From != signed.From || !slices.Equal(p.Steps(), signed.Steps()) {
		return fmt.Errorf("the notice has other prices of market %s than the admins have signed", p.Market)
	}
	m.extend(p.Prices)
	m.Votes = nil
	e.Markets[p.Market], e.replaced = m, append(e.replaced, p.Prices)
	return nil
}

// attest keeps a vote, and checks its notice if it has extended the series.
func (e *entry) attest(c *fsm.Command, vote oracle.Prices, o fsm.Outcome) error {
	m := e.Markets[vote.Market]
	key, known := e.view.Key(c.KeyIDs[0])
	if m == nil || !known {
		return fmt.Errorf("the vote on prices has an unknown key, or no notice has begun a series in market %s", vote.Market)
	}
	if m.Votes == nil {
		m.Votes = map[string]oracle.Prices{}
	}
	m.Votes[key.Principal] = vote
	end := m.Series.PricedUntil()
	if slices.Contains(o.Result, fsm.Field{Name: "priced_until", Value: fmt.Sprint(end)}) {
		return nil
	}
	p, err := e.nextNotice(vote.Market)
	if err != nil {
		return err
	}
	if p.From != end || len(p.Until) == 0 || len(p.Oracles) == 0 {
		return fmt.Errorf("the notice of a vote lacks steps or oracles, or does not begin at the end of the series of market %s", p.Market)
	}
	for _, name := range p.Oracles {
		if !covers(m.Votes[name], p.Prices) {
			return fmt.Errorf("the notice has other prices of market %s than oracle %s has signed", p.Market, name)
		}
	}
	m.extend(p.Prices)
	return nil
}

// covers reports whether a vote states the same prices as a notice, for all of its time.
func covers(vote, notice oracle.Prices) bool {
	until, _ := oracle.SameUntil(vote.Steps(), notice.Steps(), notice.From)
	return vote.From <= notice.From && until == notice.Until[len(notice.Until)-1]
}

func (m *market) extend(p oracle.Prices) {
	if m.Series = m.Series.With(p); len(m.Series.Steps) >= oracle.MaxSteps-1 { // a merged step may join its neighbour
		m.Merged = max(m.Merged, m.Series.Steps[0].Until)
	}
}
