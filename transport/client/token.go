package client

import (
	"context"
	"crypto"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// renewBefore is the rest of a token's life at which the next one is signed.
	renewBefore = time.Minute
	// renewEarlier lets [Client.Token] sign before a request that follows it would have to.
	renewEarlier = 15 * time.Second
	// tokenSkew is how far the clocks of clients that share a token may differ.
	tokenSkew = 10 * time.Second
	// failureLasts is the time for which a failure of the signer also answers other requests. So a
	// declined touch is not requested again for each node.
	failureLasts = 5 * time.Second
)

// A TokenCache keeps the access token of a client. Clients with the same key can share one, so that a
// hardware token needs one touch for all of them. The zero value is ready, and safe for concurrent use.
type TokenCache struct {
	mu     sync.Mutex
	owner  string // cluster and key
	token  string
	issued time.Time

	failure  error
	failedAt time.Time
}

// get returns the token, and signs a new one if less than rest is left of its life.
func (t *TokenCache) get(key crypto.Signer, cluster string, clock func() time.Time, rest time.Duration) (string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	// A node checks a token by the wall clock, so its age includes a step of that clock and a suspend.
	now, owner := clock().Round(0), cluster+"/"+keysign.ID(key).String()
	age := now.Sub(t.issued)
	switch {
	case owner != t.owner:
	case t.failure != nil && time.Since(t.failedAt) < failureLasts:
		return "", t.failure
	case t.failure == nil && age >= -tokenSkew && age <= api.MaxTokenLife-rest:
		return t.token, nil
	}
	t.token, t.failure = api.SignTokenWith(key, cluster, now, api.MaxTokenLife)
	t.owner, t.issued, t.failedAt = owner, now, time.Now()
	return t.token, t.failure
}

// forget makes the next request sign a new token.
func (t *TokenCache) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.issued = time.Time{}
}

// Token returns the access token with which the client reads, or "" if it has no key. Requests call it
// themselves. Call it first if the signer waits for a person, so that this time does not count for a request.
func (c *Client) Token() (string, error) { return c.token(renewBefore + renewEarlier) }

func (c *Client) token(rest time.Duration) (string, error) {
	if c.config.Signer == nil {
		return "", nil
	}
	return c.config.Tokens.get(c.config.Signer, c.config.Cluster, c.Now, rest)
}

// authorize adds a token to the header of a request.
func (c *Client) authorize(header http.Header) error {
	token, err := c.token(renewBefore)
	if token != "" {
		header.Set("Authorization", "Bearer "+token)
	}
	return err
}

// SessionLink requests a link that opens the pages of a node in a browser, and returns the URL of the node.
func (c *Client) SessionLink(ctx context.Context) (link api.SessionLink, node string, err error) {
	a, err := c.read(ctx, request{method: http.MethodPost, path: "/v1/sessions"})
	if err != nil {
		return link, "", err
	}
	if err := json.Unmarshal(a.answer.body, &link); err != nil {
		return link, "", fmt.Errorf("reading the link of %s: %w", a.node.base, err)
	}
	return link, a.node.base, nil
}
