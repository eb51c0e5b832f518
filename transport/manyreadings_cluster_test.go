//go:build system

package transport_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// meterC is a meter of sunny that town pays for.
const meterC = "meter-c"

// TestManyReadings submits readings of two households under one signature. Each household sees
// its own, and oracles can verify all.
func TestSystemManyReadings(t *testing.T) {
	s := twoHouseholds(t)
	s.Threshold(&fsm.RegisterMeters{Market: energy, Meters: []fsm.MeterRow{
		{Meter: meterC, Provider: "sunny", Payer: "town", Capacity: 1_000_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1},
	}})
	at := func(hours int) int64 { return base.Add(time.Duration(hours) * time.Hour).UnixMilli() }
	o := s.accepted(t, "sunny", "0", &fsm.SubmitReadings{Market: energy, Quality: fsm.Quality{ClockSync: "ntp"}, Readings: []fsm.ReadingRow{
		{Meter: meterA, Register: 1_111_000, MeasuredAt: at(0)},
		{Meter: meterA, Register: 1_111_777, MeasuredAt: at(1)},
		{Meter: meterB, Register: 5, MeasuredAt: at(0)},
		{Meter: meterC, Register: 3_333_999, MeasuredAt: at(0)},
	}})
	if o.Result["first"] != "energy/1" || len(o.Refused) != 1 || o.Refused[0].Code != "MeterMismatch" || !slices.Equal(o.Refused[0].Positions, []int{2}) || o.Refused[0].Cause == "" {
		t.Fatalf("%+v", o)
	}
	s.Until("every node having the readings", func() bool {
		return !slices.ContainsFunc(s.Nodes[:], func(n *oneNode) bool { return n.Cluster.View().Number() < uint64(o.Entry) })
	})
	t.Run("oracles", func(t *testing.T) {
		page, err := s.Client("oracle-a").OpenReadings(s.Context(), energy, 0, nil)
		if err != nil || len(page.Readings.Readings) != 3 || len(page.Commands) != 1 {
			t.Fatalf("%+v, %v", page, err)
		}
		for i, position := range []int{0, 1, 3} {
			if r := page.Readings.Readings[i]; r.Position != position || r.Command != o.ID || r.Text != "" {
				t.Errorf("%+v", r)
			}
		}
		brief, err := s.Client("oracle-a").OpenReadings(s.Context(), energy, 0, url.Values{"brief": {"true"}})
		for i := range page.Readings.Readings {
			r := &page.Readings.Readings[i]
			r.Tally, r.AcceptedHeight = nil, nil // the rest comes from the signed command
		}
		if err != nil || !reflect.DeepEqual(brief.Readings.Readings, page.Readings.Readings) {
			t.Errorf("%+v, %v", brief, err)
		}
	})
	t.Run("feed", func(t *testing.T) { s.feedIsTheList(t) })
	t.Run("payer", func(t *testing.T) { s.partOfCommand(t, o) })
	t.Run("events", func(t *testing.T) {
		for who, want := range map[string][]uint64{"sunny": {1, 2, 3}, "city": {1, 2}, "town": {3}, "oracle-a": {1, 2, 3}, "windy": nil} {
			var got []uint64
			for _, e := range s.listenTo(t, s.Nodes[0].URL+"/v1/events?after=0", s.token(t, who), "").until("a checkpoint", func(e streamBlock) bool { return e.Event == "checkpoint" }) {
				for _, r := range e.Data.Readings {
					got = append(got, uint64(r.Number))
					if whole := len(want) == 3; (e.Data.Outcome != nil) != whole || (r.Text == "") != whole {
						t.Errorf("%s gets %s", who, e)
					}
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s is told of the readings %v, want %v", who, got, want)
			}
		}
	})
	t.Run("explanation", func(t *testing.T) {
		_, text := s.as(t, "sunny", "/v1/explain/"+o.ID)
		e := decode[api.Explanation](t, text)
		if !strings.Contains(e.Sentence, "accepted with 3 readings, energy/1 to energy/3, of which 3 are still open; 1 reading was refused with MeterMismatch not_own_meter") || len(e.Related) != 3 {
			t.Errorf("%s", text)
		}
		for who, knows := range map[string]bool{"sunny": true, "city": false} {
			_, text := s.as(t, who, "/v1/explain/energy/2")
			if slices.Contains(decode[api.Explanation](t, text).Related, "command/"+o.ID) != knows {
				t.Errorf("%s: %s", who, text)
			}
		}
	})
	t.Run("filtered events", func(t *testing.T) { s.filteredEvents(t, o) })
	t.Run("walk", s.walkWithoutNeighbours)
}

// filteredEvents follows a command whose reading of meterB was refused, a settle and a
// rollback_market. Streams must contain refusals, and each command of the market or meter.
func (s *story) filteredEvents(t *testing.T, many api.Outcome) {
	body, _ := s.sign(t, "sunny", "0", &fsm.Settle{Meter: meterA})
	_, text := s.do(t, http.MethodPost, s.Nodes[0].URL+"/v1/commands", "", body)
	settle := decode[api.Problem](t, text).Outcome // there is nothing to settle
	if settle == nil {
		t.Fatalf("%s", text)
	}
	row, far := s.Genesis.Markets[0], uint64(1<<40)
	row.UnitPrice++
	s.Threshold(&fsm.SetMarket{Market: row, ActivationEpoch: far})
	rollback := s.Threshold(&fsm.RollbackMarket{Market: row.Market, ActivationEpoch: far})
	names := map[api.Uint64]string{many.Leaf: "readings", settle.Leaf: "settle", rollback.Leaf: "rollback"}
	for _, test := range []struct{ who, filter, want string }{
		{"ada", "", "reading_accepted readings;outcome settle;outcome rollback;"},
		{"ada", "&market=" + energy, "reading_accepted readings;outcome settle;outcome rollback;"},
		{"ada", "&market=heat", ""},
		{"ada", "&kind=checkpoint,outcome", "outcome readings;outcome settle;outcome rollback;"},
		{"ada", "&kind=checkpoint,reading_accepted", "reading_accepted readings;"},
		{"ada", "&meter=" + meterA, "reading_accepted readings;outcome settle;"},
		{"ada", "&meter=" + meterB, "outcome readings;"},
		{"ada", "&kind=checkpoint,outcome&meter=" + meterA, "outcome settle;"},
		{"city", "&kind=checkpoint,outcome", ""},
	} {
		got := ""
		for _, e := range s.listenTo(t, s.Nodes[0].URL+"/v1/events?after=0"+test.filter, s.token(t, test.who), "").until("the checkpoint", func(e streamBlock) bool {
			return e.Event == "checkpoint" && e.Data.Checkpoint.Size > rollback.Leaf
		}) {
			if name := names[e.Data.Leaf]; name != "" && e.Event != "checkpoint" {
				got += e.Event + " " + name + ";"
			}
		}
		if got != test.want {
			t.Errorf("%s, %q: %q, want %q", test.who, test.filter, got, test.want)
		}
	}
}

// walkWithoutNeighbours follows a settlement back to a reading whose command also has readings of
// another household. The file can be passed on, so it shows them only if that is asked for.
func (s *story) walkWithoutNeighbours(t *testing.T) {
	s.attest(t)
	var settlement api.OneSettlement
	s.Until("the settlement of the reading", func() bool {
		return s.Client("ada").Get(s.Context(), "/v1/settlements/energy/1", nil, &settlement) == nil
	})
	leaf := uint64(settlement.Receipts[0].Leaf)
	verifier, err := receipt.TrustGenesis(s.Genesis, "")
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		who           string
		whole, signed bool
	}{{"city", false, false}, {"city", true, false}, {"sunny", false, false}, {"sunny", true, true}, {"ada", false, false}, {"oracle-a", true, true}} {
		w, err := s.Client(test.who).Walk(s.Context(), leaf, test.whole)
		if err != nil {
			t.Fatalf("%s: %v", test.who, err)
		}
		file, err := json.Marshal(w)
		if err != nil {
			t.Fatal(err)
		}
		walked, err := verifier.VerifyWalk(file)
		if err != nil {
			t.Fatalf("%s: %v", test.who, err)
		}
		if r := walked.Settlements[0].Evidence[0]; (r.Signer != nil) != test.signed || r.Register != 1_111_777 || len(r.AcceptedBy) < 2 {
			t.Errorf("%s: %+v", test.who, r)
		}
		if (len(w.Commands) > 0) != test.signed {
			t.Errorf("%s gets %d commands", test.who, len(w.Commands))
		}
	}
}

