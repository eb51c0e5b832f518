package bench

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Defaults of a run with links.
const (
	DefaultFarClients = 64
	DefaultBlock      = 4 * time.Second
)

const (
	farTurns       = 3
	singlesPerTurn = 4
	// idleBlocks is the time for which idle traffic is counted, in blocks. One more passes before. By default it is
	// a minute, which includes one epoch and the renewal of each stream between the nodes.
	idleBlocks = 15
)

// FarEtcd is an etcd cluster with links between its members.
type FarEtcd struct {
	Version          string
	Leader, Follower Putter
	Links            *slowlink.Mesh
}

// A writer sends a client's next write to one member of a cluster. If the cluster has receipts, awaitFinal waits until
// that member returns the final one; otherwise it is nil.
type writer func(ctx context.Context, client int) (awaitFinal func() error, err error)

// A place is the leader or a follower of one cluster, with its samples.
type place struct {
	name    string
	write   writer
	figures *PlaceFigures

	writes, finals []time.Duration
}

// distance measures a committee whose nodes are far from each other, and etcd in turns with it.
func (r rig) distance(ctx context.Context) error {
	p := r.newIngestPhase("d", "")
	if err := p.register(ctx); err != nil {
		return err
	}
	d := &Distance{RoundTripMs: milliseconds(r.config.Link.RoundTrip), BitsPerSecond: r.config.Link.BitsPerSecond}
	if etcd := r.config.FarEtcd; etcd != nil {
		d.Etcd = &ClusterFigures{Version: etcd.Version}
	}
	if err := r.countIdle(ctx, d); err != nil {
		return err
	}
	baselines := p.sent.Load()
	if err := takeTurns(ctx, r.config, p.places(d)); err != nil {
		return err
	}
	after, err := r.watchers[r.leader].Status(ctx)
	if err != nil {
		return err
	}
	d.Tallyvault.LeaderChanged = after.Role != "leader"
	r.summary.Distance = d
	r.summary.Readings = int(p.sent.Load() - baselines)
	if err := p.awaitApplied(ctx, uint64(after.Index)); err != nil {
		return err
	}
	return p.countMissing(ctx)
}

// countIdle counts the traffic of both clusters while they get no requests.
func (r rig) countIdle(ctx context.Context, d *Distance) error {
	length := idleBlocks * r.config.For
	r.config.Progress.Printf("counting idle traffic for %v", length)
	links := map[*ClusterFigures]*slowlink.Mesh{&d.Tallyvault: r.cluster.links}
	if d.Etcd != nil {
		links[d.Etcd] = r.config.FarEtcd.Links
	}
	if err := wait.Sleep(ctx, r.config.For); err != nil {
		return err
	}
	for _, mesh := range links {
		mesh.TakeCounts()
	}
	if err := wait.Sleep(ctx, length); err != nil {
		return err
	}
	for figures, mesh := range links {
		figures.Idle = idleOf(mesh.TakeCounts(), length)
	}
	return nil
}

// places returns the places in the order of a turn.
func (p *phase) places(d *Distance) []*place {
	follower := (p.leader + 1) % len(p.watchers)
	atLeader := &place{name: "the leader", write: p.writerAt(p.leader), figures: &d.Tallyvault.Leader}
	atFollower := &place{name: "a follower", write: p.writerAt(follower), figures: &d.Tallyvault.Follower}
	etcd := p.config.FarEtcd
	if etcd == nil {
		return []*place{atLeader, atFollower}
	}
	return []*place{
		atLeader,
		{name: "etcd's leader", write: p.etcdWriter(etcd.Leader), figures: &d.Etcd.Leader},
		atFollower,
		{name: "a follower of etcd", write: p.etcdWriter(etcd.Follower), figures: &d.Etcd.Follower},
	}
}

// writerAt returns a writer of readings for one node. Each client has one meter.
func (p *phase) writerAt(node int) writer {
	only := &sender{urls: p.sender.urls[node : node+1], links: p.sender.links}
	return func(ctx context.Context, number int) (func() error, error) {
		reading, err := p.nextReading(ctx, p.fleet, number)
		if err != nil {
			return nil, err
		}
		v, _, err := only.post(ctx, reading, true)
		if err != nil {
			return nil, err
		}
		if v.accepted != reading.n {
			return nil, fmt.Errorf("a reading was not accepted: refused %v, %s", v.refused, v.why)
		}
		p.sent.Add(1)
		return func() error { return awaitReceipt(ctx, p.watchers[node], v.leaf) }, nil
	}
}

