package bench

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// shortWindow is the dispute window, in blocks of a second, of readings that are settled
// only to lengthen the journal. Phase settle must count its settlements before the last
// one is released, so the window cannot be much shorter.
const shortWindow = 10

// emptiedWithin bounds the wait until no reading is open and every settlement released.
const emptiedWithin = 15 * time.Minute

// lengthen settles readings until the journal has the configured length. Unless the state
// is to be held, it then becomes as small again as before the first phase. Otherwise the
// cost of a long journal could not be told from that of a large state.
func (p *phase) lengthen(ctx context.Context) error {
	if p.config.Hold {
		return p.withAgents(ctx, []string{settleMarket}, func() error { return p.grow(ctx) })
	}
	return p.withAgents(ctx, []string{ingestMarket, settleMarket}, func() error {
		if err := p.grow(ctx); err != nil {
			return err
		}
		return p.awaitEmpty(ctx)
	})
}

// grow settles readings until the journal is long enough. A settled reading makes two
// leaves, itself and the receipt, and a third when it is released.
func (p *phase) grow(ctx context.Context) error {
	each := 3
	if p.config.Hold {
		each = 2
	}
	for {
		leaves, err := p.leaves(ctx)
		if err != nil || leaves >= uint64(p.config.Leaves) {
			return err
		}
		t, err := p.signAndSend(ctx, MaxFor, min(window, (p.config.Leaves-int(leaves))/each+1))
		if err != nil {
			return err
		}
		if t.accepted == 0 {
			return fmt.Errorf("the journal remains at %d leaves", leaves)
		}
	}
}

// awaitEmpty waits until no reading is open and no settlement held.
func (p *phase) awaitEmpty(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, emptiedWithin)
	defer cancel()
	for _, market := range []string{ingestMarket, settleMarket} {
		err := poll(ctx, time.Second, func() (bool, error) { return p.isEmpty(ctx, market) })
		if err != nil {
			return fmt.Errorf("waiting for a small state: %w", err)
		}
	}
	return nil
}

// isEmpty reports whether a market holds nothing. If not, the error names its contents.
func (p *phase) isEmpty(ctx context.Context, market string) (bool, error) {
	row, err := marketOf(ctx, p.watchers[p.leader], market)
	if err != nil {
		return false, err
	}
	closed, err := closedUpTo(ctx, p.watchers[p.leader], market)
	if err != nil {
		return false, err
	}
	page, err := client.Read(ctx, p.watchers[p.leader], api.GetSettlements, url.Values{"market": {market}, "limit": {"1"}})
	if err != nil {
		return false, err
	}
	open, held := uint64(row.LastReading)-closed, len(page.Settlements) > 0 // a released settlement is not listed
	p.config.Progress.Show(fmt.Sprintf("%s: %d readings open, settlements held: %v", market, open, held))
	return open == 0 && !held, fmt.Errorf("market %s has %d readings open, settlements held: %v", market, open, held)
}
