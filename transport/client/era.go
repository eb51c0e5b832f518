package client

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/transport/api"
)

// Era returns the id of the cluster's era, which commands must name. If a node states another
// one than the client knows, a policy chain must prove it, so no node can invent an era.
func (c *Client) Era(ctx context.Context) (string, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return "", fmt.Errorf("reading the era: %w", err)
	}
	if c.committee == nil || status.Era == c.committee.eraID() {
		return status.Era, nil
	}
	chain, err := Read(ctx, c, api.GetPolicy, url.Values{"format": {"json"}})
	if err != nil {
		return "", fmt.Errorf("reading the policy chain of a new era: %w", err)
	}
	if err := c.committee.learn(ctx, chain); err != nil {
		return "", fmt.Errorf("following the cluster into a new era: %w", err)
	}
	return c.committee.eraID(), nil
}

// A Recovery is the beginning of an era.
type Recovery struct {
	Era string `json:"era"` // its id
	// Kept is the number of leaves that the era took over. Later leaves of the era before are lost, and their
	// numbers are used again.
	Kept uint64 `json:"kept"`
}

// Recoveries returns the eras after the first one that the client knows, oldest first. It makes no request: the
// client verifies a new era before it accepts the first answer of a new node. Without a genesis it knows none.
func (c *Client) Recoveries() []Recovery {
	if c.committee == nil {
		return nil
	}
	return c.committee.knownRecoveries()
}

// EraLeft returns a channel that is closed when the client leaves its current era.
func (c *Client) EraLeft() <-chan struct{} {
	if c.committee == nil {
		return nil
	}
	c.committee.mu.Lock()
	defer c.committee.mu.Unlock()
	return c.committee.left
}

// CommonLeaves returns the number of leaves that two histories have in common. differ is false if both are the same.
func CommonLeaves(a, b []Recovery) (leaves uint64, differ bool) {
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	leaves = ^uint64(0)
	for _, r := range slices.Concat(a[same:], b[same:]) {
		leaves, differ = min(leaves, r.Kept), true
	}
	return leaves, differ
}

// A LostEventsError ends [Client.Follow] if it has passed leaves that were then lost in a recovery. Undo the effects of
// all events from leaf Kept on, and follow again after leaf Kept-1.
type LostEventsError struct{ Kept uint64 }

func (e *LostEventsError) Error() string {
	return fmt.Sprintf("the events from leaf %d on were lost in a recovery", e.Kept)
}