// partOfCommand reads as a payer of some of the readings in a command.
func (s *story) partOfCommand(t *testing.T, o api.Outcome) {
	for who, status := range map[string]int{"city": http.StatusNotFound, "oracle-a": http.StatusNotFound, "sunny": http.StatusOK, "ada": http.StatusOK} {
		if response, text := s.as(t, who, "/v1/commands/"+o.ID); response.StatusCode != status {
			t.Errorf("%s looks up the command: %s", who, text)
		}
	}
	if response, text := s.as(t, "city", fmt.Sprintf("/v1/receipts/%d", o.Leaf)); response.StatusCode != http.StatusNotFound {
		t.Errorf("the payer reads the whole command: %s", text)
	}
	_, list := s.as(t, "city", "/v1/readings?signed=true&market="+energy)
	_, one := s.as(t, "city", "/v1/readings/energy/2")
	page := decode[api.Readings](t, list)
	if len(page.Readings) != 2 || len(page.Commands) != 0 || bytes.Contains(list, []byte(meterC)) || bytes.Contains(one, []byte(meterC)) {
		t.Fatalf("%s\n%s", list, one)
	}
	for _, r := range []api.Reading{page.Readings[1], decode[api.OneReading](t, one).Reading} {
		command, err := envelope.ParseIdentity(r.Command)
		identity := sha256.Sum256(slices.Concat(command[:], []byte{0, byte(r.Position)}, []byte(r.Text)))
		if err != nil || fmt.Sprintf("%x", identity) != r.Identity || !strings.Contains(r.Text, `"1111777"`) {
			t.Errorf("%+v has the identity %x", r, identity)
		}
	}
}

