package notify

import (
	"context"
	"fmt"

	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// maxAhead bounds the events that are proven together, and those that are read from the stream meanwhile.
const maxAhead = 256

// A lookahead reads the stream of events while the feed delivers earlier ones.
type lookahead struct {
	waiting []client.Event // the next ones to deliver

	arrived chan client.Event
	failure error // of the stream; set before arrived is closed
	stop    context.CancelFunc
}

// followAhead follows the events after a leaf. The caller must call close.
func followAhead(ctx context.Context, node *client.Client, after uint64) *lookahead {
	ctx, stop := context.WithCancel(ctx)
	l := &lookahead{arrived: make(chan client.Event, maxAhead), stop: stop}
	go func() {
		defer close(l.arrived)
		for e, err := range node.Follow(ctx, client.EventFilter{Kinds: streamKinds}, after) {
			if l.failure = err; err != nil {
				return
			}
			select {
			case l.arrived <- e:
			case <-ctx.Done():
				l.failure = ctx.Err()
				return
			}
		}
	}()
	return l
}

// fill adds the events that have arrived to the waiting ones, and waits if there is none. It returns the stream's error
// after its last event.
func (l *lookahead) fill() error {
	if len(l.waiting) == 0 {
		e, open := <-l.arrived
		if !open {
			return l.failure
		}
		l.waiting = append(l.waiting, e)
	}
	for len(l.waiting) < maxAhead && len(l.arrived) > 0 {
		l.waiting = append(l.waiting, <-l.arrived)
	}
	return nil
}

func (l *lookahead) close() {
	l.stop()
	for range l.arrived { //nolint:revive // it ends with the goroutine
	}
}

// A provenLeaf is a verified receipt with the data of its events.
type provenLeaf struct {
	content receipt.Content
	data    Data
}

// prove waits until the first of some leaves is final, and returns it with those after it that are proven too. The
// failure of a later one is left for the call in which it is the first.
func (r *feedRun) prove(ctx context.Context, leaves []uint64) (list []provenLeaf, err error) {
	limited, cancel := transfer.WithTimeout(ctx, r.Timeout)
	defer cancel()
	files, err := r.Client.Receipts(limited, leaves)
	if err != nil {
		return nil, err
	}
	for i, file := range files {
		p, err := r.verify(ctx, leaves[i], file)
		if err != nil && i == 0 {
			return nil, fmt.Errorf("verifying receipt %d: %w", leaves[i], err)
		}
		if err != nil {
			break
		}
		list = append(list, p)
	}
	return r.withClaims(ctx, list)
}

func (r *feedRun) verify(ctx context.Context, leaf uint64, file []byte) (provenLeaf, error) {
	var proven receipt.Proven
	if err := r.verified(ctx, func() (err error) { proven, err = r.verifier.Verify(file); return err }); err != nil {
		return provenLeaf{}, err
	}
	if proven.Leaf != leaf {
		return provenLeaf{}, fmt.Errorf("%w: it sent the proof of leaf %d", client.ErrFalseAnswer, proven.Leaf)
	}
	content, err := receipt.Parse(proven.Text)
	return provenLeaf{content, Data{Cluster: r.Cluster, Leaf: api.Uint64(leaf), Receipt: proven.Text, Proof: string(file)}}, err
}

// withClaims adds the claim of each receipt, and returns the first ones for which that has succeeded.
func (r *feedRun) withClaims(ctx context.Context, list []provenLeaf) ([]provenLeaf, error) {
	limited, cancel := transfer.WithTimeout(ctx, r.Timeout)
	defer cancel()
	r.claims.readDisputed(limited, list)
	find := func(i int) (string, error) {
		ctx, cancel := transfer.WithTimeout(ctx, r.Timeout)
		defer cancel()
		return r.claims.of(ctx, list[i].content.Body)
	}
	found := 0
	err := transfer.InOrder(len(list), find, func(i int, name string) error {
		list[i].data.Claim = name
		found++
		return nil
	})
	if found == 0 {
		return nil, err
	}
	return list[:found], nil
}
