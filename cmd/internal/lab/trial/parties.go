package trial

import (
	"context"
	"crypto"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const (
	payerFunds = 1 << 60
	concurrent = 4 // registrations of meters
)

// A Submitter sends commands to a committee, as a client does.
type Submitter interface {
	Submit(ctx context.Context, e envelope.Envelope) (client.Outcome, error)
}

// Parties are a provider that sends readings and a payer that pays for them.
type Parties struct {
	Suffix   string // keeps names unique when several trials use one cluster
	Provider string
	Payer    string
	Key      ed25519.PrivateKey // the provider's
}

// RegisterParties registers a provider and a payer, and deposits the payer's money.
func (c *Committee) RegisterParties(ctx context.Context, to Submitter, name string) (Parties, error) {
	var random [4]byte
	_, _ = rand.Read(random[:]) // never fails
	p := Parties{Suffix: hex.EncodeToString(random[:])}
	p.Provider, p.Payer = name+"-provider-"+p.Suffix, name+"-payer-"+p.Suffix
	var err error
	if p.Key, err = c.RegisterPrincipal(ctx, to, p.Provider, genesis.RoleProvider); err != nil {
		return p, err
	}
	if _, err := c.RegisterPrincipal(ctx, to, p.Payer, genesis.RolePayer); err != nil {
		return p, err
	}
	return p, c.SubmitAsAdmins(ctx, to, Deposit("payer/"+p.Payer, payerFunds, p.Payer))
}

// RegisterPrincipal registers a principal with a new key.
func (c *Committee) RegisterPrincipal(ctx context.Context, to Submitter, name, role string) (ed25519.PrivateKey, error) {
	key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err != nil {
		return nil, err
	}
	possession := genesis.Possession{Cluster: c.Genesis.Cluster, Principal: name, Role: role, Key: key.Public}
	command := &fsm.RegisterPrincipal{Principal: name, Role: role, PublicKey: key.Public, Proof: possession.Prove(key.Ed25519())}
	if err := c.SubmitAsAdmins(ctx, to, command); err != nil {
		return nil, fmt.Errorf("registering %s: %w", name, err)
	}
	return key.Ed25519(), nil
}

// Deposit returns the command for a deposit. Each needs another reference.
func Deposit(account string, amount uint64, reference string) *fsm.Deposit {
	return &fsm.Deposit{Account: account, Asset: "BLOCK", Amount: fsm.Amount{Lo: amount}, Reference: reference}
}

// RegisterMeters registers meters with a market, in as few commands as possible.
func (c *Committee) RegisterMeters(ctx context.Context, to Submitter, market string, meters []fsm.MeterRow) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrent)
	for part := range slices.Chunk(meters, fsm.MaxMetersPerCommand) {
		group.Go(func() error { return c.SubmitAsAdmins(ctx, to, &fsm.RegisterMeters{Market: market, Meters: part}) })
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("registering meters: %w", err)
	}
	return nil
}

// SubmitAsAdmins signs a threshold command and submits it.
func (c *Committee) SubmitAsAdmins(ctx context.Context, to Submitter, payload any) error {
	e, err := c.SignAsAdmins(payload)
	if err == nil {
		_, err = to.Submit(ctx, e)
	}
	return err
}

// SignAsAdmins signs a threshold command with the two admins that a committee founded here requires. The admins of
// another one may have changed their threshold, so there all keys sign.
func (c *Committee) SignAsAdmins(payload any) (envelope.Envelope, error) {
	var salt [16]byte
	_, _ = rand.Read(salt[:]) // never fails
	now := time.Now
	if c.Clock != nil {
		now = c.Clock
	}
	signers := c.AdminSigners()
	first := command.Signer{External: signers[0], Cluster: c.Genesis.Cluster}
	e, err := first.BuildThreshold(payload, salt, now(), time.Hour)
	if err != nil {
		return e, err
	}
	signers = signers[:min(len(signers), envelope.MaxSignatures)]
	if len(c.Seats) > 0 {
		signers = signers[:c.Genesis.AdminThreshold]
	}
	return command.SignWith(e, signers[1:]...)
}

// AdminSigners returns the keys of the admins that are at hand.
func (c *Committee) AdminSigners() []crypto.Signer {
	return append(keysign.All(c.Admins), c.Signers...)
}
