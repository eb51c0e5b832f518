package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// endless sends white space a little above the least rate, for ever.
func endless(w http.ResponseWriter, r *http.Request) {
	for r.Context().Err() == nil {
		_, _ = w.Write(bytes.Repeat([]byte{' '}, 2500))
		_ = http.NewResponseController(w).Flush()
		<-time.After(time.Second)
	}
}

// besideEndless returns the handler of a committee whose first node never ends an answer.
func besideEndless(others farHandler) farHandler {
	return func(node int, w http.ResponseWriter, r *http.Request) {
		if node == 0 {
			endless(w, r)
			return
		}
		others(node, w, r)
	}
}

// endsWithin returns the error of a call that must end by itself in a simulated time.
func endsWithin(t *testing.T, limit time.Duration, call func(context.Context) error) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	err := call(ctx)
	if ctx.Err() != nil {
		t.Errorf("the call has not ended after %v", limit)
	}
	return err
}

// The honest nodes have no leader when they first get the request.
func TestAnEndlessAnswerPreventsNoRetry(t *testing.T) {
	for _, batch := range []bool{false, true} {
		var requests atomic.Int32
		electing := func(node int, w http.ResponseWriter, r *http.Request) {
			if requests.Add(1) > 4 {
				accepting(node, w, r)
				return
			}
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"code":"Unavailable"}`)
		}
		farAway(t, slowlink.Shape{}, besideEndless(electing), func(t *testing.T, f *farNodes) {
			c := f.client(client.Config{})
			err := endsWithin(t, 30*time.Second, func(ctx context.Context) error {
				if batch {
					return c.SubmitBatch(ctx, []envelope.Envelope{oneReading(t)})[0].Err
				}
				_, err := c.Submit(ctx, oneReading(t))
				return err
			})
			if err != nil || requests.Load() != 5 {
				t.Errorf("batch %t: after %d requests to honest nodes: %v", batch, requests.Load(), err)
			}
		})
	}
}

// A server without a member's key claims to be a new node, and never ends the proof of that.
func TestAnEndlessChainKeepsNoCommandFromTheOthers(t *testing.T) {
	farAway(t, slowlink.Shape{}, besideEndless(accepting), func(t *testing.T, f *farNodes) {
		f.names[0].Store("stranger")
		err := endsWithin(t, 20*time.Second, func(ctx context.Context) error {
			_, err := f.client(client.Config{}).Submit(ctx, oneReading(t))
			return err
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestAnEndlessAnswerHidesNoRefusalOfTheOthers(t *testing.T) {
	refusing := func(_ int, w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"code":"Unauthorized"}`)
	}
	farAway(t, slowlink.Shape{}, besideEndless(refusing), func(t *testing.T, f *farNodes) {
		err := endsWithin(t, 35*time.Second, func(ctx context.Context) error {
			_, err := f.client(client.Config{}).ListInbox(ctx)
			return err
		})
		if !client.IsCode(err, "Unauthorized") {
			t.Error(err)
		}
	})
}

// One node is down, so the client also looks for a new committee. The first node acts like an old release, to be asked.
func TestAnEndlessAnswerBesideANodeThatIsDown(t *testing.T) {
	handle := func(node int, w http.ResponseWriter, r *http.Request) {
		switch node {
		case 0:
			w.Header().Del(api.HeaderPolicyChanges)
			endless(w, r)
		case 1:
			panic(http.ErrAbortHandler)
		default:
			emptyInbox(node, w, r)
		}
	}
	farAway(t, slowlink.Shape{}, handle, func(t *testing.T, f *farNodes) {
		var list client.InboxList
		err := endsWithin(t, 95*time.Second, func(ctx context.Context) (err error) {
			list, err = f.client(client.Config{}).ListInbox(ctx)
			return err
		})
		if err != nil || len(list.Failed) != 2 {
			t.Errorf("want a list with two gaps: %v", errors.Join(err, list.Failed))
		}
	})
}
