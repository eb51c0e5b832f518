package review

import (
	"crypto/x509"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// nodeWithMisfit returns a client of a node with one reading, which states 40 kWh and would count 110.
func nodeWithMisfit(t *testing.T, readable []api.Agreement) *client.Client {
	stated := claim.Stating(40)
	answers := map[string]any{
		string(api.GetAgreements): map[string]any{"agreements": readable},
		string(api.GetMeters): api.Meters{Meters: []api.Meter{
			{Meter: "roof", Market: "energy", Payer: "grant", Provider: "sola", Unit: "kWh"},
		}},
		string(api.GetReadings): api.Readings{Readings: []api.Reading{{
			Market: "energy", Number: 1, Meter: "roof", MeasuredAt: 1_800_000_000_000, Register: new(api.Uint64(140)),
			Base: &api.Base{Register: 30}, ClockSync: stated.ClockSync, MeterStatus: stated.MeterStatus,
		}}},
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := answers[r.URL.Path]
		if r.URL.Query().Get("after") == "1" {
			answer = api.Readings{}
		}
		if err := json.NewEncoder(w).Encode(answer); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	authority := x509.NewCertPool()
	authority.AddCert(server.Certificate())
	node, err := client.Dial(client.Config{URLs: []string{server.URL}, CA: authority, NoRetry: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return node
}

func TestAMisfitIsNamedAlsoIfTheAgreementIsUnreadable(t *testing.T) {
	vote := command.Unsigned("attest", &fsm.Attest{
		Market: "energy", Ranges: []fsm.AttestedRange{{From: 1, To: 1}},
	})
	parsed, err := command.Parse(vote)
	if err != nil {
		t.Fatal(err)
	}
	for want, readable := range map[Level][]api.Agreement{
		Hold:    {{Payer: "grant", Provider: "sola"}},
		Caution: {},
	} {
		request := Request{Commands: []envelope.Envelope{vote}, Goal: ToSubmit, Author: true, Node: nodeWithMisfit(t, readable)}
		r := &reviewer{Request: request, list: []*fsm.Command{parsed}}
		if err := r.guardVotes(t.Context()); err != nil {
			t.Fatal(err)
		}
		if len(r.findings) != 1 || r.findings[0].Level != want || !strings.Contains(r.findings[0].Text, "states 40 kWh") {
			t.Errorf("with %d agreements: %+v", len(readable), r.findings)
		}
	}
}
