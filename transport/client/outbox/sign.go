package outbox

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client"
)

// lastNonce returns the last nonce of a lane. It asks the cluster if this file does not have it.
func (o *Outbox) lastNonce(ctx context.Context, lane string) (last uint64, err error) {
	known := false
	err = o.db.View(func(tx *bbolt.Tx) error {
		saved := tx.Bucket(bucketLanes).Get([]byte(lane))
		last, known = decodeNumber(saved), saved != nil
		return nil
	})
	if known || err != nil {
		return last, err
	}
	if last, _, err = o.config.Cluster.LastNonce(ctx, o.config.Signer.KeyID(), lane); err != nil {
		// Perhaps the key is not registered yet.
		return 0, errors.Join(errUnreachable, fmt.Errorf("reading the last nonce of a lane: %w", err))
	}
	return last, nil
}

// raiseLane records that a lane has reached at least the given nonce.
func (t table) raiseLane(lane string, last uint64) error {
	lanes := t.bucket(bucketLanes)
	had := lanes.Get([]byte(lane))
	if had != nil && decodeNumber(had) >= last {
		return nil
	}
	return lanes.Put([]byte(lane), encodeNumber(last))
}

// sign signs a command for measurements, and writes it to disk before it is sent.
func (o *Outbox) sign(fresh []*record, lane string, nonce uint64) (c *sentCommand, err error) {
	now := o.config.Cluster.Now()
	err = o.update(func(t table, changed change) error {
		e, err := o.signer.Readings(readingsOf(fresh), lane, nonce, now, o.config.TTL)
		if err != nil {
			return fmt.Errorf("signing readings: %w", err)
		}
		if c, err = readCommand(e.JSON()); err != nil {
			return err
		}
		sent := func(r *record) { r.Stage, r.ID, r.Signed, r.At = Sent, c.id.String(), r.Signed+1, now.UTC() }
		if err := changed.apply(sent, fresh...); err != nil {
			return err
		}
		return errors.Join(t.bucket(bucketCommands).Put(c.id[:], e.JSON()), t.raiseLane(lane, nonce))
	})
	return c, err
}

// logCheck is the result of checkLog for one command.
type logCheck struct {
	void bool
	last uint64 // the last nonce of the lane
	// found is the outcome of the command if it was logged after all.
	found *client.Result
}

// checkLog finds out whether a command was logged although an API server refused it as expired, replayed
// or revoked. It reads the log from a state that a majority has confirmed.
func (o *Outbox) checkLog(ctx context.Context, c *sentCommand, code string) (logCheck, error) {
	last, entry, err := o.config.Cluster.LastNonce(ctx, o.config.Signer.KeyID(), c.payload.Lane)
	if err != nil {
		return logCheck{}, errors.Join(errUnreachable, err)
	}
	outcome, err := o.config.Cluster.OutcomeSince(ctx, c.id, entry)
	switch {
	case outcome.ID != "":
		return logCheck{found: &client.Result{Outcome: outcome, Err: err}}, nil
	case !client.IsCode(err, string(fsm.NotFound)):
		return logCheck{}, errors.Join(errUnreachable, err)
	}
	if o.byFormerKey(c) {
		return logCheck{void: true}, nil // a key that has ended stays so, and its nonces are of no use for the new one
	}
	// The cluster's time, its era and the nonces of a lane never go back.
	return logCheck{void: code == string(fsm.Expired) || code == string(fsm.WrongEra) || last >= c.payload.Nonce, last: last}, nil
}
