package demo

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// acceptsAfter is a cluster that needs this time for each batch.
type acceptsAfter time.Duration

func (a acceptsAfter) SubmitBatch(ctx context.Context, batch []envelope.Envelope) []client.Result {
	err := wait.Sleep(ctx, time.Duration(a))
	results := make([]client.Result, len(batch))
	for i := range results {
		results[i].Err = err
	}
	return results
}

func TestSlowMachineSendsAllReadings(t *testing.T) {
	config := Config{For: 4 * time.Second, Households: 2}
	signer := command.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	for answer, lasts := range map[time.Duration]time.Duration{
		time.Millisecond: config.For + roundPause,
		5 * time.Second:  55 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			meters, err := config.allMeters(began)
			if err != nil {
				t.Fatal(err)
			}
			seen := newCounts()
			if err := config.sendReadings(t.Context(), acceptsAfter(answer), signer, time.Now, metersOf(gridCoop, meters), seen); err != nil {
				t.Fatal(err)
			}
			const want = 2 * (1 + 10) // a baseline and ten readings of each household
			if took := time.Since(began); seen.accepted != want || took != lasts {
				t.Errorf("with answers after %v: %d readings in %v, want %d in %v", answer, seen.accepted, took, want, lasts)
			}
		})
	}
}
