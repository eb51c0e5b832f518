package bench

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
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

// ceiling is that of the agreement. The rules check it for every reading, and no run reaches it.
const ceiling = 1 << 60

// setUp registers the provider and the payer, with their agreement if the run has one.
func (s *cluster) setUp(ctx context.Context, node *client.Client, c Config) (p trial.Parties, err error) {
	ctx, cancel := context.WithTimeout(ctx, registration)
	defer cancel()
	if !s.ownsNodes() {
		err = s.checkTarget(ctx, node, c.Market)
	} else if c.Agreements || c.Life || c.hasLinks() {
		err = s.ActivateRules(ctx, node)
	}
	if err != nil {
		return p, err
	}
	if p, err = s.RegisterParties(ctx, node, "bench"); err != nil || !c.Agreements {
		return p, err
	}
	return p, s.SubmitAsAdmins(ctx, node, &fsm.SetAgreement{
		Payer: p.Payer, Provider: p.Provider, Version: 1, Ceiling: &fsm.Amount{Lo: ceiling},
		Lines: []fsm.AgreementLine{{Market: ingestMarket}, {Market: settleMarket}},
	})
}

// checkTarget checks the market and the number of keys before anything is registered in a running cluster. A
// release with only rules 1 lacks the route for the threshold, and has that of the genesis.
func (s *cluster) checkTarget(ctx context.Context, node *client.Client, market string) error {
	rules, err := client.Read(ctx, node, api.GetAdminRules, nil)
	if err != nil && !client.IsCode(err, string(fsm.NotFound)) {
		return fmt.Errorf("reading the admins' threshold: %w", err)
	}
	if need := cmp.Or(rules.Threshold, s.Genesis.AdminThreshold); len(s.AdminSigners()) < int(need) {
		return fmt.Errorf("%d admin keys were given, the cluster's threshold is %d", len(s.AdminSigners()), need)
	}
	_, err = marketOf(ctx, node, market)
	return err
}

// register registers the fleet's meters, reads the market's row and sends the baselines.
func (p *phase) register(ctx context.Context) (err error) {
	f := p.fleet
	p.config.Progress.Printf("registering %d meters in market %s", len(f.ids), f.market)
	setup, cancel := context.WithTimeout(ctx, registration)
	defer cancel()
	if err := p.cluster.RegisterMeters(setup, p.watchers[p.leader], f.market, f.rows(p.parties)); err != nil {
		return err
	}
	if p.row, err = marketOf(ctx, p.watchers[0], f.market); err != nil {
		return err
	}
	return p.sendBaselines(ctx)
}
