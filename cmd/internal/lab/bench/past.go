package bench

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"golang.org/x/sync/errgroup"

	nodes "github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// dayBlocks is the number of blocks that a day of a past takes. Heights count no more of a jump of the clock.
const dayBlocks = 15

// A past is a cluster whose meters have sent a reading a day for whole months, each settled by itself.
type past struct {
	*cluster
	parties trial.Parties
	fleet   *fleet
	month   time.Time // the beginning of the last one
	number  uint64    // of the newest reading
	votes   uint64    // nonce of the oracles' newest
}

// newPast founds a cluster and runs its nodes in this process, with a clock that jumps from day to day. They follow
// rules 1, so that every release can continue with their directories.
func newPast(ctx context.Context, c Config, months int) (*past, error) {
	g, err := genesis.Preset(genesis.ProfileTrial)
	if err != nil {
		return nil, err
	}
	year, month, _ := time.Now().UTC().Date()
	end := time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
	began := end.AddDate(0, -months, 0)
	g.Profile, g.CreatedAt, g.EpochBlocks, g.Markets = genesis.ProfileCustom, began.UnixMilli(), dayBlocks, g.Markets[:1]
	g.Markets[0].DisputeWindowBlocks = dayBlocks - 1
	p := &past{month: end.AddDate(0, -1, 0)}
	if p.cluster, err = found(c, g); err != nil {
		return nil, err
	}
	nodes := new(innerNodes)
	nodes.now.Store(g.CreatedAt)
	p.Clock = nodes.clock
	err = nodes.run(ctx, p.Committee, func(ctx context.Context) error {
		if p.parties, err = p.RegisterParties(ctx, nodes, "bench"); err != nil {
			return err
		}
		// A reading makes the leaves of its settlement and of the release.
		p.fleet = newFleet(settleMarket, "p", p.parties, max(cmp.Or(c.Leaves, defaultMonth)/(2*30), 1))
		p.fleet.since = began
		err := p.RegisterMeters(ctx, nodes, settleMarket, p.fleet.rows(p.parties))
		for day := began.Add(time.Hour); day.Before(end) && err == nil; day = day.AddDate(0, 0, 1) {
			c.Progress.Show("making the past: " + day.Format(time.DateOnly))
			err = errors.Join(nodes.jumpTo(ctx, day), p.day(ctx, nodes, day))
		}
		return cmp.Or(err, nodes.jumpTo(ctx, end.Add(-time.Hour)))
	})
	p.Clock = nil
	for _, n := range p.nodes { // the program under measurement makes its own
		err = errors.Join(err, os.Remove(filepath.Join(n.dir, "statements.db")), os.RemoveAll(filepath.Join(n.dir, "audited")))
	}
	return p, err
}

// day sends a reading of each meter, and the votes of all oracles.
func (p *past) day(ctx context.Context, to trial.Submitter, now time.Time) error {
	signer := func(key ed25519.PrivateKey) command.Signer {
		return command.Signer{Key: key, Cluster: p.Genesis.Cluster}
	}
	for from := 0; from < len(p.fleet.ids); from += fsm.MaxReadings {
		var readings []command.Reading
		for i := from; i < min(from+fsm.MaxReadings, len(p.fleet.ids)); i++ {
			readings = append(readings, p.fleet.reading(i))
		}
		e, err := signTogether(signer(p.parties.Key), readings, now)
		if err != nil {
			return err
		}
		signed, err := command.Parse(e)
		if err == nil {
			_, err = to.Submit(ctx, e)
		}
		if err != nil {
			return err
		}
		var identities []oracle.Identity
		for _, r := range signed.Readings() {
			identities = append(identities, oracle.Identity(r.Identity))
		}
		all := fsm.AttestedRange{From: p.number + 1, To: p.number + uint64(len(readings)), Hash: oracle.RangeHash(identities)}
		p.number, p.votes = all.To, p.votes+1
		for _, key := range p.Oracles {
			if e, err = signer(key).Build(&fsm.Attest{Market: settleMarket, Ranges: []fsm.AttestedRange{all}}, "0", p.votes, now, time.Hour); err == nil {
				_, err = to.Submit(ctx, e)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// innerNodes run in this process, without an API, and with a clock that stands.
type innerNodes struct {
	all []*nodes.Node
	now atomic.Int64 // unix ms
}

func (in *innerNodes) clock() time.Time { return time.UnixMilli(in.now.Load()) }

// run calls do while the nodes run.
func (in *innerNodes) run(ctx context.Context, c *trial.Committee, do func(context.Context) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	group, ctx := errgroup.WithContext(ctx)
	for _, seat := range c.Seats {
		keys, err := nodedir.Open(seat.Dir, nil)
		if err == nil {
			_, err = keys.Adopt(c.Genesis)
		}
		if err != nil {
			return err
		}
		n, err := nodes.New(nodes.Config{
			Dir: seat.Dir, Genesis: c.Genesis, NodeKey: keys.Node.Ed25519(), CosignerKey: keys.Cosigner.Ed25519(), SealingKey: keys.Sealing.Seed,
			Clock: in.clock, SnapshotThreshold: 1, SnapshotInterval: time.Second,
		})
		if err != nil {
			return err
		}
		in.all = append(in.all, n)
		group.Go(func() error { return n.Run(ctx) })
	}
	err := poll(ctx, pollClosed, func() (bool, error) { return in.all[0].Ready() == nil, in.all[0].Ready() })
	if err == nil {
		err = do(ctx)
	}
	stop()
	return errors.Join(err, group.Wait())
}

// jumpTo sets the clock, and waits until all that is due then is done.
func (in *innerNodes) jumpTo(ctx context.Context, moment time.Time) error {
	in.now.Store(moment.UnixMilli())
	return poll(ctx, 2*time.Millisecond, func() (bool, error) {
		view := in.all[0].View()
		for _, n := range in.all {
			if view.Median() < moment.UnixMilli() {
				n.Tick()
			}
		}
		return view.Median() >= moment.UnixMilli() && !view.DueNow(), errors.New("the committee's time is behind")
	})
}

// Submit implements [trial.Submitter], without the outcome.
func (in *innerNodes) Submit(ctx context.Context, e envelope.Envelope) (none client.Outcome, err error) {
	c, err := command.Parse(e)
	if err != nil {
		return none, err
	}
	answers, err := in.all[0].Submit(ctx, []*fsm.Command{c})
	if err == nil {
		err = answers[0].Err
	}
	if err != nil {
		return none, err
	}
	refusal := answers[0].Refusal
	if refusal == nil {
		refusal = answers[0].Outcome.Refusal
	}
	if refusal != nil {
		return none, refusal
	}
	return none, nil
}
