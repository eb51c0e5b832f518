package outbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/client"
)

// errNewEra means that the client entered another era during a request. The answer may be of either era, so it is dropped.
var errNewEra = errors.New("the cluster has a new era")

// enterEra brings the file into the era that the client knows, and returns the recoveries up to it.
func (o *Outbox) enterEra(ctx context.Context) ([]client.Recovery, error) {
	var saved []client.Recovery
	err := o.db.View(func(tx *bbolt.Tx) (err error) {
		saved, err = table{tx}.recoveries()
		return err
	})
	if known := o.config.Cluster.Recoveries(); err != nil || slices.Equal(saved, known) {
		return known, err
	}
	if err := o.catchUp(ctx, len(saved)); err != nil {
		return nil, err
	}
	err = o.update(func(t table, changed change) error {
		saved, err := t.recoveries() // the other goroutine may have been faster
		known := o.config.Cluster.Recoveries()
		kept, differ := client.CommonLeaves(saved, known)
		if err != nil || !differ {
			return err
		}
		o.config.Logger.Info("the cluster continues in a new era; measurements in lost leaves are sent again", "era", len(known), "leaves_kept", kept)
		return errors.Join(t.rewind(kept, changed), t.setMeta(metaEras, known))
	})
	if err != nil {
		return nil, err
	}
	signal(o.stored)
	signal(o.rewound)
	return nil, errNewEra
}

// catchUp returns an error unless the client has reached the era of the file. After a restart it knows only its genesis,
// and old nodes may have come back.
func (o *Outbox) catchUp(ctx context.Context, era int) error {
	if len(o.config.Cluster.Recoveries()) >= era {
		return nil
	}
	ctx, cancel := transfer.WithTimeout(ctx, sendTimeout)
	defer cancel()
	if _, err := o.config.Cluster.Era(ctx); err != nil {
		return errors.Join(errUnreachable, err)
	}
	if len(o.config.Cluster.Recoveries()) < era {
		return fmt.Errorf("%w: the outbox is in era %d, and the nodes that answer are of an earlier one; give the gateway the new genesis file", errUnreachable, era)
	}
	return nil
}

// updateIn is update for answers that were requested in an era. It returns errNewEra if the client has left it.
func (o *Outbox) updateIn(eras []client.Recovery, fn func(t table, changed change) error) error {
	return o.update(func(t table, changed change) error {
		if !slices.Equal(eras, o.config.Cluster.Recoveries()) {
			return errNewEra
		}
		return fn(t, changed)
	})
}

func (t table) recoveries() (list []client.Recovery, err error) {
	if text := t.bucket(bucketMeta).Get(metaEras); text != nil {
		if err := json.Unmarshal(text, &list); err != nil {
			return nil, fmt.Errorf("reading the outbox: its eras are corrupt: %w", err)
		}
	}
	return list, nil
}

// rewind takes back all stages from a leaf on, and moves the position before every event that the records need again.
func (t table) rewind(kept uint64, changed change) error {
	position, known := t.position()
	if !known {
		return nil // nothing was sent yet
	}
	var lost []*record
	err := t.bucket(bucketRecords).ForEach(func(_, text []byte) error {
		r, err := decodeRecord(text)
		if err == nil && r.Stage.rank() > 0 && r.Leaf >= kept {
			lost = append(lost, r)
		}
		return err
	})
	if err != nil {
		return err
	}
	position = min(position, kept-1)
	for _, before := range lost {
		r := &record{Status: Status{Measurement: before.Measurement, Stage: Stored, Signed: before.Signed, At: before.At}}
		if before.Decided < kept {
			r.Stage, r.ID, r.Number, r.Leaf, r.Decided = Accepted, before.ID, before.Number, before.Decided, before.Decided
			position = min(position, before.Decided)
		}
		if err := changed(before, r); err != nil {
			return err
		}
	}
	return t.setPosition(position)
}
