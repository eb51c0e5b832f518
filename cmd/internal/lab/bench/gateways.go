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

// A timetable numbers the half hours of a fleet. In each of them, all registers rise by the same amount.
type timetable struct {
	since time.Time // when all registers were zero
}

func (t timetable) timeOf(number int) time.Time {
	return t.since.Add(time.Duration(number) * realInterval)
}

func (t timetable) registerAt(at time.Time) uint64 {
	return uint64(at.Sub(t.since)/realInterval) * delta
}

// measurements returns the readings of some meters at a time.
func (t timetable) measurements(meters []string, at time.Time) []outbox.Measurement {
	list := make([]outbox.Measurement, len(meters))
	for i, meter := range meters {
		list[i] = outbox.Measurement{Market: settleMarket, Meter: meter, Register: t.registerAt(at), MeasuredAt: at, ClockSync: "ntp", MeterStatus: "ok"}
	}
	return list
}

// A gateway is a provider that sends the readings of its meters through an outbox, as "energy gateway" does.
type gateway struct {
	timetable
	parties trial.Parties
	meters  []string
	client  *client.Client
	outbox  *outbox.Outbox
}

// newGateway registers a provider with so many meters. The meters have a start, so their first readings count.
func (s *cluster) newGateway(ctx context.Context, to trial.Submitter, t timetable, meters int) (g *gateway, err error) {
	g = &gateway{timetable: t}
	if g.parties, err = s.RegisterParties(ctx, to, "bench"); err != nil {
		return nil, err
	}
	for i := range meters {
		g.meters = append(g.meters, fmt.Sprintf("b%s-%07d", g.parties.Suffix, i))
	}
	for part := range slices.Chunk(g.meters, fsm.MaxMetersPerCommand) {
		if err := s.SubmitAsAdmins(ctx, to, g.registration(part)); err != nil {
			return nil, fmt.Errorf("registering meters: %w", err)
		}
	}
	return g, nil
}

// open opens the gateway's outbox.
func (g *gateway) open(j jobs, seen *stages) (err error) {
	if g.client, err = j.Client(g.parties.Key, j.URLs...); err != nil {
		return err
	}
	g.outbox, err = outbox.Open(outbox.Config{
		Path: filepath.Join(j.config.Dir, g.parties.Provider+".outbox"), Capacity: uint64(4 * len(g.meters)), OnChange: seen.add,
		Cluster: g.client, Provider: g.parties.Provider, Signer: command.Signer{Key: g.parties.Key, Cluster: j.Genesis.Cluster},
	})
	return err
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

// report stores the readings of some meters at a time.
func (g *gateway) report(meters []string, at time.Time) error {
	for part := range slices.Chunk(meters, storedTogether) {
		if err := g.outbox.Store(g.measurements(part, at)...); err != nil {
			return err
		}
	}
	return nil
}
