package outbox

import (
	"context"
	"errors"
	"time"

	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/oracle"
)

// catchUpTimeout bounds the wait for missed events, so that a broken stream stops no measurement.
const catchUpTimeout = 10 * time.Second

// provesBase reports whether the cluster's result for a record shows that its meter has a base.
func (r *record) provesBase() bool {
	switch r.Stage {
	case Baseline, Settled, Paid:
		return true
	default:
		return r.Reason == oracle.ReasonClosed || r.Reason == string(oracle.UnclearExclusion)
	}
}

// needsSuccessor reports whether a record has expired, or has failed after it was sent again.
func (r *record) needsSuccessor() bool {
	if r.Stage == Refused || r.Stage == Rejected {
		return r.Signed > 1
	}
	return r.Stage == QuorumFailed
}

// nextBaseline returns the oldest record of a meter that can still become its baseline. It returns
// nil if there is none, or if the records show that the meter has a base.
func (t table) nextBaseline(meter string) (expired *record, err error) {
	c := t.bucket(bucketRecords).Cursor()
	for key, text := c.Seek([]byte(meter)); meterIn(key) == meter; key, text = c.Next() {
		r, err := decodeRecord(text)
		if err != nil || r.provesBase() {
			return nil, err
		}
		if expired != nil || r.isArchived() {
			continue
		}
		if !r.Stage.last() {
			return r, nil
		}
		if r.Stage == QuorumFailed {
			expired = r
		}
	}
	return expired, nil
}

// resendBaseline returns the next baseline of a meter to the stage stored, if it has expired. It
// returns the stage that the record had, or "" if the meter has no such record.
func (t table) resendBaseline(meter string, changed change) (Stage, error) {
	r, err := t.nextBaseline(meter)
	if err != nil || r == nil {
		return "", err
	}
	if r.Stage != QuorumFailed {
		return r.Stage, nil
	}
	return QuorumFailed, changed.apply(func(r *record) {
		r.Status = Status{Measurement: r.Measurement, Stage: Stored, Signed: r.Signed, At: r.At}
	}, r)
}

// meters returns all meters that have a record.
func (t table) meters() (list []string) {
	c := t.bucket(bucketRecords).Cursor()
	for key, _ := c.First(); key != nil; key, _ = c.Seek([]byte(meterIn(key) + "\x01")) {
		list = append(list, meterIn(key))
	}
	return list
}

// resume checks the baselines of all meters after a start or an outage. A first reading may have
// expired meanwhile, and a later one that is sent without it could become the baseline.
func (o *Outbox) resume(ctx context.Context) error {
	found := map[Stage]bool{}
	err := o.update(func(t table, changed change) error {
		for _, meter := range t.meters() {
			stage, err := t.resendBaseline(meter, changed)
			if err != nil {
				return err
			}
			found[stage] = true
		}
		if !found[QuorumFailed] {
			return errUnchanged
		}
		return nil
	})
	if err != nil && !errors.Is(err, errUnchanged) {
		return err
	}
	if found[Accepted] || found[Sent] {
		return o.awaitEvents(ctx)
	}
	return nil
}

// awaitEvents waits until the events of all cosigned leaves are applied, or for catchUpTimeout.
func (o *Outbox) awaitEvents(ctx context.Context) error {
	bounded, cancel := transfer.WithTimeout(ctx, sendTimeout)
	size, err := o.config.Cluster.FinalSize(bounded)
	cancel()
	if err != nil {
		return errors.Join(errUnreachable, err)
	}
	timeout := time.After(catchUpTimeout)
	for o.applied.Load()+1 < size {
		select {
		case <-o.advanced:
		case <-timeout:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// setApplied records that the events up to a leaf are applied.
func (o *Outbox) setApplied(leaf uint64) {
	o.applied.Store(leaf)
	signal(o.advanced)
}