func awaitReceipt(ctx context.Context, node *client.Client, leaf uint64) error {
	ctx, cancel := context.WithTimeout(ctx, decidedWithin)
	defer cancel()
	_, err := node.Receipt(ctx, leaf)
	return err
}

// etcdWriter returns a writer that puts the bytes of readings.
func (p *phase) etcdWriter(to Putter) writer {
	meters := newFleet(p.fleet.market, "e", p.parties, p.config.Meters)
	return func(ctx context.Context, number int) (func() error, error) {
		reading, err := p.nextReading(ctx, meters, number)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, answerWithin)
		defer cancel()
		return nil, to.Put(ctx, number, [][]byte{bytes.TrimSpace(reading.body)})
	}
}

// nextReading signs the next reading of one meter.
func (p *phase) nextReading(ctx context.Context, f *fleet, meter int) (request, error) {
	signed, err := f.signShare(ctx, p.signer, meter, meter+1, 1, 1)
	if err != nil {
		return request{}, err
	}
	if len(signed) == 0 {
		return request{}, fmt.Errorf("a meter has sent all of its %d readings: choose a shorter time", maxPerMeter)
	}
	return signed[0], nil
}

// takeTurns measures at all places in turn, and sets their figures.
func takeTurns(ctx context.Context, c Config, places []*place) error {
	for turn := range farTurns {
		for _, at := range places {
			if err := at.measure(ctx, c, turn); err != nil {
				return fmt.Errorf("writing at %s: %w", at.name, err)
			}
			c.Progress.Printf("turn %d of %d at %s: %.0f writes a second", turn+1, farTurns, at.name, at.figures.Turns[turn])
		}
	}
	for _, at := range places {
		at.figures.WriteTrips = medianTrips(at.writes, c.Link.RoundTrip)
		at.figures.FinalTrips = medianTrips(at.finals, c.Link.RoundTrip)
		at.figures.WritesPerS = median(at.figures.Turns)
	}
	return nil
}

// measure runs one turn. The pauses differ, so that the single writes meet the timers of the nodes in all phases.
func (at *place) measure(ctx context.Context, c Config, turn int) error {
	step := c.For / 8 / (farTurns * singlesPerTurn)
	for i := range singlesPerTurn {
		if err := wait.Sleep(ctx, time.Duration(1+i*farTurns+turn)*step); err != nil {
			return err
		}
		if err := at.timeSingle(ctx); err != nil {
			return err
		}
	}
	rate, err := writesPerSecond(ctx, at.write, c.Clients, c.For)
	at.figures.Turns = append(at.figures.Turns, rate)
	return err
}

func (at *place) timeSingle(ctx context.Context) error {
	began := time.Now()
	awaitFinal, err := at.write(ctx, 0)
	if err != nil {
		return err
	}
	at.writes = append(at.writes, time.Since(began))
	if awaitFinal == nil {
		return nil
	}
	if err := awaitFinal(); err != nil {
		return fmt.Errorf("waiting for the final receipt: %w", err)
	}
	at.finals = append(at.finals, time.Since(began))
	return nil
}

// writesPerSecond lets each client send one write after the other. It adds up the rates of the clients, so that the time
// in which only the last ones wait does not count for all.
func writesPerSecond(ctx context.Context, write writer, clients int, length time.Duration) (float64, error) {
	rates := make([]float64, clients)
	group, ctx := errgroup.WithContext(ctx)
	began := time.Now()
	for number := range clients {
		group.Go(func() error {
			for writes := 1; time.Since(began) < length; writes++ {
				if _, err := write(ctx, number); err != nil {
					return err
				}
				rates[number] = float64(writes) / time.Since(began).Seconds()
			}
			return nil
		})
	}
	err := group.Wait()
	sum := 0.0
	for _, rate := range rates {
		sum += rate
	}
	return sum, err
}
