package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Defaults and limits.
const (
	defaultCapacity = 1 << 20
	defaultTTL      = 4 * time.Minute // below the 5 minutes that markets allow clocks
	pageSize        = 256             // records read or written in one transaction
	lockTimeout     = time.Second
)

// ErrFull means that the outbox has no room and no measurement that it may drop.
var ErrFull = errors.New("the outbox is full: it holds only measurements that are not final")

// ConflictError means that the outbox has another register for the same meter and moment. A
// measurement does not change. To correct one, people submit a reading that supersedes it.
type ConflictError struct{ Have, Offered Measurement }

func (e *ConflictError) Error() string {
	return fmt.Sprintf("meter %s has register %d at %s in the outbox already, not %d",
		e.Have.Meter, e.Have.Register, e.Have.MeasuredAt.Format(time.RFC3339Nano), e.Offered.Register)
}

// Cluster is the part of *[client.Client] that an outbox uses.
type Cluster interface {
	BeginAnywhere()
	Now() time.Time
	SubmitBatch(ctx context.Context, envelopes []envelope.Envelope) []client.Result
	LastNonce(ctx context.Context, key envelope.KeyID, lane string) (nonce, entry uint64, err error)
	OutcomeSince(ctx context.Context, id envelope.Identity, entry uint64) (client.Outcome, error)
	FinalSize(ctx context.Context) (uint64, error)
	Era(ctx context.Context) (string, error)
	Recoveries() []client.Recovery
	Follow(ctx context.Context, f client.EventFilter, after uint64) iter.Seq2[client.Event, error]
}

// Config configures an outbox.
type Config struct {
	Path    string // of its file, which Open creates if necessary
	Cluster Cluster
	Signer  command.Signer
	// Provider is the name of the principal that owns the signer's key.
	Provider string
	// Capacity is the maximum number of measurements; each takes about 1 KiB. Default 1,048,576.
	Capacity uint64
	// TTL is the lifetime of a signed command. Keep it below the clock skew that the market
	// allows: then a late command expires without consuming its nonce. Default 4 minutes.
	TTL time.Duration
	// OnChange, if set, receives every change of a measurement's stage or disputes after the change
	// is on disk. Run calls it, one call at a time. The last calls before a crash may be missing.
	OnChange func(Status)
	Logger   *slog.Logger

	// Changed receives every change of a stage, and of whether it is final.
	//
	// Deprecated: Use OnChange.
	Changed func(Status)
}

// Outbox is an open outbox. It is safe for concurrent use.
type Outbox struct {
	config     Config
	db         *bbolt.DB
	stored     chan struct{} // receives a value when the sender should look for measurements
	positioned chan struct{} // closed once the position in the journal is known
	rewound    chan struct{} // receives a value after the position was moved back
	applied    atomic.Uint64 // the last leaf whose event was applied; the position on disk can be behind it
	advanced   chan struct{} // receives a value after applied has changed
	priceWaits atomic.Pointer[[]PriceWait]
	writing    chan struct{} // has a value during a write; unlike a mutex, it serves the writers in turn
	waiting    atomic.Int32  // writers that wait for their turn

	// Used by the sender only.
	signer   command.Signer // in the newest era that the outbox knows
	pauses   pauses         // of meters
	full     pauses         // of markets that had no room for open readings
	unpriced unpriced
	held     map[string]string // the market of each meter that is held up by its market
	next     string            // the meter at which pick continues
	resumed  bool              // resume has run since the start, and since the last outage

	notifying sync.Mutex // held during calls of OnChange
}

