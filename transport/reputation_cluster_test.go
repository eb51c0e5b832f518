//go:build system

package transport_test

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// records: the reputation of a provider and the record of an oracle, after four readings were
// closed. A suspended provider reads who suspended it and why.
func (s *story) records(t *testing.T) {
	var r api.Reputation
	s.get(t, "/v1/providers/sunny/reputation", nil, &r)
	if !r.Active || r.Change != nil || len(r.Counters) != 4 || r.Counters[1].Successes == 0 || r.ScorePpm == 0 || r.ConfidencePpm == 0 {
		t.Errorf("the reputation of sunny is %+v", r)
	}
	var record api.OracleRecord
	s.get(t, "/v1/oracles/oracle-a/record", nil, &record)
	if m := record.Markets; len(m) != 1 || m[0].Market != energy || m[0].InTime+m[0].Late+m[0].Silent != 4 {
		t.Errorf("the record of oracle-a is %+v", record)
	}
	if _, text := s.do(t, "GET", s.Nodes[0].URL+"/v1/oracles/sunny/record", s.token(t, "sunny"), nil); decode[api.Problem](t, text).Code != "NotFound" {
		t.Errorf("the record of a provider: %s", text)
	}
	s.Threshold(&fsm.SetProvider{Provider: "windy", Reason: "opened meter"})
	own := s.Client("windy", 0)
	e, err := own.Explain(s.Context(), "provider/windy")
	if err != nil || e.Status != "suspended" || !strings.Contains(e.Sentence, `("opened meter"), and its new readings are refused until the admins readmit it`) {
		t.Errorf("the suspension is explained as %+v, %v", e, err)
	}
	s.Threshold(&fsm.SetProvider{Provider: "windy", Active: true, Reason: "new seal"})
	if r, err = own.Reputation(s.Context(), "windy"); err != nil || !r.Active || r.Change == nil || !r.Change.Active || r.Change.Reason != "new seal" || len(r.Change.Signers) != 2 {
		t.Errorf("after the readmission the reputation is %+v, %v", r, err)
	}
	if _, err = own.Receipt(s.Context(), uint64(r.Change.Receipt)); err != nil {
		t.Errorf("the provider cannot read the receipt: %v", err)
	}
	if _, err = own.Reputation(s.Context(), "sunny"); err == nil {
		t.Error("a provider reads the reputation of another one")
	}
}
