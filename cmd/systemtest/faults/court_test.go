//go:build system && linux

package faults

import (
	"context"
	"fmt"
	"net/url"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// The drill of disputes has a second market, in which nobody decides anything.
const (
	silent        = "silent"
	silentWindow  = 10 // heights
	kWh           = 1_000
	delivers      = 400 * kWh // each meter, for 10,000 with a fee of 100
	providerFunds = 1_000
	laterFunds    = 20_000 // for each provider, when the disputes are over
)

// court is a committee whose payers and providers dispute settlements.
type court struct {
	*testbed
	api      *client.Client
	lawsuits []*lawsuit
	votes    uint64 // nonce of the oracles' last attestations
}

// party is a principal who signs commands.
type party struct {
	name   string
	signer command.Signer
	nonces [16]uint64 // by lane
}

// lawsuit is a claim with the parties and settlements that it concerns.
type lawsuit struct {
	claim
	market          string
	payer, provider *party
	site            *site
	settlements     []api.Settlement
	disputes        []uint64
}

func newCourt(t *testing.T) *court {
	t.Helper()
	c := &court{testbed: newTestbedOn(t, nil, nil, func(g *genesis.Genesis) {
		g.BlockMs, g.EpochBlocks = 200, 5
		row := &g.Markets[0]
		row.DisputeBond, row.DisputeWindowBlocks = 30, 1_000_000
		quick := *row
		quick.Market, quick.DisputeEpochs, quick.DisputeWindowBlocks = silent, 1, silentWindow
		g.Markets = append(g.Markets, quick)
	})}
	var err error
	if c.api, err = c.committee.Client(c.committee.Admins[0], c.committee.URLs...); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.api.Close)
	return c
}

// sign signs a command on a lane. Commands that are sent at the same time need different lanes.
func (c *court) sign(p *party, lane int, body any) envelope.Envelope {
	c.t.Helper()
	p.nonces[lane]++
	e, err := p.signer.Build(body, fmt.Sprint(lane), p.nonces[lane], time.Now(), time.Hour)
	if err != nil {
		c.t.Fatal(err)
	}
	return e
}

func (c *court) signAsAdmins(body any) envelope.Envelope {
	c.t.Helper()
	e, err := c.committee.SignAsAdmins(body)
	if err != nil {
		c.t.Fatal(err)
	}
	return e
}

// found registers the parties and meters of some claims, and settles what the meters deliver.
// Round keeps the names apart.
func (c *court) found(market, round string, claims ...claim) []*lawsuit {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), readyWithin)
	defer cancel()
	suits := make([]*lawsuit, len(claims))
	var group errgroup.Group
	for i, one := range claims {
		suits[i] = &lawsuit{claim: one, market: market}
		group.Go(func() error { return c.deliver(ctx, suits[i], one.name+"-"+round) })
	}
	err := group.Wait()
	if err == nil {
		err = c.vote(ctx, suits)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	newest := c.newestSettlements(market)
	for _, l := range suits {
		for _, d := range l.site.counters {
			l.settlements = append(l.settlements, newest[d.name])
		}
	}
	c.lawsuits = append(c.lawsuits, suits...)
	return suits
}

// register registers a principal with some money.
func (c *court) register(ctx context.Context, name, role string, funds uint64) (*party, error) {
	key, err := c.committee.RegisterPrincipal(ctx, c.api, name, role)
	if err == nil {
		err = c.committee.SubmitAsAdmins(ctx, c.api, trial.Deposit(role+"/"+name, funds, name))
	}
	return &party{name: name, signer: command.Signer{Key: key, Cluster: c.committee.Genesis.Cluster}}, err
}

