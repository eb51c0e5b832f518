package transport

import (
	"encoding/json"
	"testing"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// A stream decodes only leaves that can give an event that its filter selects. The leaves here are cut
// short, so that decoding them is an error.
func TestFiltersDecodeOnlyWhatTheyNeed(t *testing.T) {
	command := func(name string) string {
		_, kind, ok := fsm.NewPayload(name)
		if !ok {
			t.Fatal(name)
		}
		return string([]byte{fsm.LeafCommand, byte(kind >> 8), byte(kind), 1})
	}
	leaves := map[string]string{
		"submit_reading": command("submit_reading"), "attest": command("attest"),
		"settlement": `{"kind":"settlement",`, "reading": `{"kind":"reading",`, "cut": `{"kind":"cut",`,
	}
	reader := rights.Reader{All: true, Principal: "ada"}
	for _, tt := range []struct {
		filter  string
		decoded []string
	}{
		{api.EventAccepted, []string{"submit_reading"}},
		{api.EventOutcome, []string{"submit_reading", "attest"}},
		{api.EventRejected, []string{"reading"}},
		{api.EventClosed + "," + api.EventCheckpoint, []string{"reading"}},
		{"settlement,cut", []string{"settlement", "cut"}},
		{"", []string{"submit_reading", "attest", "settlement", "reading", "cut"}},
	} {
		f, err := parseEventFilter(map[string]string{"kind": tt.filter})
		if err != nil {
			t.Fatal(err)
		}
		wanted := map[string]bool{}
		for _, name := range tt.decoded {
			wanted[name] = true
		}
		for name, text := range leaves {
			e, err := new(Server).event(reader, f, cluster.ScannedLeaf{Leaf: 1, Text: []byte(text)})
			if decoded := err != nil; e != nil || decoded != wanted[name] {
				t.Errorf("filter %q, %s: decoded %v, event %v", tt.filter, name, decoded, e)
			}
		}
	}
}

func TestFiltersSkipOtherProviders(t *testing.T) {
	f := eventFilter{provider: "sunny"}
	for provider, skipped := range map[string]bool{"sunny": false, "windy": true} {
		for kind, receipt := range map[string]any{
			fsm.KindSettlement: fsm.SettlementReceipt{Provider: provider}, fsm.KindRelease: fsm.ReleaseReceipt{Provider: provider},
		} {
			text, err := json.Marshal(receipt)
			if err != nil || f.isAboutOthers(kind, text) != skipped || (eventFilter{}).isAboutOthers(kind, text) {
				t.Errorf("%s of %s: want skipped = %v, and never without a filter: %v", kind, provider, skipped, err)
			}
		}
	}
}
