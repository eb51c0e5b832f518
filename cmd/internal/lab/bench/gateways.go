package bench

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

// storedTogether is the most measurements that a gateway writes in one transaction.
const storedTogether = 1024

// A gateway is a provider that sends the readings of its meters through an outbox, as "energy gateway" does.
type gateway struct {
	parties trial.Parties
	meters  []string
	since   time.Time // when all registers were zero
	client  *client.Client
	outbox  *outbox.Outbox
}

// newGateway registers a provider with so many meters, and opens its outbox. The meters have a start, so their first
// readings count.
func (j jobs) newGateway(ctx context.Context, meters int, seen *stages) (g *gateway, err error) {
	g = &gateway{since: time.Now().Add(-2 * realInterval)}
	if g.parties, err = j.RegisterParties(ctx, j.watchers[0], "bench"); err != nil {
		return nil, err
	}
	for i := range meters {
		g.meters = append(g.meters, fmt.Sprintf("b%s-%07d", g.parties.Suffix, i))
	}
	for part := range slices.Chunk(g.meters, fsm.MaxMetersPerCommand) {
		if err := j.SubmitAsAdmins(ctx, j.watchers[0], g.registration(part)); err != nil {
			return nil, fmt.Errorf("registering meters: %w", err)
		}
	}
	if g.client, err = j.Client(g.parties.Key, j.URLs...); err != nil {
		return nil, err
	}
	g.outbox, err = outbox.Open(outbox.Config{
		Path: filepath.Join(j.config.Dir, g.parties.Provider+".outbox"), Capacity: uint64(2 * meters), OnChange: seen.add,
		Cluster: g.client, Provider: g.parties.Provider, Signer: command.Signer{Key: g.parties.Key, Cluster: j.Genesis.Cluster},
	})
	return g, err
}

// registration returns the command that registers some of the meters.
func (g *gateway) registration(meters []string) *fsm.SetMeters {
	row := fsm.MeterChange{
		Market: new(settleMarket), Provider: &g.parties.Provider, Payer: &g.parties.Payer, Decimals: new(uint8(decimals)),
		Capacity: new(uint64(capacity)), IntervalMs: new(realInterval.Milliseconds()), CountsFrom: new(g.since.UnixMilli()), Start: new(uint64(0)),
	}
	all := new(fsm.SetMeters)
	for _, row.Meter = range meters {
		all.Meters = append(all.Meters, row)
	}
	return all
}

// run sends and receives until ctx ends, and then closes the gateway.
func (g *gateway) run(ctx context.Context) error {
	defer g.client.Close()
	defer g.outbox.Close() //nolint:errcheck // every change is on disk
	return g.outbox.Run(ctx)
}

// report stores the first or second reading of some meters.
func (g *gateway) report(meters []string, number int) error {
	for part := range slices.Chunk(meters, storedTogether) {
		list := make([]outbox.Measurement, len(part))
		for i, meter := range part {
			list[i] = outbox.Measurement{
				Market: settleMarket, Meter: meter, Register: uint64(number) * delta, MeasuredAt: g.since.Add(time.Duration(number) * realInterval),
				ClockSync: "ntp", MeterStatus: "ok",
			}
		}
		if err := g.outbox.Store(list...); err != nil {
			return err
		}
	}
	return nil
}