// deliver registers the parties and meters of a lawsuit, and sends two readings of each meter.
func (c *court) deliver(ctx context.Context, l *lawsuit, name string) (err error) {
	if l.payer, err = c.register(ctx, name+"-payer", genesis.RolePayer, l.funds); err != nil {
		return err
	}
	if l.provider, err = c.register(ctx, name+"-provider", genesis.RoleProvider, providerFunds); err != nil {
		return err
	}
	l.site = &site{market: l.market, api: c.api, signer: l.provider.signer}
	var rows []fsm.MeterRow
	for _, meter := range meterNames(name, l.meters) {
		d := &counter{name: meter, register: firstRegister}
		l.site.counters = append(l.site.counters, d)
		l.site.measure(d, time.Now().Add(-2*time.Hour), 0, 0)
		l.site.measure(d, time.Now().Add(-time.Hour), delivers, 0)
		rows = append(rows, fsm.MeterRow{
			Meter: meter, Provider: l.provider.name, Payer: l.payer.name, Capacity: capacity, IntervalMs: halfHour.Milliseconds(), Decimals: decimals, CountsFrom: 1,
		})
	}
	if err := c.committee.RegisterMeters(ctx, c.api, l.market, rows); err != nil {
		return err
	}
	return l.site.send(ctx)
}

// vote accepts all open readings with the votes of a quorum, which also excludes the units of
// the lawsuits. They all belong to one market.
func (c *court) vote(ctx context.Context, suits []*lawsuit) error {
	market := suits[0].market
	open, err := c.api.OpenReadings(ctx, market, 0, url.Values{"limit": {"1000"}, "consistency": {"linearizable"}})
	if err != nil {
		return err
	}
	excluded := map[string]uint64{}
	for _, l := range suits {
		for _, d := range l.site.counters {
			excluded[d.name] = l.excluded
		}
	}
	votes := &fsm.Attest{Market: market}
	var identities []oracle.Identity
	for _, r := range open.Readings.Readings {
		id, err := envelope.ParseIdentity(r.Identity)
		if err != nil {
			return err
		}
		identities = append(identities, oracle.Identity(id))
		if units := excluded[r.Meter]; units > 0 && uint64(*r.Register) > firstRegister {
			votes.Exclusions = append(votes.Exclusions, fsm.Exclusion{Number: uint64(r.Number), Total: units, Reason: "rate"})
		}
	}
	last := uint64(open.Last)
	votes.Ranges = []fsm.AttestedRange{{From: last + 1 - uint64(len(identities)), To: last, Hash: oracle.RangeHash(identities)}}
	c.votes++
	for _, key := range c.committee.Oracles[:quorum] {
		signer := command.Signer{Key: key, Cluster: c.committee.Genesis.Cluster}
		e, err := signer.Build(votes, "0", c.votes, time.Now(), time.Hour)
		if err == nil {
			_, err = c.api.Submit(ctx, e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// newestSettlements returns the last settlement of each meter.
func (c *court) newestSettlements(market string) map[string]api.Settlement {
	c.t.Helper()
	var list api.Settlements
	query := url.Values{"market": {market}, "limit": {"1000"}, "consistency": {"linearizable"}}
	if err := c.api.Get(c.t.Context(), "/v1/settlements", query, &list); err != nil {
		c.t.Fatal(err)
	}
	newest := map[string]api.Settlement{}
	for _, set := range list.Settlements {
		newest[set.Meter] = set
	}
	return newest
}

// deliverMore lets each meter deliver more units after its dispute. Its register shows all that
// it really delivered, and exactly the new units must be credited.
func (c *court) deliverMore(suits []*lawsuit) {
	c.t.Helper()
	const more = 50 * kWh
	for _, l := range suits {
		l.excluded = 0 // restored units have left the meter's total, which oracles adopt
		for _, d := range l.site.counters {
			if l.reason == oracle.FalseReading && l.agrees {
				d.register = firstRegister + l.owed
			}
			l.site.measure(d, time.Now(), more, 0)
		}
		if err := l.site.send(c.t.Context()); err != nil {
			c.t.Fatal(err)
		}
	}
	if err := c.vote(c.t.Context(), suits); err != nil {
		c.t.Fatal(err)
	}
	newest := c.newestSettlements(market)
	for _, l := range suits {
		for _, d := range l.site.counters {
			if set := newest[d.name]; set.Delta == nil || *set.Delta != more {
				c.t.Errorf("meter %s delivered %d units after the dispute: %+v", d.name, more, set)
			}
		}
	}
}