// Open opens an outbox, or creates its file. Only one process may have it open. It migrates a file of
// release e62c18a4, and refuses one of a newer release without a change.
func Open(c Config) (*Outbox, error) {
	if c.Cluster == nil || c.Provider == "" || c.Signer.KeyID() == (envelope.KeyID{}) {
		return nil, errors.New("opening an outbox: cluster, signer and provider are required")
	}
	c.Capacity, c.TTL = cmp.Or(c.Capacity, defaultCapacity), cmp.Or(c.TTL, defaultTTL)
	if c.TTL < time.Second {
		return nil, fmt.Errorf("opening an outbox: a TTL of %s is too short for a command to arrive", c.TTL)
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.OnChange == nil {
		c.OnChange = func(Status) {}
	}
	_, err := os.Stat(c.Path)
	fresh := errors.Is(err, fs.ErrNotExist)
	db, err := bbolt.Open(c.Path, 0o600, &bbolt.Options{Timeout: lockTimeout, FreelistType: bbolt.FreelistMapType, NoFreelistSync: true, OpenFile: private.OpenFile})
	if errors.Is(err, berrors.ErrTimeout) {
		return nil, fmt.Errorf("outbox %s is open in another process", c.Path)
	}
	if err != nil {
		return nil, fmt.Errorf("opening outbox %s: %w", c.Path, err)
	}
	o := &Outbox{config: c, signer: c.Signer, db: db, stored: make(chan struct{}, 1), positioned: make(chan struct{}), pauses: pauses{}, full: pauses{}, held: map[string]string{}}
	o.unpriced = unpriced{probes: map[string]*probe{}, pauses: pauses{}}
	o.rewound = make(chan struct{}, 1)
	o.advanced = make(chan struct{}, 1)
	o.writing = make(chan struct{}, 1)
	if err := o.prepare(); err != nil {
		return nil, errors.Join(fmt.Errorf("opening outbox %s: %w", c.Path, err), db.Close())
	}
	if fresh { // bbolt syncs only the file, not its name
		if err := durable.SyncDir(filepath.Dir(c.Path)); err != nil {
			return nil, errors.Join(fmt.Errorf("making outbox %s durable: %w", c.Path, err), db.Close())
		}
		c.Logger.Info("created a new outbox; nonces are read from the cluster", "file", c.Path)
	}
	return o, nil
}

func (o *Outbox) prepare() error {
	user := owner{cluster: o.config.Signer.Cluster, key: o.config.Signer.KeyID(), provider: o.config.Provider}
	if err := o.copyOlder(); err != nil {
		return fmt.Errorf("copying it before its migration: %w", err)
	}
	var from string
	var newKey bool
	err := o.db.Update(func(tx *bbolt.Tx) (err error) {
		t := table{tx}
		if err := t.checkVersion(); err != nil {
			return err
		}
		older := t.isOlder()
		for _, name := range buckets {
			if _, err := tx.CreateBucketIfNotExists(name); err != nil {
				return err
			}
		}
		if older {
			if from, err = t.migrate(user.String()); err != nil {
				return err
			}
		}
		if _, ok := t.position(); ok {
			close(o.positioned)
		}
		newKey, err = t.takeOver(user)
		return errors.Join(err, t.stamp())
	})
	if err == nil && newKey {
		o.config.Logger.Info("the outbox goes on with a new key; its nonces are read from the cluster", "file", o.config.Path)
	}
	if err == nil && from != "" {
		o.config.Logger.Info("migrated an outbox of release v0.1.0; its open measurements go to the new cluster", "file", o.config.Path, "old_cluster", from, "copy", o.config.Path+copySuffix)
	}
	return err
}

// Close closes the file. Run must have returned.
func (o *Outbox) Close() error { return o.db.Close() }

// write runs a transaction after those that wait already.
func (o *Outbox) write(fn func(*bbolt.Tx) error) error {
	o.waiting.Add(1)
	o.writing <- struct{}{}
	o.waiting.Add(-1)
	defer func() { <-o.writing }()
	return o.db.Update(fn)
}

// Store writes measurements to disk, all or none. Once it returns nil, they survive a crash
// and a power cut. Storing a measurement again changes nothing.
func (o *Outbox) Store(measurements ...Measurement) error {
	err := o.write(func(tx *bbolt.Tx) error {
		t := table{tx}
		for _, m := range measurements {
			if err := o.store(t, m); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		signal(o.stored)
	}
	return err
}

func (o *Outbox) store(t table, m Measurement) error {
	if err := m.validate(); err != nil {
		return err
	}
	m.MeasuredAt = time.UnixMilli(m.MeasuredAt.UnixMilli()).UTC()
	r := &record{Status: Status{Measurement: m, Stage: Stored, At: o.config.Cluster.Now().UTC()}}
	have, err := t.get(r.key())
	if err != nil {
		return err
	}
	if have != nil {
		if !have.equal(m) {
			return &ConflictError{have.Measurement, m}
		}
		return nil
	}
	for t.count() >= o.config.Capacity {
		evicted, err := t.evict()
		if err != nil {
			return err
		}
		if !evicted {
			return ErrFull
		}
	}
	return t.put(nil, r)
}

// signal sends a value, unless the channel has one already.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Status reads the status of a measurement. It returns false for one that was never stored or
// that was dropped.
func (o *Outbox) Status(meter string, at time.Time) (Status, bool, error) {
	var r *record
	err := o.db.View(func(tx *bbolt.Tx) (err error) {
		r, err = table{tx}.get(recordKey(meter, at))
		return err
	})
	if r == nil || err != nil {
		return Status{}, false, err
	}
	return r.Status, true, nil
}

// Statuses yields the status of all measurements, ordered by meter and time, beginning at the
// given meter and time. It includes changes made during the iteration.
func (o *Outbox) Statuses(meter string, from time.Time) iter.Seq2[Status, error] {
	return func(yield func(Status, error) bool) {
		if from.UnixMilli() < 0 {
			from = time.UnixMilli(0)
		}
		for at := recordKey(meter, from); at != nil; {
			page, next, err := o.page(at)
			if err != nil {
				yield(Status{}, err)
				return
			}
			for _, status := range page {
				if !yield(status, nil) {
					return
				}
			}
			at = next
		}
	}
}

// page reads records from a key on. next is the key of the next page, nil at the end.
func (o *Outbox) page(from []byte) (page []Status, next []byte, err error) {
	err = o.db.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket(bucketRecords).Cursor()
		for key, text := c.Seek(from); key != nil; key, text = c.Next() {
			if len(page) == pageSize {
				next = append([]byte{}, key...)
				return nil
			}
			r, err := decodeRecord(text)
			if err != nil {
				return err
			}
			page = append(page, r.Status)
		}
		return nil
	})
	return page, next, err
}

// Run sends measurements and receives events until ctx ends; then it returns nil.
func (o *Outbox) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	o.config.Cluster.BeginAnywhere()
	ended := make(chan error, 2)
	for _, part := range []func(context.Context) error{o.send, o.receive} {
		go func() {
			err := part(ctx)
			cancel(err)
			ended <- err
		}()
	}
	return errors.Join(<-ended, <-ended)
}

