package client_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

var adminConfig = client.Config{Key: ed25519.NewKeyFromSeed(make([]byte, 32)), Cluster: "00", NoRetry: true, Patience: time.Hour}

// trialNode gives each command of a trial the same result.
func trialNode(result api.TriedCommand) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in api.TrialRequest
		if json.NewDecoder(http.MaxBytesReader(w, r.Body, api.MaxTrialBytes)).Decode(&in) != nil || len(in.Commands) > api.MaxTrialCommands {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		var out api.Trial
		for _, c := range in.Commands {
			one := result
			one.ID = envelope.Envelope{PayloadType: c.PayloadType, Payload: c.Payload}.Identity().String()
			out.Commands = append(out.Commands, one)
		}
		_ = json.NewEncoder(w).Encode(out)
	}
}

func problemNode(status int, code fsm.Code) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(api.Problem{Code: string(code)})
	}
}

func TestTryConfirmsWhatTwoNodesRefuse(t *testing.T) {
	refusal := func(code fsm.Code) api.TrialOutcome {
		return api.TrialOutcome{Refusal: &api.Problem{Code: string(code)}}
	}
	row := func(i int, p *api.Problem) http.HandlerFunc {
		return trialNode(api.TriedCommand{Now: api.TrialOutcome{Rows: []api.RefusedRow{{Position: i, Refusal: p}}}})
	}
	var (
		accepts = trialNode(api.TriedCommand{})
		refuses = trialNode(api.TriedCommand{Now: refusal(fsm.Paused)})
		differs = trialNode(api.TriedCommand{Now: refusal(fsm.NotFound)})
		later   = trialNode(api.TriedCommand{AfterDelay: new(refusal(fsm.Paused))})
		paused  = refusal(fsm.Paused).Refusal
		old     = problemNode(http.StatusNotFound, fsm.NotFound)
		down    = problemNode(http.StatusServiceUnavailable, fsm.Unavailable)
		unused  = func(http.ResponseWriter, *http.Request) { t.Error("a node got a needless request") }
		empty   = func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("{}")) }
	)
	for name, test := range map[string]struct {
		nodes     []http.HandlerFunc
		confirmed bool
		err       error
	}{
		"accepted":               {nodes: []http.HandlerFunc{accepts, unused}},
		"refused twice":          {nodes: []http.HandlerFunc{refuses, refuses, unused}, confirmed: true},
		"the only URL":           {nodes: []http.HandlerFunc{refuses}, confirmed: true},
		"the second accepts":     {nodes: []http.HandlerFunc{refuses, accepts}},
		"another code":           {nodes: []http.HandlerFunc{refuses, differs}},
		"after the delay":        {nodes: []http.HandlerFunc{later, later}, confirmed: true},
		"at another time":        {nodes: []http.HandlerFunc{refuses, later}},
		"the same row":           {nodes: []http.HandlerFunc{row(1, paused), row(1, paused)}, confirmed: true},
		"another row":            {nodes: []http.HandlerFunc{row(1, paused), row(2, paused)}},
		"one node is down":       {nodes: []http.HandlerFunc{down, refuses, refuses}, confirmed: true},
		"one node is old":        {nodes: []http.HandlerFunc{refuses, old, refuses}, confirmed: true},
		"no second node answers": {nodes: []http.HandlerFunc{refuses, down, old}},
		"old nodes":              {nodes: []http.HandlerFunc{old, down, old}, err: client.ErrNoTrial},
		"no admin":               {nodes: []http.HandlerFunc{old, problemNode(http.StatusForbidden, fsm.Unauthorized)}, err: client.ErrNotAdmin},
		"no usable answer":       {nodes: []http.HandlerFunc{down, empty, row(1, nil)}, err: client.ErrUnavailable},
	} {
		tried, err := clientOfAll(t, adminConfig, test.nodes...).Try(t.Context(), []envelope.Envelope{{Payload: []byte("{}")}})
		if !errors.Is(err, test.err) || err == nil && tried[0].Confirmed != test.confirmed {
			t.Errorf("%s: %+v, %v", name, tried, err)
		}
	}
}

// Commands that do not fit the first trial are tried without it, so their refusals prove nothing.
func TestTrySplitsALongList(t *testing.T) {
	commands := make([]envelope.Envelope, 60)
	for i := range commands {
		commands[i] = envelope.Envelope{PayloadType: fsm.TypeRegisterMeters.PayloadType(), Payload: bytes.Repeat([]byte{byte(i)}, 60_000)}
	}
	node := trialNode(api.TriedCommand{Now: api.TrialOutcome{Refusal: &api.Problem{Code: string(fsm.NotFound)}}})
	tried, err := clientOfAll(t, adminConfig, node).Try(t.Context(), commands)
	if err != nil || len(tried) != len(commands) {
		t.Fatalf("%d results, %v", len(tried), err)
	}
	const fitting = 52
	for i, one := range tried {
		if one.ID != commands[i].Identity().String() || one.Confirmed != (i < fitting) {
			t.Errorf("command %d: %+v", i, one)
		}
	}
}
