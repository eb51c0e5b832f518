package open

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// An open page reads the payload of a posted command once, and again after a change of its row.
func TestAnOpenPageReadsOnlyTheList(t *testing.T) {
	var requests, required atomic.Uint32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		command := api.PendingCommand{
			ID: strings.Repeat("5a", 32), Name: "deposit", Size: 2_000, Required: required.Load(), ExpiresAt: 1 << 50, PayloadType: "application/vnd.tallyvault.deposit.v1+json",
			Signed: []api.Approval{{Principal: "ann", Signature: api.Signature{KeyID: strings.Repeat("00", 16), Sig: strings.Repeat("A", 86) + "=="}}},
		}
		_ = json.NewEncoder(w).Encode(api.PendingCommands{Reader: "ben", MaySign: true, Commands: []api.PendingCommand{command}}) // the client reports a failure
	}))
	defer server.Close()
	authorities := x509.NewCertPool()
	authorities.AddCert(server.Certificate())
	node, err := client.Dial(client.Config{URLs: []string{server.URL}, CA: authorities, NoRetry: true, Cluster: "00", Signer: ed25519.NewKeyFromSeed(make([]byte, 32))})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	memory := &postedMemory{access: &access{node: node, timeout: time.Minute}}
	for i, look := range []struct{ required, requests uint32 }{{2, 2}, {2, 1}, {3, 2}} {
		required.Store(look.required)
		requests.Store(0)
		if _, err := memory.posted(t.Context(), phrase.Money{}); err != nil || requests.Load() != look.requests {
			t.Errorf("look %d: %d requests, %v", i, requests.Load(), err)
		}
	}
}

// A page waits briefly for a slow list, says so, and finds the list at a later visit.
func TestASlowListOfPostedCommandsArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := 0
		list := &postedList{ctx: t.Context(), read: func(ctx context.Context, _ phrase.Money) ([]explorer.Posted, error) {
			reads++
			return make([]explorer.Posted, 1), wait.Sleep(ctx, 5*time.Second)
		}}
		for i, want := range []struct {
			commands int
			known    bool
		}{{0, false}, {0, false}, {1, true}, {1, false}} {
			began := time.Now()
			got, err := list.current(t.Context(), phrase.Money{})
			if len(got) != want.commands || (err == nil) != want.known || time.Since(began) > postedWait {
				t.Errorf("page %d: %d commands after %s: %v", i, len(got), time.Since(began), err)
			}
		}
		<-list.begin(phrase.Money{})
		if reads != 2 {
			t.Errorf("%d reads", reads)
		}
	})
}