// feedIsTheList compares the feed with the list of readings, and asks for it as readers of a part of the market.
func (s *story) feedIsTheList(t *testing.T) {
	for after, limit := range []string{"1000", "1", "1", "1"} {
		list, err := s.Client("oracle-a").OpenReadings(s.Context(), energy, uint64(after), url.Values{"brief": {"true"}, "limit": {limit}})
		feed, failed := s.Client("oracle-a").Feed(s.Context(), energy, uint64(after), url.Values{"limit": {limit}})
		for i := range list.Readings.Readings {
			list.Readings.Readings[i].Command, list.Readings.Readings[i].Position = "", 0
		}
		got, _ := json.Marshal([]any{feed.Readings.Readings, feed.Last, feed.Next, len(feed.Commands)})
		want, _ := json.Marshal([]any{append([]api.Reading{}, list.Readings.Readings...), list.Last, list.Next, 0})
		if err != nil || failed != nil || !bytes.Equal(got, want) {
			t.Errorf("after %d: %v, %v\n%s\nwant\n%s", after, err, failed, got, want)
		}
	}
	for _, who := range []string{"city", "sunny"} {
		if response, text := s.as(t, who, "/v1/feed?signed=true&market="+energy); response.StatusCode != http.StatusForbidden || !bytes.Contains(text, []byte("Only the oracles")) {
			t.Errorf("%s reads the feed: %q", who, text)
		}
	}
}
