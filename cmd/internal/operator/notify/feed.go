package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

const (
	firstPause = time.Second
	// longestNodePause bounds the pause after a failure of the nodes.
	longestNodePause = 30 * time.Second
	// maxRefusals is the number of consecutive rejections of the key that end a feed. A starting node may reject it once.
	maxRefusals = 6
	// idleSave is the time after which the position follows a journal that causes no events.
	idleSave = time.Minute
)

// A Feed delivers the events that the client's key may read. It verifies the proof of each one, so an event is final,
// and no node can invent one.
type Feed struct {
	Client  *client.Client // with a genesis
	Cluster string
	Path    string // of the file with the position
	// Handover is the file in which a feed leaves its position if its webhook is gone. The next feed that has no
	// position begins there. It is empty if the receivers share Path.
	Handover string
	// After is the leaf after which a feed without that file begins, or [client.FromNow].
	After    uint64
	Only     []string      // see [Selects]
	Timeout  time.Duration // for a request in which nothing moves
	Receiver Receiver

	Started   func(next uint64, resumed bool)
	TakenOver func()            // the position comes from Handover
	Delivered func(Event) error // its error ends the feed
	Failed    func(err error, again time.Duration)
}

// A feedRun is a feed that runs.
type feedRun struct {
	Feed
	at       position
	savedAt  time.Time
	tookOver bool // at is the position in Handover
	verifier *receipt.Verifier
	claims   *claimFinder
}

// errNewEra means that the stream of a node must begin again.
var errNewEra = errors.New("a new era has begun")

// Run delivers events until ctx ends, and then returns nil. It retries failed requests and deliveries. It returns an
// error if the cluster keeps rejecting the key, if the position cannot be saved, or if the webhook is gone ([IsGone]).
func (f Feed) Run(ctx context.Context) (err error) {
	lock := flock.New(f.Path + ".lock")
	if locked, err := lock.TryLock(); err != nil || !locked {
		return cmp.Or(err, fmt.Errorf("another watch uses the position in %s: stop it, or give each receiver its own --position", f.Path))
	}
	defer lock.Close() //nolint:errcheck // it has no content
	r := &feedRun{Feed: f, claims: newClaimFinder(f.Client)}
	if r.at, err = readPosition(f.Path, f.Cluster); err != nil {
		return err
	}
	if err := r.takeOver(); err != nil {
		return err
	}
	if r.at.Next > 0 {
		f.Started(r.at.Next, true)
	}
	err = r.repeat(ctx)
	if IsGone(err) {
		return errors.Join(err, r.handOver())
	}
	return err
}

// repeat follows the journal again after each failure that a repetition can end.
func (r *feedRun) repeat(ctx context.Context) error {
	for failures, refusals := 1, 0; ; failures++ {
		before := r.at.Next
		r.Client.BeginAnywhere() // so that no faulty node can stop the feed
		err := r.follow(ctx)
		if refusals++; r.at.Next != before || !refusesKey(err) {
			refusals = 0
		}
		_, fatal := errors.AsType[fatalError](err)
		switch {
		case ctx.Err() != nil:
			return nil //nolint:nilerr // the caller has ended ctx
		case fatal, refusals == maxRefusals:
			return err
		case r.at.Next != before:
			failures = 1
		}
		pause := min(pauseAfter(err, firstPause, failures), longestNodePause)
		r.Failed(err, pause)
		if wait.Sleep(ctx, pause) != nil {
			return nil //nolint:nilerr // the caller has ended ctx
		}
	}
}

func refusesKey(err error) bool {
	refused, is := errors.AsType[*client.Refused](err)
	return is && (refused.Status == http.StatusUnauthorized || refused.Status == http.StatusForbidden)
}

// follow delivers the events from the position on, until something fails.
func (r *feedRun) follow(ctx context.Context) error {
	if err := r.prepare(ctx); err != nil {
		return err
	}
	if err := r.enterEra(ctx); err != nil {
		return err
	}
	events := followAhead(ctx, r.Client, r.at.Next-1)
	defer events.close()
	for {
		if err := events.fill(); err != nil {
			return err
		}
		handled, err := r.deliverFirst(ctx, events.waiting)
		if err != nil {
			return err
		}
		events.waiting = events.waiting[handled:]
	}
}

// deliverFirst proves the receipts of some events together, and delivers those that have their proof. It returns the
// number of events that it has handled, which is at least one.
func (r *feedRun) deliverFirst(ctx context.Context, events []client.Event) (handled int, err error) {
	var leaves []uint64
	for _, e := range events {
		if e.Kind == fsm.KindThreshold {
			r.claims.forget()
		}
		if r.wants(e) && (len(leaves) == 0 || uint64(e.Leaf) > leaves[len(leaves)-1]) {
			leaves = append(leaves, uint64(e.Leaf))
		}
	}
	proven, err := r.prove(ctx, leaves)
	if err != nil {
		return 0, err
	}
	for i, e := range events {
		switch {
		case e.Checkpoint != nil:
			err = r.pass(ctx, e.Checkpoint)
		case !r.wants(e):
		case len(proven) == 0 || proven[0].data.Leaf != e.Leaf:
			return i, nil
		default:
			err = r.deliverLeaf(ctx, proven[0])
			proven = proven[1:]
		}
		if err != nil {
			return i, err
		}
	}
	return len(events), nil
}

