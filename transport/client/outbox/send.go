package outbox

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/client"
)

const (
	sendTimeout  = 20 * time.Second // in which nothing moves, for one attempt at a batch
	firstPause   = time.Second
	longestPause = time.Minute
	maxIdle      = 30 * time.Second // between two checks for measurements to send
)

// send signs and sends measurements until ctx ends.
func (o *Outbox) send(ctx context.Context) error {
	for wait := time.Duration(0); ; {
		sent, err := o.sendBatch(ctx)
		switch {
		case ctx.Err() != nil:
			return nil //nolint:nilerr // the caller has ended ctx
		case errors.Is(err, errNewEra):
			continue
		case errors.Is(err, errUnreachable):
			// Stored measurements are safe while the cluster is unreachable.
			o.resumed = false
			wait = min(max(2*wait, firstPause), longestPause)
			o.config.Logger.Warn("the cluster cannot be reached", "error", err, "again_in", wait)
		case err != nil:
			return err
		case sent:
			wait = 0
			continue
		default:
			wait = o.idleTime()
		}
		select {
		case <-time.After(wait):
		case <-o.stored:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the caller has ended ctx
		}
	}
}

// errUnreachable marks errors after which another attempt may succeed.
var errUnreachable = errors.New("no response from the cluster")

// idleTime is the time until the first pause ends, and at most maxIdle.
func (o *Outbox) idleTime() time.Duration {
	now := time.Now()
	return min(o.pauses.firstEnd(now), o.full.firstEnd(now), o.unpriced.pauses.firstEnd(now))
}

// sendBatch sends one batch and records its results. sent means that more may be ready.
func (o *Outbox) sendBatch(ctx context.Context) (sent bool, err error) {
	eras, err := o.enterEra(ctx)
	if err != nil {
		return false, err
	}
	if !o.resumed {
		if err := o.resume(ctx); err != nil {
			return false, err
		}
		o.resumed = true
	}
	if err := o.reviewPriceWaits(ctx); err != nil {
		return false, err
	}
	next, err := o.pick(o.next)
	if err != nil || len(next.again)+len(next.fresh) == 0 {
		return false, err
	}
	// The timeout makes sure that the log reports why the outbox waits.
	bounded, cancel := transfer.WithTimeout(ctx, sendTimeout)
	var last uint64
	err = o.initPosition(bounded)
	if err == nil && len(next.fresh) > 0 {
		last, err = o.lastNonce(bounded, next.lane)
	}
	cancel()
	if err != nil {
		return false, err
	}
	batch := next.again
	if len(next.fresh) > 0 {
		signed, err := o.sign(next.fresh, next.lane, last+1)
		if err != nil {
			return false, err
		}
		batch, o.next = append(batch, signed), next.next
	}
	envelopes := make([]envelope.Envelope, len(batch))
	for i, c := range batch {
		envelopes[i] = c.envelope
	}
	bounded, cancel = transfer.WithTimeout(ctx, sendTimeout)
	results := o.config.Cluster.SubmitBatch(bounded, envelopes)
	cancel()
	return o.recordResults(ctx, eras, batch, results)
}

// neverAccepted reports whether an API server refuses a command like this if it can never be accepted,
// or if it was accepted already.
func (o *Outbox) neverAccepted(c *sentCommand, code string) bool {
	if code == string(fsm.KeyRevoked) {
		return o.byFormerKey(c) // otherwise there is no key with which to sign it again
	}
	return code == string(fsm.Expired) || code == string(fsm.NonceReplay) || code == string(fsm.WrongEra)
}

// initPosition reads the size of the journal before the first command is sent, so that the outbox
// misses no event about that command.
func (o *Outbox) initPosition(ctx context.Context) error {
	select {
	case <-o.positioned:
		return nil
	default:
	}
	size, err := o.config.Cluster.FinalSize(ctx)
	if err != nil {
		return errors.Join(errUnreachable, err)
	}
	err = o.write(func(tx *bbolt.Tx) error {
		t := table{tx}
		return errors.Join(t.setPosition(max(size, 1)-1), t.setMeta(metaEras, o.config.Cluster.Recoveries()))
	})
	if err == nil {
		close(o.positioned)
	}
	return err
}

// recordResults records the results of a batch. more means that there may be more to send at
// once.
func (o *Outbox) recordResults(ctx context.Context, eras []client.Recovery, batch []*sentCommand, results []client.Result) (more bool, err error) {
	free := make([]logCheck, len(batch))
	var unreached error
	for i, result := range results {
		var refusal *client.Refused
		if !errors.As(result.Err, &refusal) {
			if result.Err != nil {
				unreached = result.Err
			}
			continue
		}
		if refusal.Code == string(fsm.WrongEra) {
			if o.signer.Era, err = o.config.Cluster.Era(ctx); err != nil {
				return false, errors.Join(errUnreachable, err)
			}
		}
		if !refusal.Logged && !refusal.Unconfirmed && o.neverAccepted(batch[i], refusal.Code) {
			if free[i], err = o.checkLog(ctx, batch[i], refusal.Code); err != nil {
				return false, err
			}
		}
	}
	now, done := time.Now(), 0
	err = o.updateIn(eras, func(t table, changed change) error {
		for i, result := range results {
			ended, err := o.applyResult(t, batch[i], result, free[i], now, changed)
			if err != nil {
				return err
			}
			if ended {
				done++
			}
		}
		return nil
	})
	if err == nil && done == 0 && unreached != nil {
		return false, errors.Join(errUnreachable, unreached)
	}
	return err == nil && done > 0, err
}
