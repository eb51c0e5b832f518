package bench

import (
	"context"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client"
)

// The bench's meters measure 180 units an hour, far below their capacity, in intervals so
// short that thousands of readings fit into a week.
const (
	interval     = 10 * time.Second
	delta        = 500
	decimals     = 3
	capacity     = 1_000_000
	registration = 5 * time.Minute
)

// registerMeters registers a fleet's meters.
func (s *cluster) registerMeters(ctx context.Context, api *client.Client, p trial.Parties, f *fleet) error {
	var meters []fsm.MeterRow
	for _, id := range f.ids {
		meters = append(meters, fsm.MeterRow{
			Meter: id, Provider: p.Provider, Payer: p.Payer, Capacity: capacity,
			IntervalMs: interval.Milliseconds(), Decimals: decimals, CountsFrom: f.since.UnixMilli(),
		})
	}
	return s.RegisterMeters(ctx, api, f.market, meters)
}
