package client_test

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// clientOf returns a client of one node, whose API is the given handler.
func clientOf(t *testing.T, node http.HandlerFunc) *client.Client {
	t.Helper()
	server := httptest.NewTLSServer(node)
	t.Cleanup(server.Close)
	pool := x509.NewCertPool()
	pool.AddCert(server.Certificate())
	c, err := client.Dial(client.Config{URLs: []string{server.URL}, CA: pool})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func oneReading(t *testing.T) envelope.Envelope {
	t.Helper()
	s := command.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, 32)), Cluster: [16]byte{7}}
	e, err := s.Build(&fsm.SubmitReading{Market: "energy", Meter: "m", Register: 5, MeasuredAt: 3}, "m/m", 1, time.UnixMilli(1_764_000_000_000), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func submits(r *http.Request) bool { return r.Method == http.MethodPost }

// A refusal does not end a submission while an earlier attempt may have been logged and no
// node can read the log. A caller that believed the refusal would sign another command.
func TestRefusalAfterAnOpenAttempt(t *testing.T) {
	for path, refusal := range map[string]func() string{
		"/v1/commands": func() string { return "" },
		"/v1/commands:batch": func() string {
			line, _ := json.Marshal(api.BatchLine{Line: 1, Problem: &api.Problem{Code: "Expired", Status: 422}})
			return string(line) + "\n"
		},
	} {
		var attempts atomic.Int32
		ctx, cancel := context.WithCancel(t.Context())
		c := clientOf(t, func(w http.ResponseWriter, r *http.Request) {
			if attempts.Load() >= 2 { // the client has gone on after the refusal
				time.AfterFunc(time.Second, cancel)
			}
			switch {
			case !submits(r):
				w.WriteHeader(http.StatusServiceUnavailable)
				fmt.Fprint(w, `{"code":"Unavailable"}`)
			case attempts.Add(1) == 1:
				panic(http.ErrAbortHandler)
			case refusal() != "":
				fmt.Fprint(w, refusal())
			default:
				w.WriteHeader(http.StatusUnprocessableEntity)
				fmt.Fprint(w, `{"code":"Expired"}`)
			}
		})
		var err error
		if strings.HasSuffix(path, ":batch") {
			err = c.SubmitBatch(ctx, []envelope.Envelope{oneReading(t)})[0].Err
		} else {
			_, err = c.Submit(ctx, oneReading(t))
		}
		cancel()
		if attempts.Load() < 2 || !errors.Is(err, client.ErrUnknown) {
			t.Errorf("%s: after %d attempts: %v", path, attempts.Load(), err)
		}
	}
}

// A client without a key cannot read the log. So one node's refusal is no outcome while a slower node has the command.
func TestRefusalBesideASilentNode(t *testing.T) {
	var attempts atomic.Int32
	node := func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if attempts.Add(1) == 1 {
			<-r.Context().Done()
			return
		}
		w.WriteHeader(http.StatusUnprocessableEntity)
		fmt.Fprint(w, `{"code":"Expired"}`)
	}
	c := clientOfAll(t, client.Config{Patience: time.Millisecond}, node, node)
	if _, err := c.Submit(t.Context(), oneReading(t)); !errors.Is(err, client.ErrUnknown) || !strings.Contains(err.Error(), "the signer's key") {
		t.Errorf("after %d attempts: %v", attempts.Load(), err)
	}
}

// The client ignores an outcome that names another command or none.
func TestOutcomeOfAnotherCommand(t *testing.T) {
	for _, answered := range []api.Outcome{{}, {ID: strings.Repeat("ab", 32), Accepted: true}} {
		ctx, cancel := context.WithCancel(t.Context())
		c := clientOf(t, func(w http.ResponseWriter, r *http.Request) {
			if submits(r) { // the caller's time begins when the command has arrived
				time.AfterFunc(300*time.Millisecond, cancel)
			}
			var body any = answered
			if strings.HasSuffix(r.URL.Path, ":batch") {
				body = api.BatchLine{Line: 1, Outcome: &answered}
			}
			_ = json.NewEncoder(w).Encode(body)
		})
		o, err := c.Submit(ctx, oneReading(t))
		if !errors.Is(err, client.ErrUnknown) {
			t.Errorf("answer %+v gave outcome %+v, %v", answered, o, err)
		}
		if r := c.SubmitBatch(ctx, []envelope.Envelope{oneReading(t)})[0]; !errors.Is(r.Err, client.ErrUnknown) && !errors.Is(r.Err, client.ErrUnavailable) {
			t.Errorf("in a batch, answer %+v gave %+v", answered, r)
		}
		cancel()
	}
}
