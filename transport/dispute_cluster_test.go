//go:build system

package transport_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// dispute makes a payer dispute a new settlement of a meter, and returns the dispute's number. The
// dispute windows of these tests are short, so on a busy machine it can take several readings.
func (s *story) dispute(t *testing.T, provider, payer, meter string) uint64 {
	t.Helper()
	var number uint64
	s.Until("a dispute of "+payer+" being accepted", func() bool {
		m, _ := s.Nodes[0].Cluster.View().Oracle().Meter(meter)
		s.accepted(t, provider, "m/"+meter, &fsm.SubmitReading{
			Market: energy, Meter: meter, Register: m.BaseRegister + 100, MeasuredAt: max(m.BaseMeasuredAt+1_000, time.Now().UnixMilli()),
			Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
		})
		var newest oracle.Settlement
		s.Until("a settlement of "+meter, func() bool {
			s.Nodes[0].Cluster.View().Oracle().Settlements(energy, 0, func(set oracle.Settlement) bool {
				if set.Meter == meter && set.ToRegister > m.BaseRegister {
					newest = set
				}
				return true
			})
			return newest.Number > 0
		})
		body, _ := s.sign(t, payer, "3", &fsm.Dispute{
			Market: energy, Reason: oracle.FalseReading, Note: "seen by " + payer,
			Disputes: []fsm.DisputedSettlement{{Settlement: newest.Number, Owed: newest.Delta - 60}},
		})
		response, text := s.do(t, http.MethodPost, s.Nodes[0].URL+"/v1/commands", "", body)
		if response.StatusCode != http.StatusOK {
			return false
		}
		var err error
		number, err = strconv.ParseUint(decode[api.Outcome](t, text).Result["first"], 10, 64)
		return err == nil
	})
	return number
}

// disputes: an open dispute is in the list, and one that has ended in the other one.
func (s *story) disputes(t *testing.T) {
	s.attest(t)
	number := s.dispute(t, "sunny", "city", meterA)
	var open, ended api.Disputes
	s.get(t, "/v1/disputes", url.Values{"market": {energy}}, &open)
	if len(open.Disputes) != 1 || uint64(open.Disputes[0].Number) != number || open.Disputes[0].Units != 60 || open.Disputes[0].Opener != "city" {
		t.Errorf("open disputes: %+v", open)
	}
	counted := func(name, label string, want float64) {
		t.Helper()
		s.Until(fmt.Sprintf("%s of %s being %v", name, label, want), func() bool { return sum(t, s.Nodes[0].Registry, name, label) == want })
	}
	counted("energy_active_disputes_total", energy, 1)
	s.figures.look(t)
	counted("energy_dispute_total", fsm.DisputeOpen, 1)
	counted("energy_dispute_total", fsm.DisputeUpheld, 0)
	s.accepted(t, "sunny", "3", &fsm.Agree{Market: energy, Disputes: []uint64{number}})
	counted("energy_active_disputes_total", energy, 0)
	counted("energy_dispute_total", fsm.DisputeUpheld, 1)
	counted("energy_slashing_total", energy, 1)
	var one api.OneDispute
	s.get(t, "/v1/disputes/energy/1", nil, &one)
	if one.Status != fsm.DisputeUpheld || one.EndedBy != oracle.ByAgreement || one.Note != "seen by city" || len(one.Agreed) != 1 || one.Upheld != 60 {
		t.Errorf("dispute: %+v", one)
	}
	s.get(t, "/v1/disputes", url.Values{"market": {energy}, "ended": {"true"}}, &ended)
	if len(ended.Disputes) != 1 || ended.Disputes[0].Refund != one.Refund || ended.Disputes[0].Receipts != nil {
		t.Errorf("ended disputes: %+v", ended)
	}
	s.walkDisputed(t, uint64(one.Settlement))
	var e api.Explanation
	s.get(t, "/v1/explain/dispute/energy/1", nil, &e)
	if e.Status != fsm.DisputeUpheld || e.Dispute == nil {
		t.Errorf("explained: %+v", e)
	}
	var position api.Position
	s.get(t, "/v1/providers/sunny/position", nil, &position)
	if position.Totals.Refunded == "0" {
		t.Errorf("position: %+v", position.Totals)
	}
}

// walkDisputed follows a settlement of which a part was refunded.
func (s *story) walkDisputed(t *testing.T, settlement uint64) {
	var set api.OneSettlement
	s.Until("the release of the rest", func() bool {
		s.get(t, fmt.Sprintf("/v1/settlements/energy/%d", settlement), nil, &set)
		return set.Status == "released"
	})
	if set.Refunded == "" || set.Refunded == "0" || set.Disputes != 0 {
		t.Errorf("settlement after the refund: %+v", set)
	}
	w, err := s.Client("sunny").Walk(s.Context(), uint64(set.Receipts[0].Leaf), false)
	if err != nil {
		t.Fatal(err)
	}
	file, err := json.Marshal(w)
	if err != nil {
		t.Fatal(err)
	}
	verifier, err := receipt.TrustGenesis(s.Genesis, "")
	if err != nil {
		t.Fatal(err)
	}
	walked, err := verifier.VerifyWalk(file)
	if err != nil || len(walked.Settlements[0].Disputes) != 2 || walked.Settlements[0].Release.Net.Cmp(walked.Settlements[0].Net) >= 0 {
		t.Errorf("walked %+v, %v", walked, err)
	}
}
