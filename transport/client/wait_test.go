package client_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// awaited is the outcome of a command in leaf 7.
var awaited = api.Outcome{ID: envelope.Identity{1}.String(), Accepted: true, Leaf: 7}

// nodeAt is a node whose final journal stays at a size. It holds a long poll for a later leaf for ever.
func nodeAt(size uint64, held func()) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		o := awaited
		o.Final = size > uint64(o.Leaf)
		switch path := r.URL.Path; {
		case path == string(api.GetFinalCheckpoint):
			held()
			_, _ = fmt.Fprintf(w, "origin\n%d\n%s\n\n— node AAAAAAAA\n", size, base64.StdEncoding.EncodeToString(make([]byte, 32)))
		case !o.Final && r.URL.Query().Has("wait"):
			held()
			<-r.Context().Done()
		case strings.HasPrefix(path, "/v1/commands/"):
			_ = json.NewEncoder(w).Encode(o)
		case o.Final:
			_, _ = w.Write([]byte("proof"))
		default:
			problemNode(http.StatusNotFound, fsm.NotFound)(w, r)
		}
	}
}

func TestWaitsLeaveANodeThatIsBehind(t *testing.T) {
	behind, current := nodeAt(5, func() {}), nodeAt(9, func() {})
	dial := func() *client.Client {
		return clientOfAll(t, client.Config{Patience: 20 * time.Millisecond}, behind, behind, current)
	}
	if o, err := dial().AwaitCheckpoint(t.Context(), awaited); err != nil || !o.Final {
		t.Errorf("AwaitCheckpoint: %+v, %v", o, err)
	}
	if o, err := dial().AwaitFinal(t.Context(), envelope.Identity{1}); err != nil || !o.Final {
		t.Errorf("AwaitFinal: %+v, %v", o, err)
	}
	if proof, err := dial().Receipt(t.Context(), 7); err != nil || string(proof) != "proof" {
		t.Errorf("Receipt: %q, %v", proof, err)
	}
}

func TestEndedWaitKeepsTheOutcome(t *testing.T) {
	for name, wait := range map[string]func(context.Context, *client.Client) (api.Outcome, error){
		"AwaitCheckpoint": func(ctx context.Context, c *client.Client) (api.Outcome, error) {
			return c.AwaitCheckpoint(ctx, awaited)
		},
		"AwaitFinal": func(ctx context.Context, c *client.Client) (api.Outcome, error) {
			return c.AwaitFinal(ctx, envelope.Identity{1})
		},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		o, err := wait(ctx, clientOf(t, nodeAt(5, cancel)))
		if !errors.Is(err, client.ErrNotFinal) || !errors.Is(err, context.Canceled) || !o.Accepted || o.Final {
			t.Errorf("%s: %+v, %v", name, o, err)
		}
	}
}

func TestFollowLeavesANodeThatStandsStill(t *testing.T) {
	stream := func(text string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			for r.Context().Err() == nil {
				_, _ = w.Write([]byte(text))
			}
		}
	}
	c := clientOfAll(t, client.Config{}, stream("id: 4\n\n"), stream("id: 5\nevent: reading\ndata: {\"kind\":\"reading\",\"leaf\":\"5\"}\n\n"))
	for e, err := range c.Follow(t.Context(), client.EventFilter{}, 4) {
		if err != nil || e.Leaf != 5 {
			t.Errorf("%+v, %v", e, err)
		}
		break
	}
}
