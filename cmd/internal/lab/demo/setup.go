package demo

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// payerFunds is enough for any demo. Unspent money stays in the account.
const payerFunds = 1_000_000_000

// setup registers providers, payers and meters, and deposits money. Each step is a
// threshold command, signed by two of the three admins.
func (c *committee) setup(ctx context.Context, api *client.Client, meters []*meter) error {
	if err := c.registerPeople(ctx, api); err != nil {
		return err
	}
	for _, payer := range payers {
		deposit := &fsm.Deposit{
			Account: "payer/" + payer, Asset: "BLOCK", Amount: fsm.Amount{Lo: payerFunds}, Reference: "opening balance of " + payer,
		}
		if err := c.submitAsAdmins(ctx, api, deposit); err != nil {
			return fmt.Errorf("depositing money for %s: %w", payer, err)
		}
	}
	if _, err := c.newPrincipalKey(nextPaperKey); err != nil {
		return err
	}
	return c.registerMeters(ctx, api, meters)
}

// registerPeople registers the providers and payers.
func (c *committee) registerPeople(ctx context.Context, api *client.Client) error {
	for _, provider := range providers {
		if err := c.register(ctx, api, provider, genesis.RoleProvider); err != nil {
			return err
		}
	}
	for _, payer := range payers {
		if err := c.register(ctx, api, payer, genesis.RolePayer); err != nil {
			return err
		}
	}
	return nil
}

func (c *committee) registerMeters(ctx context.Context, api *client.Client, meters []*meter) error {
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
			if err := c.submitAsAdmins(ctx, api, &fsm.RegisterMeters{Market: market, Meters: part}); err != nil {
				return fmt.Errorf("registering meters of market %s: %w", market, err)
			}
		}
	}
	return nil
}

// register registers a principal with a new key.
func (c *committee) register(ctx context.Context, api *client.Client, name, role string) error {
	key, err := c.newPrincipalKey(name)
	if err != nil {
		return err
	}
	possession := genesis.Possession{Cluster: c.genesis.Cluster, Principal: name, Role: role, Key: key.Public}
	register := &fsm.RegisterPrincipal{Principal: name, Role: role, DisplayName: displayNames[name], PublicKey: key.Public, Proof: possession.Prove(key.Ed25519())}
	if err := c.submitAsAdmins(ctx, api, register); err != nil {
		return fmt.Errorf("registering %s: %w", name, err)
	}
	return nil
}

// submitAsAdmins signs a threshold command with two admins and submits it.
func (c *committee) submitAsAdmins(ctx context.Context, api *client.Client, command any) error {
	var salt [16]byte
	if _, err := rand.Read(salt[:]); err != nil {
		return err
	}
	first := c.signer(admins[0])
	e, err := first.BuildThreshold(command, salt, c.clock.now(), time.Hour)
	if err != nil {
		return err
	}
	if e, err = c.signer(admins[1]).AddSignature(e); err != nil {
		return err
	}
	_, err = api.Submit(ctx, e)
	return err
}

func (c *committee) signer(name string) command.Signer {
	return command.Signer{Key: c.key(name), Cluster: c.genesis.Cluster}
}
