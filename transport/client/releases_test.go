package client_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func TestUnknownRefusalCode(t *testing.T) {
	accepted := answerCommands(func(id string) api.BatchLine { return api.BatchLine{Outcome: &api.Outcome{ID: id, Accepted: true}} })
	logged := answerCommands(func(id string) api.BatchLine { return api.BatchLine{Outcome: &api.Outcome{ID: id, Code: "Queued"}} })
	unlogged := answerCommands(func(string) api.BatchLine {
		return api.BatchLine{Problem: &api.Problem{Code: "Queued", Recovery: "Sign again."}}
	})
	for name, test := range map[string]struct {
		nodes            []http.HandlerFunc
		refused, unknown bool
	}{
		"one node":               {[]http.HandlerFunc{unlogged}, true, true},
		"two nodes":              {[]http.HandlerFunc{unlogged, unlogged}, true, true},
		"another one accepts":    {[]http.HandlerFunc{unlogged, accepted}, false, false},
		"the log has refused it": {[]http.HandlerFunc{logged, logged}, true, false},
	} {
		c := clientOfAll(t, client.Config{}, test.nodes...)
		_, single := c.Submit(t.Context(), oneReading(t))
		for _, err := range []error{single, c.SubmitBatch(t.Context(), []envelope.Envelope{oneReading(t)})[0].Err} {
			if client.IsCode(err, "Queued") != test.refused || errors.Is(err, client.ErrUnknown) != test.unknown || test.unknown && !strings.Contains(err.Error(), "does not know that code") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestEventsOfANewerRelease(t *testing.T) {
	c := clientOfAll(t, client.Config{}, func(w http.ResponseWriter, _ *http.Request) {
		for i, data := range []string{
			`{"kind":"release","leaf":"1","tax":{"rate":7}}`,
			`{"kind":"bulletin","leaf":"2","reason":{"text":"x"},"receipt":{"kind":"bulletin"}}`,
			`{"kind":"witnessed","leaf":"3","checkpoint":{"size":"900"}}`,
			`{"kind":"checkpoint","leaf":"4","checkpoint":{"size":"5","age":1}}`,
			`{"kind":"release","leaf":"5","market":7}`, // ends the stream
			`{"kind":"release","leaf":"6"}`,
		} {
			_, _ = fmt.Fprintf(w, "id: %d\ndata: %s\n\n", i+1, data)
		}
	})
	var got []string
	for e, err := range c.Follow(t.Context(), client.EventFilter{}, 0) {
		if got = append(got, fmt.Sprintf("%s %d %s %t %v", e.Kind, e.Leaf, e.Receipt, e.Checkpoint != nil, err)); len(got) == 5 {
			break
		}
	}
	// The node begins every stream with the first event.
	want := `release 1  false <nil>|bulletin 2 {"kind":"bulletin"} false <nil>|witnessed 3  false <nil>|checkpoint 4  true <nil>|release 1  false <nil>`
	if strings.Join(got, "|") != want {
		t.Errorf("got %q", got)
	}
}

func TestPinsOfANewerRelease(t *testing.T) {
	g, now := foundedAt(t, []string{"https://127.0.0.1:1", "https://127.0.0.1:2", "https://127.0.0.1:3"}), time.Now()
	name := g.Nodes[0].Name
	for added, valid := range map[string]bool{`"quic":{"port":1}`: true, `"node":"` + name + `"`: false} {
		e := api.NewPins(g.Cluster, name, []api.Pin{{1}}, now).Sign(nodeKey(name))
		e.Payload = append([]byte("{"+added+","), e.Payload[1:]...)
		if _, err := api.VerifyPins(e, g.Cluster, api.KeysOf(g), now); err == nil {
			t.Errorf("%s: the signature need not cover it", added)
		}
		e.Signatures[0] = envelope.Sign(nodeKey(name), e.PayloadType, e.Payload)
		if pins, err := api.VerifyPins(e, g.Cluster, api.KeysOf(g), now); (err == nil) != valid || valid && !pins.Holds(api.Pin{1}) {
			t.Errorf("%s: %+v, %v", added, pins, err)
		}
	}
}

func TestParseGenesis(t *testing.T) {
	for name, want := range map[string]string{"genesis.json": "g was written by release v0.1.0", "node.json": "g: payload type", "dbe36273/genesis.json": "<nil>"} {
		file, err := os.ReadFile("../../internal/e62c18a4/testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := client.ParseGenesis("g", file); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
