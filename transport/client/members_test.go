package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func TestAFalseClaimOfAChangeCostsOneRequest(t *testing.T) {
	var chains atomic.Int64
	g, _ := foundedWith(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderPolicyChanges, "7")
		if r.URL.Path == string(api.GetPolicy) {
			chains.Add(1)
		}
	}, "node-a", "node-b", "node-c")
	c := dialed(t, g)
	for range 3 {
		if s, err := c.Status(t.Context()); err != nil || s.Node == "" {
			t.Fatalf("%+v, %v", s, err)
		}
	}
	if n := chains.Load(); n == 0 || n >= 3 {
		t.Errorf("%d requests for the chain", n)
	}
	if got := fmt.Sprint(c.Members()); !strings.Contains(got, "node-a") || len(c.Members()) != 3 {
		t.Errorf("members %s", got)
	}
}

func TestOnlyAFollowingClientAsksForAnAddress(t *testing.T) {
	var silent atomic.Bool
	g, urls := foundedWith(t, func(http.ResponseWriter, *http.Request) {
		if silent.Load() {
			panic(http.ErrAbortHandler)
		}
	}, "node-a", "node-b", "node-c")
	silent.Store(true)
	via := aliases(urls)[0]
	told := 0
	c, err := client.Dial(client.Config{Genesis: g, Via: []string{via}, NoRetry: true, OnNoMember: func(error) { told++ }})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Status(t.Context())
	if !errors.As(err, new(*client.NoMemberError)) || !errors.Is(err, client.ErrUnavailable) || told != 1 {
		t.Errorf("told %d times: %v", told, err)
	}
	if failed, _ := errors.AsType[client.NodeErrors](err); len(failed) != 4 || failed[3].URL != via {
		t.Errorf("the error lacks the reason for %s: %v", via, err)
	}
	if _, err := dialed(t, g, urls...).Status(t.Context()); err == nil || errors.As(err, new(*client.NoMemberError)) {
		t.Errorf("with given URLs: %v", err)
	}
	silent.Store(false)
	if _, err := c.Status(t.Context()); err != nil {
		t.Errorf("after the nodes came back: %v", err)
	}
}

func TestAViaOfAnotherClusterIsNamed(t *testing.T) {
	g, _ := foundedWith(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "node-a", "node-b", "node-c")
	stranger := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.PolicyChain{Chain: "tallyvault-policy-chain v1\n"})
	}))
	defer stranger.Close()
	c, err := client.Dial(client.Config{Genesis: g, Via: []string{stranger.URL}, NoRetry: true})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Status(t.Context())
	if text := fmt.Sprint(err); !strings.Contains(text, stranger.URL) || !strings.Contains(text, "another cluster") {
		t.Error(text)
	}
}

// A node that was replaced while it was cut off has no leader, and does not know why.
func TestABatchLeavesANodeThatIsUnavailable(t *testing.T) {
	c := clientOfAll(t, client.Config{},
		answerCommands(func(string) api.BatchLine { return api.BatchLine{Problem: &api.Problem{Code: "Unavailable"}} }),
		answerCommands(func(id string) api.BatchLine { return api.BatchLine{Outcome: &api.Outcome{ID: id, Accepted: true}} }),
	)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if results := c.SubmitBatch(ctx, []envelope.Envelope{oneReading(t)}); results[0].Err != nil {
		t.Error(results[0].Err)
	}
}
