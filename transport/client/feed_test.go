package client_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/internal/feed"
)

// feedOf converts a page of the list of readings.
func feedOf(t *testing.T, list api.Readings) feed.Page {
	page := feed.Page{Last: uint64(list.Last), Reader: "me"}
	for _, r := range list.Readings {
		id, _ := envelope.ParseIdentity(r.Identity)
		page.Readings = append(page.Readings, feed.Reading{Number: uint64(r.Number), Identity: oracle.Identity(id), AcceptedAt: r.AcceptedAt, HasBase: true, Register: 100, Accepted: r.Number == 1})
	}
	for _, signed := range list.Commands {
		c, err := receipt.ParseCommand(signed.Signed)
		if err != nil {
			t.Fatal(err)
		}
		page.Commands = append(page.Commands, string(c.Frame()))
	}
	return page
}

func TestFeedDespiteALiar(t *testing.T) {
	serving := func(lie func(*feed.Page)) http.HandlerFunc {
		page := feedOf(t, openPage(t, 3, 1, 3, 300))
		lie(&page)
		return func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(page.Encode()) }
	}
	honest, other := serving(func(*feed.Page) {}), feedOf(t, openPage(t, 3, 1, 3, 9999))
	older := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == string(api.GetReadings) {
			_ = json.NewEncoder(w).Encode(openPage(t, 3, 1, 3, 300))
			return
		}
		w.Header().Set("Content-Type", api.ProblemContentType)
		w.WriteHeader(http.StatusNotFound)
		_ = json.NewEncoder(w).Encode(api.Problem{Status: http.StatusNotFound, Code: string(fsm.NotFound)})
	}
	for name, c := range map[string]struct {
		node  http.HandlerFunc
		found bool // beside one honest node
	}{
		"no lie":                 {honest, false},
		"other values":           {serving(func(p *feed.Page) { p.Commands = other.Commands }), true},
		"another signed command": {serving(func(p *feed.Page) { *p = other }), true},
		"no command":             {serving(func(p *feed.Page) { p.Commands = p.Commands[:1] }), true},
		"a broken command":       {serving(func(p *feed.Page) { p.Commands[1] = p.Commands[1][:40] }), true},
		"the same reading twice": {serving(func(p *feed.Page) { p.Readings[1] = p.Readings[0] }), true},
		"a missing reading":      {serving(func(p *feed.Page) { p.Readings = append(p.Readings[:1], p.Readings[2]) }), true},
		"a false time":           {serving(func(p *feed.Page) { p.Readings[1].AcceptedAt++ }), true},
	} {
		for _, nodes := range [][]http.HandlerFunc{{c.node, honest, honest}, {honest, c.node, honest}} {
			got, err := clientOfAll(t, client.Config{}, nodes...).Feed(t.Context(), "energy", 0, nil)
			if list := got.Readings.Readings; err != nil || len(list) != 3 || *list[1].Register != 300 || list[2].Meter != "m" || len(list[0].Votes) != 1 || list[2].Base.Register != 100 {
				t.Errorf("%s: %+v, %v", name, got, err)
			}
		}
		if _, err := clientOfAll(t, client.Config{NoRetry: true}, c.node, honest).Feed(t.Context(), "energy", 0, nil); errors.Is(err, client.ErrFalseAnswer) != c.found {
			t.Errorf("%s, beside one honest node: %v", name, err)
		}
	}
	if got, err := clientOfAll(t, client.Config{}, older, older).Feed(t.Context(), "energy", 0, nil); err != nil || len(got.Readings.Readings) != 3 {
		t.Errorf("from an older release: %+v, %v", got, err)
	}
}

func TestClientTellsOfAnIndexThatIsBehind(t *testing.T) {
	calls := 0
	node := func(w http.ResponseWriter, _ *http.Request) {
		if calls++; calls == 1 {
			w.Header().Set("Content-Type", api.ProblemContentType)
			w.WriteHeader(http.StatusServiceUnavailable)
			_ = json.NewEncoder(w).Encode(api.Problem{Status: http.StatusServiceUnavailable, Code: string(fsm.Unavailable), Fields: map[string]string{"indexed": "7", "leaves": "90"}})
			return
		}
		_, _ = w.Write([]byte("{}"))
	}
	var told []uint64
	c := clientOfAll(t, client.Config{OnIndexing: func(indexed, leaves uint64) { told = append(told, indexed, leaves) }, OnAnswer: func() { told = append(told, 0) }}, node)
	if _, err := client.Read(t.Context(), c, api.GetPaymentReceipts, nil); err != nil || !slices.Equal(told, []uint64{7, 90, 0}) {
		t.Errorf("it tells %v: %v", told, err)
	}
}
