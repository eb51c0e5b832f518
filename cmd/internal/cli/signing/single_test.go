package signing

import (
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Equal payments that begin in the same millisecond are different commands, and live almost as long
// as requested.
func TestEqualPaymentsAreDistinct(t *testing.T) {
	h := command.Headers{Now: time.UnixMilli(1_764_000_000_000), Life: time.Hour}.Single("1", 1, nil)
	seen := map[fsm.Header]bool{}
	for range 100 {
		d := distinct(h)
		seen[d] = true
		if d.ExpiresAt > h.ExpiresAt || d.ExpiresAt < h.ExpiresAt-time.Minute.Milliseconds() {
			t.Errorf("it ends at %d instead of %d", d.ExpiresAt, h.ExpiresAt)
		}
	}
	if len(seen) < 50 {
		t.Errorf("100 payments are %d commands", len(seen))
	}
	h.ExpiresAt = h.IssuedAt + 1
	if distinct(h) != h {
		t.Error("a life of a millisecond changed")
	}
}
