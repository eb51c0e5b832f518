package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func readingsOfMeter(t *testing.T, meter string, count uint64) (list []envelope.Envelope) {
	t.Helper()
	s := command.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, 32)), Cluster: [16]byte{7}}
	for i := range count {
		e, err := s.Build(&fsm.SubmitReading{Market: "energy", Meter: meter, MeasuredAt: 3}, "m/"+meter, i+1, time.Now(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, e)
	}
	return list
}

// nodeWithNonces accepts rising nonces, except where obstacle has a problem. Requests count from 1.
func nodeWithNonces(obstacle func(request int, lane string) *api.Problem) http.HandlerFunc {
	var mu sync.Mutex
	requests, last := 0, map[string]uint64{}
	return func(w http.ResponseWriter, r *http.Request) {
		if !submits(r) {
			return
		}
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		requests++
		for i, text := range bytes.Fields(body) {
			e, _ := envelope.Parse(text)
			c, _ := command.Parse(e)
			h := c.Header()
			line := api.BatchLine{Line: i + 1, Problem: obstacle(requests, h.Lane)}
			switch {
			case line.Problem != nil:
			case h.Nonce <= last[h.Lane]:
				line.Problem = &api.Problem{Code: "NonceReplay", Status: http.StatusConflict}
			default:
				last[h.Lane] = h.Nonce
				line.Outcome = &api.Outcome{ID: e.Identity().String(), Accepted: true}
			}
			_ = json.NewEncoder(w).Encode(line)
		}
	}
}

// After a broken connection the batch takes several requests, and the first of them finds no leader.
func TestALaterRequestOfABatchUsesUpNoNonce(t *testing.T) {
	for _, status := range []int{http.StatusServiceUnavailable, http.StatusGatewayTimeout} {
		c := clientOf(t, nodeWithNonces(func(request int, _ string) *api.Problem {
			switch request {
			case 1:
				panic(http.ErrAbortHandler)
			case 2:
				return &api.Problem{Code: "Unavailable", Status: status}
			}
			return nil
		}))
		for i, result := range c.SubmitBatch(t.Context(), readingsOfMeter(t, "roof", 200)) {
			if result.Err != nil {
				t.Errorf("after the status %d, reading %d: %v", status, i+1, result.Err)
				break
			}
		}
	}
}

func TestALaneThatWaitsHoldsNoOtherBack(t *testing.T) {
	c := clientOf(t, nodeWithNonces(func(request int, lane string) *api.Problem {
		if request > 1 || lane != "m/roof" {
			return nil
		}
		return &api.Problem{Code: "RateLimited", Status: http.StatusTooManyRequests, Fields: map[string]string{"retry_after_s": "3600"}}
	}))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	results := c.SubmitBatch(ctx, append(readingsOfMeter(t, "roof", client.MaxBatch+1), readingsOfMeter(t, "barn", 1)...))
	held := results[client.MaxBatch].Err
	if problem, ok := errors.AsType[*api.Problem](held); !ok || problem.Code != "RateLimited" || errors.Is(held, client.ErrUnknown) {
		t.Errorf("the reading behind those that wait: %v", held)
	}
	if other := results[client.MaxBatch+1].Err; other != nil {
		t.Errorf("the reading of another meter: %v", other)
	}
}
