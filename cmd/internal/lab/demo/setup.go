package demo

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// payerFunds is enough for any demo. Unspent money stays in the account.
const payerFunds = 1_000_000_000

// setup registers providers, payers and meters, and deposits money.
func (t *clerk) setup(ctx context.Context, meters []*meter) error {
	if err := t.registerPeople(ctx); err != nil {
		return err
	}
	for _, payer := range payers {
		if err := t.deposit(ctx, treasury.Payer(payer), payerFunds, "opening balance of "+payer); err != nil {
			return fmt.Errorf("depositing money for %s: %w", payer, err)
		}
	}
	if _, err := t.newPrincipalKey(nextPaperKey); err != nil {
		return err
	}
	return t.registerMeters(ctx, meters)
}

// registerPeople registers the providers and payers, each with a new key.
func (t *clerk) registerPeople(ctx context.Context) error {
	for _, name := range slices.Concat(providers, payers) {
		role := genesis.RoleProvider
		if slices.Contains(payers, name) {
			role = genesis.RolePayer
		}
		key, err := t.newPrincipalKey(name)
		if err != nil {
			return err
		}
		possession := genesis.Possession{Cluster: t.Genesis.Cluster, Principal: name, Role: role, Key: key.Public}
		register := &fsm.RegisterPrincipal{Principal: name, Role: role, DisplayName: displayNames[name], PublicKey: key.Public, Proof: possession.Prove(key.Ed25519())}
		if err := t.asAdmins(ctx, register); err != nil {
			return fmt.Errorf("registering %s: %w", name, err)
		}
	}
	return nil
}

func (t *clerk) registerMeters(ctx context.Context, meters []*meter) error {
	rows := map[string][]fsm.MeterRow{}
	for _, m := range meters {
		market := m.market()
		rows[market] = append(rows[market], fsm.MeterRow{
			Meter: m.id, Provider: m.provider, Payer: m.payer, Capacity: m.capacity,
			IntervalMs: m.preset.IntervalMs, Decimals: m.preset.Decimals, CountsFrom: m.points[0].MeasuredAt,
		})
	}
	for market, all := range rows {
		for part := range slices.Chunk(all, fsm.MaxMetersPerCommand) {
			if err := t.asAdmins(ctx, &fsm.RegisterMeters{Market: market, Meters: part}); err != nil {
				return fmt.Errorf("registering meters of market %s: %w", market, err)
			}
		}
	}
	return nil
}
