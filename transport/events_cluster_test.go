//go:build system

package transport_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
)

// streamBlock is one block of a stream of events: an event, or an id alone.
type streamBlock struct {
	ID, Event string
	Data      api.Event
}

func (e streamBlock) String() string { return e.ID + " " + e.Event }

// eventReader parses a stream according to the standard, independently of the client's parser.
type eventReader struct {
	t        *testing.T
	url      string
	answers  *answers // checks the data of each event against the document, if set
	response *http.Response
	lines    *bufio.Reader
	hangUp   context.CancelFunc
}

// listenTo opens a stream; lastID may be "".
func (s *story) listenTo(t *testing.T, url, token, lastID string) *eventReader {
	t.Helper()
	ctx, cancel := context.WithCancel(s.Context())
	t.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	if lastID != "" {
		r.Header.Set("Last-Event-ID", lastID)
	}
	response, err := s.web.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { response.Body.Close() })
	return &eventReader{t: t, url: url, answers: s.answers, response: response, lines: bufio.NewReader(response.Body), hangUp: cancel}
}

// next returns the next block; false at the end of the stream.
func (e *eventReader) next() (streamBlock, bool) {
	block, err := e.tryNext()
	if err != nil && !errors.Is(err, io.EOF) {
		e.t.Fatalf("reading a stream: %v", err)
	}
	return block, err == nil
}

func (e *eventReader) tryNext() (streamBlock, error) {
	var block streamBlock
	for {
		line, err := e.lines.ReadString('\n')
		if err != nil {
			return streamBlock{}, err // an incomplete block is ignored
		}
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		switch name {
		case "":
			return block, nil
		case "id":
			block.ID = value
		case "event":
			block.Event = value
		case "data":
			if err := json.Unmarshal([]byte(value), &block.Data); err != nil {
				e.t.Fatalf("%v: %s", err, value)
			}
			if e.answers != nil {
				e.answers.check(e.t, http.MethodGet, e.url, e.response, []byte(value))
			}
		case "retry":
		default:
			e.t.Fatalf("a line of a stream: %q", line)
		}
	}
}

// until reads events up to and including the first one that matches.
func (e *eventReader) until(what string, last func(streamBlock) bool) []streamBlock {
	e.t.Helper()
	if e.response.StatusCode != 200 || e.response.Header.Get("Content-Type") != "text/event-stream" {
		text, _ := io.ReadAll(e.response.Body)
		e.t.Fatalf("%d %v %s", e.response.StatusCode, e.response.Header, text)
	}
	var events []streamBlock
	for {
		block, ok := e.next()
		if !ok {
			e.t.Fatalf("the stream ended before %s; heard %v", what, events)
		}
		if block.Event == "" {
			continue
		}
		if c := block.Data.Checkpoint; c != nil && c.Size > block.Data.Leaf+1 {
			e.t.Errorf("a checkpoint of %d leaves is streamBlock behind leaf %d", c.Size, block.Data.Leaf)
		}
		events = append(events, block)
		if last(block) {
			e.hangUp()
			return events
		}
	}
}

// events: every node sends the same events, from the beginning, from any position, and
// filtered.
func (s *story) events(t *testing.T) {
	var status api.Status
	s.get(t, "/v1/status", nil, &status)
	end := status.FinalSize
	// Everything below a size that is already final, and events that arrive while
	// reading.
	all := func(node int, query, lastID string) []streamBlock {
		t.Helper()
		e := s.listenTo(t, s.Nodes[node].URL+"/v1/events"+query, s.token(t, "ada"), lastID)
		events := e.until("the checkpoint", func(e streamBlock) bool { return e.Event == "checkpoint" && e.Data.Checkpoint.Size >= end })
		return slices.DeleteFunc(events, func(e streamBlock) bool { return e.Data.Leaf >= end || e.Event == "checkpoint" })
	}
	first := all(0, "?after=0", "")
	kinds := map[string]int{}
	last := api.Uint64(0)
	for _, e := range first {
		kinds[e.Event]++
		if e.ID != fmt.Sprint(uint64(e.Data.Leaf)) || e.Event != e.Data.Kind || e.Data.Leaf <= last {
			t.Fatalf("after leaf %d: %s", last, e)
		}
		last = e.Data.Leaf
	}
	// Four readings and one from the long poll; three readings and one vote were refused.
	if kinds["reading_accepted"] < 4 || kinds["settlement"] != 3 || kinds["reading_closed"] != 1 || kinds["release"] < 1 || kinds["outcome"] < 4 || kinds["threshold"] < 2 || kinds["cut"] == 0 {
		t.Fatalf("kinds %v", kinds)
	}
	for node, query := range map[int]string{1: "?after=0", 2: "?after=0"} {
		if other := all(node, query, ""); fmt.Sprint(other) != fmt.Sprint(first) {
			t.Errorf("node %d tells\n%v\nand node 0\n%v", node, other, first)
		}
	}
	for _, from := range []int{0, len(first) / 2, len(first) - 1} {
		if rest := all(from%3, "?after=0", first[from].ID); fmt.Sprint(rest) != fmt.Sprint(first[from+1:]) {
			t.Errorf("behind %s there is\n%v\nwant\n%v", first[from], rest, first[from+1:])
		}
	}
	for query, wanted := range map[string]func(api.Event) bool{
		"&kind=settlement,release,checkpoint":            func(e api.Event) bool { return e.Kind == "settlement" || e.Kind == "release" },
		"&meter=" + meterA:                               func(e api.Event) bool { return e.Meter == meterA || e.Kind == "release" },
		"&meter=" + meterB:                               func(e api.Event) bool { return e.Meter == meterB },
		"&market=" + energy + "&kind=outcome,checkpoint": func(e api.Event) bool { return e.Kind == "outcome" && e.Market == energy },
		"&market=none":                                   func(api.Event) bool { return false },
		"&provider=sunny": func(e api.Event) bool {
			return slices.Contains(e.Signers, "sunny") || e.Meter == meterA && e.Receipt != nil || e.Kind == "release"
		},
	} {
		want := slices.DeleteFunc(slices.Clone(first), func(e streamBlock) bool { return !wanted(e.Data) })
		if got := all(1, "?after=0"+query, ""); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s gives\n%v\nwant\n%v", query, got, want)
		}
	}
	s.eventsSay(t, first)
}

