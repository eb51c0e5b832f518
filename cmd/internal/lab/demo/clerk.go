package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// clerkLane is the lane of the commands that people sign alone.
const clerkLane = "3"

// clerk signs commands for people and submits them. No other clerk signs for the same people on its lane.
type clerk struct {
	*committee
	api      *client.Client
	lane     string
	nonces   map[string]uint64
	report   func(string, ...any)
	payments map[string][32]byte // the newest disbursement with each title
}

func (c *committee) newClerk(say func(string, ...any)) (*clerk, error) {
	api, err := c.client(admins[0])
	return &clerk{c, api, clerkLane, map[string]uint64{}, say, map[string][32]byte{}}, err
}

// asAdmins submits a threshold command, signed by two of the three admins.
func (t *clerk) asAdmins(ctx context.Context, command any) error {
	return t.SubmitAsAdmins(ctx, t.api, command)
}

// deposit records money that has come into an account.
func (t *clerk) deposit(ctx context.Context, account treasury.AccountID, amount uint64, reference string) error {
	return t.asAdmins(ctx, trial.Deposit(string(account), amount, reference))
}

func (t *clerk) send(ctx context.Context, who string, command any) error {
	_, _, err := t.submit(ctx, who, command)
	return err
}

// submit signs a command with the key of this name, submits it, and returns its identity.
func (t *clerk) submit(ctx context.Context, who string, command any) (id [32]byte, o client.Outcome, err error) {
	e, err := t.sign(who, command)
	if err != nil {
		return id, o, err
	}
	if o, err = t.api.Submit(ctx, e); err != nil {
		return id, o, fmt.Errorf("%T by %s: %w", command, who, err)
	}
	return e.Identity(), o, nil
}

// sign signs a command with the key of this name.
func (t *clerk) sign(who string, command any) (envelope.Envelope, error) {
	t.nonces[who]++
	return t.signer(who).Build(command, t.lane, t.nonces[who], t.clock.now(), time.Hour)
}
