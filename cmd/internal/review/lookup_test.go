package review

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func parsedOf(t *testing.T, name string, body any) *fsm.Command {
	t.Helper()
	parsed, err := command.Parse(command.Unsigned(name, body))
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

func TestEveryMultisigCommandHasAnObject(t *testing.T) {
	withRows := map[string]any{
		"record_payout": &fsm.RecordPayout{Withdrawal: [32]byte{1}},
		"recall":        &fsm.Recall{Withdrawals: [][32]byte{{1}}},
		"set_meters":    &fsm.SetMeters{Meters: []fsm.MeterChange{{Meter: "roof"}}},
	}
	for _, name := range fsm.CommandNames() {
		c := templateOf(t, name)
		if body := withRows[name]; body != nil {
			c = parsedOf(t, name, body)
		}
		if c.ThresholdHeader() != nil && len(ObjectsOf(c)) == 0 {
			t.Errorf("%s belongs to no object: add it to subjects.go", name)
		}
	}
}

func TestEquivalentCommands(t *testing.T) {
	later := fsm.ThresholdHeader{Salt: [16]byte{1}, IssuedAt: 5, ExpiresAt: 9}
	decision := func(reason string) []fsm.Resolution { return []fsm.Resolution{{Dispute: 1, Reason: reason}} }
	for _, tt := range []struct {
		name string
		a, b any
		same bool
	}{
		{"rollback", &fsm.Rollback{Reason: "twice"}, &fsm.Rollback{ThresholdHeader: later, Reason: "forged"}, true},
		{"rollback", &fsm.Rollback{}, &fsm.Rollback{Disbursement: [32]byte{1}}, false},
		{"rollback", &fsm.Rollback{}, &fsm.Rollback{ThresholdHeader: fsm.ThresholdHeader{Era: "1-00"}}, false},
		{"debit", &fsm.Debit{Note: "fee"}, &fsm.Debit{Note: "charge"}, true},
		{"recall", &fsm.Recall{Withdrawals: [][32]byte{{2}, {1}}}, &fsm.Recall{Withdrawals: [][32]byte{{1}, {2}}}, true},
		{"set_payee", &fsm.SetPayee{Address: "AT1"}, &fsm.SetPayee{Address: "AT2"}, false},
		{"rebase_meter", &fsm.RebaseMeter{Reason: "swap"}, &fsm.RebaseMeter{Reason: "rollover"}, false},
		{"resolve", &fsm.Resolve{Resolutions: decision("not_owed")}, &fsm.Resolve{Resolutions: decision("false_reading")}, false},
	} {
		a, b := parsedOf(t, tt.name, tt.a), parsedOf(t, tt.name, tt.b)
		if same := effectOf(a) == effectOf(b); same != tt.same {
			t.Errorf("%+v and %+v: equivalent is %t", tt.a, tt.b, same)
		}
		if !bytes.Equal(strict.Encode(a.Body()), strict.Encode(tt.a)) {
			t.Errorf("the comparison has changed %+v", tt.a)
		}
	}
}

// lookupWith returns a lookup whose node is at height 100 and second 100, and has one response for all other reads.
func lookupWith(t *testing.T, response any) Lookup {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == string(api.GetStatus) {
			_ = json.NewEncoder(w).Encode(api.Status{Height: 100, Epoch: 10, Now: 100_000, BlockMs: 1000})
			return
		}
		_ = json.NewEncoder(w).Encode(response)
	}))
	t.Cleanup(server.Close)
	authority := x509.NewCertPool()
	authority.AddCert(server.Certificate())
	node, err := client.Dial(client.Config{URLs: []string{server.URL}, CA: authority, NoRetry: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	g := &genesis.Signed{}
	g.BlockMs, g.EpochBlocks = 1000, 10
	return Lookup{Node: node, Genesis: g}
}

func TestDeadlines(t *testing.T) {
	h := fsm.ThresholdHeader{ExpiresAt: 900_000}
	rollback := parsedOf(t, "rollback", &fsm.Rollback{ThresholdHeader: h})
	resolve := parsedOf(t, "resolve", &fsm.Resolve{ThresholdHeader: h, Market: "energy", Resolutions: []fsm.Resolution{{Dispute: 1}}})
	change := parsedOf(t, "set_market", &fsm.SetMarket{ThresholdHeader: h, Market: genesis.Market{Market: "energy"}, ActivationEpoch: 12})
	undo := parsedOf(t, "rollback_market", &fsm.RollbackMarket{ThresholdHeader: h, Market: "energy", ActivationEpoch: 5})
	markets := json.RawMessage(`{"markets": [{"market": "energy"}]}`)
	finalAt := func(at int64) (d api.OneDisbursement) {
		d.Waits, d.Earliest = &api.DisbursementWait{}, &api.Dates{Finalized: api.Due{At: at}}
		return d
	}
	for name, tt := range map[string]struct {
		command *fsm.Command
		object  any
		second  int64
		text    string
	}{
		"the window ends first":  {rollback, finalAt(200_000), 200, "the rollback window ends"},
		"the command ends first": {rollback, finalAt(950_000), 900, "Expires"},
		"a pause":                {rollback, finalAt(0), 900, "Expires"},
		"a final payment":        {rollback, api.OneDisbursement{}, 0, "too late"},
		"a failed read":          {rollback, "nonsense", 900, "could not be read"},
		"an open dispute":        {resolve, api.Dispute{Status: fsm.DisputeOpen, Ends: 150}, 150, "dispute energy/1"},
		"an ended dispute":       {resolve, api.Dispute{Status: fsm.DisputeUpheld}, 0, "too late"},
		"a change of a market":   {change, markets, 120, "epoch"},
		"a new market":           {change, api.Markets{}, 900, "Expires"},
		"a rollback of a market": {undo, markets, 300, "the rollback window ends"},
	} {
		d := lookupWith(t, tt.object).deadlineOf(t.Context(), tt.command)
		if max(d.At.Unix(), 0) != tt.second || !strings.Contains(d.String(), tt.text) {
			t.Errorf("%s: second %d: %s", name, d.At.Unix(), d)
		}
	}
}