// wants reports whether a streamed event is a receipt from the position on that may cause a selected event.
func (r *feedRun) wants(e client.Event) bool {
	if e.Checkpoint != nil || uint64(e.Leaf) < r.at.Next {
		return false
	}
	stated, err := receipt.Parse(e.Receipt)
	if err != nil {
		return true // its proof decides
	}
	c := changeOf(stated.Body)
	return Selects(r.Only, c.ownType) || Selects(r.Only, c.claimType)
}

// prepare reads the newest era and committee, and gives a new feed its position.
func (r *feedRun) prepare(ctx context.Context) (err error) {
	ctx, cancel := transfer.WithTimeout(ctx, r.Timeout)
	defer cancel()
	if _, err = r.Client.Era(ctx); err == nil {
		r.verifier, err = r.Client.Verifier(ctx)
	}
	if err != nil || r.at.Next > 0 {
		return err
	}
	size, err := r.Client.FinalSize(ctx)
	switch {
	case err != nil:
		return err
	case r.After == client.FromNow:
		r.at.Next = max(size, 1)
	case r.After > 0 && r.After >= size:
		return fatalError{fmt.Errorf("--after %d: the journal has only %d final leaves", r.After, size)}
	default:
		r.at.Next = r.After + 1
	}
	r.at.Recoveries = r.Client.Recoveries()
	r.Started(r.at.Next, false)
	return r.save()
}

func (r *feedRun) save() error {
	r.savedAt = time.Now()
	return r.at.write(r.Path)
}

// enterEra sends the event Rewound after a recovery, and moves the position back to the first lost leaf.
func (r *feedRun) enterEra(ctx context.Context) error {
	known := r.Client.Recoveries()
	kept, differ := client.CommonLeaves(r.at.Recoveries, known)
	if !differ {
		return nil
	}
	if len(known) < len(r.at.Recoveries) {
		return errors.New("the node is of an older era than the position: pass the genesis or the addresses of the new nodes")
	}
	// Even if the position is below the loss, an event can have arrived just before a crash.
	era := known[len(known)-1].Era
	e := Event{eventID(kept, Rewound, []byte(era)), Rewound, time.Now().UTC().Truncate(time.Second), Data{Cluster: r.Cluster, Object: era, Leaf: api.Uint64(kept)}}
	if err := r.deliver(ctx, e); err != nil {
		return err
	}
	if r.at.Next >= kept {
		r.at = position{Cluster: r.Cluster, Next: kept}
	}
	r.at.Recoveries = known
	return r.save()
}

// checkEra returns an error if the client has met a new era since the stream began.
func (r *feedRun) checkEra() error {
	if !slices.Equal(r.at.Recoveries, r.Client.Recoveries()) {
		return errNewEra
	}
	return nil
}

// verified calls a check, and once more with the newest committee if it fails.
func (r *feedRun) verified(ctx context.Context, check func() error) error {
	if check() == nil {
		return r.checkEra()
	}
	if err := r.prepare(ctx); err != nil {
		return err
	}
	return cmp.Or(r.checkEra(), check())
}

// pass moves the position to a checkpoint from time to time, so that a restart need not read much.
func (r *feedRun) pass(ctx context.Context, c *api.Checkpoint) error {
	if time.Since(r.savedAt) < idleSave {
		return nil
	}
	size := uint64(0)
	if err := r.verified(ctx, func() error {
		proven, _, err := r.verifier.History.VerifyCheckpoint([]byte(c.Note))
		size = proven.Size
		return err
	}); err != nil || size <= r.at.Next {
		return err
	}
	r.at.Next, r.at.Begun = size, false
	return r.save()
}

// deliverLeaf delivers the events of one receipt: that of its own object, then that of its claim.
func (r *feedRun) deliverLeaf(ctx context.Context, p provenLeaf) error {
	err := r.checkEra()
	if err != nil {
		return err
	}
	content, data := p.content, p.data
	leaf := uint64(data.Leaf)
	c := changeOf(content.Body)
	send := func(eventType, object string) error {
		data.Object = object
		return r.deliver(ctx, Event{eventID(leaf, eventType, data.Receipt), eventType, time.UnixMilli(content.Head.At).UTC(), data})
	}
	if r.at.Entry != content.Head.Entry {
		r.at.Entry, r.at.Announced = content.Head.Entry, nil
	}
	announcement := c.claimType + " " + data.Claim
	announces := data.Claim != "" && Selects(r.Only, c.claimType) && !slices.Contains(r.at.Announced, announcement)
	if Selects(r.Only, c.ownType) && (r.at.Next != leaf || !r.at.Begun) {
		if err = send(c.ownType, c.object); err == nil && announces {
			r.at.Next, r.at.Begun = leaf, true
			err = r.save()
		}
	}
	if err == nil && announces {
		err = send(c.claimType, data.Claim)
		r.at.Announced = append(r.at.Announced, announcement)
	}
	if err != nil {
		return err
	}
	r.at.Next, r.at.Begun = leaf+1, false
	return r.save()
}

// deliver repeats an event until the receiver has taken it, or is gone.
func (r *feedRun) deliver(ctx context.Context, e Event) error {
	m, err := e.message()
	for failures := 1; err == nil; failures++ {
		failed := r.Receiver(ctx, m)
		if failed == nil {
			err = errors.Join(r.endHandover(), r.Delivered(e))
			break
		}
		failed = fmt.Errorf("%s: %w", m.Title, failed)
		if IsGone(failed) {
			return fatalError{failed}
		}
		pause := pauseAfter(failed, firstPause, failures)
		if ctx.Err() == nil {
			r.Failed(failed, pause)
		}
		if err := wait.Sleep(ctx, pause); err != nil {
			return err
		}
	}
	if err != nil {
		return fatalError{err}
	}
	return nil
}
