//go:build system && linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// tariff is a price that became valid after one time and not later than another.
type tariff struct {
	price     uint64
	after, by int64 // unix ms
}

// changeMarket replaces the market's row from the next epoch but one on, and waits for that.
func (s *season) changeMarket(mode string, batch, expiry, price uint64) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), readyWithin)
	defer cancel()
	row := s.committee.Genesis.Markets[0]
	row.Mode, row.BatchIntervalBlocks, row.ExpiryBlocks, row.UnitPrice = mode, batch, expiry, price
	status, err := s.watchers[0].Status(ctx)
	if err == nil {
		err = s.committee.SubmitAsAdmins(ctx, s.watchers[0], &fsm.SetMarket{Market: row, ActivationEpoch: uint64(status.Epoch) + 2})
	}
	if err != nil {
		s.t.Fatal(err)
	}
	next := tariff{price: price, after: status.Now}
	rig.AwaitWithin(s.t, readyWithin, "the market changes", func() error {
		before, err := s.watchers[0].Status(ctx)
		var list api.Markets
		if err == nil {
			err = s.watchers[0].Get(ctx, "/v1/markets", nil, &list)
		}
		if err != nil {
			return err
		}
		if uint64(list.Markets[0].UnitPrice) != price {
			next.after = before.Now
			return errors.New("the old row is valid")
		}
		status, err = s.watchers[0].Status(ctx)
		return err
	})
	next.by = status.Now
	s.tariffs = append(s.tariffs, next)
}

// checkPrice checks that a settlement has the lowest price that was valid while its units were
// delivered.
func (s *season) checkPrice(b *fsm.SettlementReceipt) error {
	early := s.lowestPrice(b, func(t tariff) int64 { return t.after })
	late := s.lowestPrice(b, func(t tariff) int64 { return t.by })
	if b.UnitPrice != early && b.UnitPrice != late {
		return fmt.Errorf("settlement %d of meter %s has the price %d, want %d or %d", b.Settlement, b.Meter, b.UnitPrice, early, late)
	}
	return nil
}

func (s *season) lowestPrice(b *fsm.SettlementReceipt, since func(tariff) int64) uint64 {
	lowest := uint64(math.MaxUint64)
	for i, t := range s.tariffs {
		if since(t) <= b.ToMeasuredAt && (i+1 == len(s.tariffs) || since(s.tariffs[i+1]) > b.FromMeasuredAt) {
			lowest = min(lowest, t.price)
		}
	}
	return lowest
}
