package shell

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

const (
	// keyCheckEvery is short enough that nodes see an idle service use its key (package keyuse).
	keyCheckEvery   = time.Minute
	keyWarningEvery = time.Hour

	keyAdvice = "restart this program with the new key; see runbooks/keys.md#an-old-key-is-still-in-use"
)

var errKeyEnded = errors.New("the key has expired or was revoked")

// A keyWatch warns while the key of a service has an end.
type keyWatch struct {
	node *client.Client
	id   string
	log  *slog.Logger

	// The last lines about a coming end, and about one that has come.
	warnedAt, endedAt time.Time
	hasEnded          atomic.Bool
}

// ready returns an error once the key has ended, because the service can do no work then.
func (w *keyWatch) ready() error {
	if w.hasEnded.Load() {
		return errKeyEnded
	}
	return nil
}

func (w *keyWatch) run(ctx context.Context) {
	w.check(ctx, time.Now())
	for wait.Sleep(ctx, keyCheckEvery) == nil {
		w.check(ctx, time.Now())
	}
}

// check logs the end of the key, unless it has done so lately. It ignores failed requests, because the service reports
// unreachable nodes itself.
func (w *keyWatch) check(ctx context.Context, now time.Time) {
	key, err := KeyNamed(ctx, w.node, w.id)
	ended := client.IsCode(err, string(fsm.KeyRevoked)) || (err == nil && !key.Live)
	if ended || err == nil {
		w.hasEnded.Store(ended)
	}
	switch {
	case ended && now.Sub(w.endedAt) >= keyWarningEvery:
		w.log.Error(errKeyEnded.Error(), "key", w.id, "next", keyAdvice)
		w.endedAt = now
	case key.Live && key.Until != nil && now.Sub(w.warnedAt) >= keyWarningEvery:
		status, err := w.node.Status(ctx)
		if err != nil {
			return
		}
		deadline := time.UnixMilli(KeyExpiry(key, status)).UTC().Format(time.RFC3339)
		w.log.Warn("the key was rotated and will expire", "key", w.id, "principal", key.Principal, "deadline", deadline, "next", keyAdvice)
		w.warnedAt = now
	}
}

// KeyExpiry estimates when a key with an end expires, in unix ms.
func KeyExpiry(key api.Key, status api.Status) int64 {
	blocks := *key.Until - min(*key.Until, status.Height)
	return status.Now + int64(blocks)*status.BlockMs
}