// eventsSay compares the events with the answers of other routes.
func (s *story) eventsSay(t *testing.T, events []streamBlock) {
	seen := map[string]bool{}
	for _, e := range events {
		seen[e.Event] = true
		switch {
		case e.Data.Receipt != nil:
			var receipt api.OneReceipt
			s.get(t, "/v1/receipts/"+e.ID, nil, &receipt)
			if string(receipt.Body) != string(e.Data.Receipt) {
				t.Errorf("%s: %s, and the receipt is %s", e, e.Data.Receipt, receipt.Body)
			}
		case e.Data.Outcome != nil:
			var outcome api.Outcome
			s.get(t, "/v1/commands/"+e.Data.Outcome.ID, nil, &outcome)
			outcome.Final = e.Data.Outcome.Final
			if fmt.Sprint(outcome) != fmt.Sprint(*e.Data.Outcome) || e.Data.Outcome.Leaf != e.Data.Leaf || len(e.Data.Signers) == 0 {
				t.Errorf("%s: %+v, and the outcome is %+v", e, e.Data.Outcome, outcome)
			}
		default:
			t.Errorf("%s says nothing", e)
		}
		checkDeprecatedReading(t, e.Data)
		if r := e.Data.Readings; len(r) > 0 && fmt.Sprint(uint64(r[0].Number)) != e.Data.Outcome.Result["number"] {
			t.Errorf("%s: %+v, %+v", e, r, e.Data.Outcome)
		}
	}
	if !seen["reading_accepted"] || !seen["outcome"] {
		t.Errorf("seen %v", slices.Sorted(maps.Keys(seen)))
	}
}

// eventAccess: cuts are public and events about records are not. Invalid requests
// are refused before a stream begins.
func (s *story) eventAccess(t *testing.T) {
	u := s.Nodes[2].URL + "/v1/events"
	public := s.listenTo(t, u+"?after=0", "", "").until("a checkpoint", func(e streamBlock) bool { return e.Event == "checkpoint" })
	if len(public) < 3 {
		t.Errorf("public events %v", public)
	}
	for _, e := range public {
		if e.Event != "cut" && e.Event != "checkpoint" {
			t.Errorf("%s is public", e)
		}
	}
	for query, status := range map[string]int{
		"?kind=outcome":                      401,
		"?kind=settlement,cut":               401,
		"?kind=all":                          400,
		"?after=-1":                          400,
		"?after=01":                          400,
		"?after=99999999999999999999":        400,
		"?since=3":                           400,
		"?after=1&after=2":                   400,
		"?market=" + strings.Repeat("m", 65): 400,
	} {
		response, text := s.do(t, "GET", u+query, "", nil)
		if p := decode[api.Problem](t, text); response.StatusCode != status || p.Code == "" {
			t.Errorf("%s: %d %s", query, response.StatusCode, text)
		}
	}
	if response, text := s.do(t, "GET", u, "nonsense", nil); response.StatusCode != 401 {
		t.Errorf("a bad token: %d %s", response.StatusCode, text)
	}
	// Without a position, the stream starts now, with the newest checkpoint.
	now := s.listenTo(t, u, "", "").until("a checkpoint", func(e streamBlock) bool { return e.Event == "checkpoint" })
	if len(now) != 1 {
		t.Errorf("a stream from now on tells of the past: %v", now)
	}
}

// hurried is another server of a node, whose streams have short time limits.
func hurried(t *testing.T, c *threeNodes, limits transport.Limits, stall, behind time.Duration) *another {
	t.Helper()
	return c.another(t, transport.Config{Limits: limits}, func(srv *transport.Server) { srv.SetEventTimes(20*time.Millisecond, stall, behind) })
}

func (h *another) events() string { return h.url + "/v1/events" }

// ended returns how many streams have ended for a reason.
func (h *another) ended(t *testing.T, reason string) float64 {
	t.Helper()
	families, err := h.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	total := 0.0
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == "tallyvault_event_streams_ended_total" && m.Label[0].GetValue() == reason {
				total += m.Counter.GetValue()
			}
		}
	}
	return total
}

func isEnd(e streamBlock) bool { return e.Event == "end" }

// gauge returns the sum of a metric's values.
func (h *another) gauge(t *testing.T, name string) (total float64) {
	t.Helper()
	families, err := h.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == name {
				total += m.Gauge.GetValue()
			}
		}
	}
	return total
}