// update changes records in one transaction, and then calls OnChange for those whose stage
// or disputes have changed. An expired baseline is stored again in the same transaction, so that
// neither a crash nor an eviction can lose it.
func (o *Outbox) update(fn func(t table, changed change) error) error {
	var updated, staged []Status
	err := o.write(func(tx *bbolt.Tx) error {
		t := table{tx}
		failed := map[string]bool{} // by meter
		changed := func(before, after *record) error {
			if before.Stage != after.Stage && after.needsSuccessor() {
				failed[after.Meter] = true
			}
			moved := before.Stage != after.Stage || before.Final != after.Final
			if moved || before.Disputes != after.Disputes {
				updated = append(updated, after.Status)
			}
			if moved && o.config.Changed != nil {
				staged = append(staged, after.Status)
			}
			return t.put(before, after)
		}
		if err := fn(t, changed); err != nil {
			return err
		}
		for meter := range failed {
			if _, err := t.resendBaseline(meter, changed); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	o.notifying.Lock()
	defer o.notifying.Unlock()
	for _, status := range updated {
		o.config.OnChange(status)
	}
	for _, status := range staged {
		o.config.Changed(status)
	}
	return nil
}

// clusterTime converts a time of the cluster.
func clusterTime(ms int64) time.Time { return time.UnixMilli(ms).UTC() }

var _ Cluster = (*client.Client)(nil)

// kinds are the kinds of events that concern measurements.
var kinds = []string{
	api.EventAccepted, api.EventClosed, api.EventRejected, fsm.KindSettlement, fsm.KindRelease, fsm.KindDispute, api.EventCheckpoint,
}
