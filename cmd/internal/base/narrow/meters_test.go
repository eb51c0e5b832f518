package narrow

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A node that states false decimals would make a provider sign a multiple of the energy.
func TestDecimalsTakeTwoNodes(t *testing.T) {
	config := client.Config{CA: x509.NewCertPool()}
	for _, decimals := range []int{3, 2} {
		node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"meters":[{"meter":"roof","market":"energy","decimals":%d}]}`, decimals)
		}))
		t.Cleanup(node.Close)
		config.CA.AddCert(node.Certificate())
		config.URLs = append(config.URLs, node.URL)
	}
	for nodes, want := range map[int]bool{1: false, 2: true} {
		some := config
		some.URLs = config.URLs[:nodes]
		c, err := client.Dial(some)
		if err != nil {
			t.Fatal(err)
		}
		for _, ids := range [][]string{{"roof"}, append(strings.Fields(strings.Repeat("other ", fewMeters)), "roof")} {
			meters, err := Meters(t.Context(), c, ids)
			if errors.Is(err, client.ErrFalseAnswer) != want || !want && (err != nil || meters["roof"].Decimals != 3) {
				t.Errorf("%d nodes, %d meters: %+v, %v", nodes, len(ids), meters, err)
			}
		}
		c.Close()
	}
}

// A node that states a false price would make the admins sign it together with another change.
func TestMarketTakesTwoNodes(t *testing.T) {
	serving := func(text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }
	}
	truth := serving(`{"markets":[{"market":"energy","unit_price":"100","last_reading":"7"}]}`)
	later := serving(`{"markets":[{"market":"energy","unit_price":"100","last_reading":"9"}]}`)
	for name, tt := range map[string]struct {
		nodes []http.HandlerFunc
		wrong bool
	}{
		"two nodes":          {[]http.HandlerFunc{truth, later}, false},
		"one node":           {[]http.HandlerFunc{truth}, false},
		"a silent node":      {[]http.HandlerFunc{truth, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }}, false},
		"another price":      {[]http.HandlerFunc{serving(`{"markets":[{"market":"energy","unit_price":"900"}]}`), truth}, true},
		"a hidden market":    {[]http.HandlerFunc{serving(`{"markets":[]}`), truth}, true},
		"an invented change": {[]http.HandlerFunc{truth, serving(`{"markets":[{"market":"energy","unit_price":"100","scheduled":[{"activation_epoch":"9"}]}]}`)}, true},
	} {
		config := client.Config{CA: x509.NewCertPool()}
		for _, handler := range tt.nodes {
			node := httptest.NewTLSServer(handler)
			t.Cleanup(node.Close)
			config.CA.AddCert(node.Certificate())
			config.URLs = append(config.URLs, node.URL)
		}
		c, err := client.Dial(config)
		if err != nil {
			t.Fatal(err)
		}
		m, known, err := Market(t.Context(), c, "energy")
		if errors.Is(err, client.ErrFalseAnswer) != tt.wrong || !tt.wrong && (err != nil || !known || m.UnitPrice != 100) {
			t.Errorf("%s: %+v, %v, %v", name, m, known, err)
		}
		c.Close()
	}
}

// listing returns a node that has the meters m0 to m9 with 3 decimals, and may change its answer.
func listing(change func(query url.Values, answer *api.Meters)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		var answer api.Meters
		for n := range 10 {
			id := fmt.Sprint("m", n)
			if id == query.Get("meter") || !query.Has("meter") && id > query.Get("after") {
				answer.Meters = append(answer.Meters, api.Meter{Meter: id, Decimals: 3})
			}
		}
		change(query, &answer)
		_ = json.NewEncoder(w).Encode(answer)
	}
}

func TestNoRowOfAMeterEscapesTheComparison(t *testing.T) {
	all := strings.Fields("m0 m1 m2 m3 m4 m5 m6 m7 m8 m9")
	tenfold := api.Meter{Meter: "m1", Decimals: 4}
	honest := func(url.Values, *api.Meters) {}
	shortPage := func(q url.Values, a *api.Meters) {
		if !q.Has("meter") {
			a.Meters = a.Meters[:1]
		}
	}
	for name, tt := range map[string]struct {
		ids           []string
		first, second func(url.Values, *api.Meters)
		wrong         bool
	}{
		"a shorter page": {all, honest, shortPage, false},
		"again on a later page": {all, func(q url.Values, a *api.Meters) {
			if q.Get("after") == "m8" {
				a.Meters = append(a.Meters, tenfold)
			} else {
				a.Next = "m8"
			}
		}, honest, true},
		"beside another meter": {all[:2], func(q url.Values, a *api.Meters) {
			if q.Get("meter") == "m0" {
				a.Meters = append(a.Meters, tenfold)
			}
		}, honest, true},
		"twice":               {all, func(_ url.Values, a *api.Meters) { a.Meters = append(a.Meters, a.Meters[0]) }, honest, true},
		"beyond a short page": {all, func(_ url.Values, a *api.Meters) { a.Meters[len(a.Meters)-1].Decimals = 4 }, shortPage, true},
		"hidden":              {all, func(_ url.Values, a *api.Meters) { a.Meters = nil }, honest, true},
		"endless pages":       {all, func(_ url.Values, a *api.Meters) { a.Next = "m0" }, honest, true},
	} {
		config := client.Config{CA: x509.NewCertPool()}
		for _, handler := range []http.HandlerFunc{listing(tt.first), listing(tt.second)} {
			node := httptest.NewTLSServer(handler)
			t.Cleanup(node.Close)
			config.CA.AddCert(node.Certificate())
			config.URLs = append(config.URLs, node.URL)
		}
		c, err := client.Dial(config)
		if err != nil {
			t.Fatal(err)
		}
		meters, err := Meters(t.Context(), c, tt.ids)
		c.Close()
		if errors.Is(err, client.ErrFalseAnswer) != tt.wrong || !tt.wrong && len(meters) != len(tt.ids) {
			t.Errorf("%s: %d meters, %v", name, len(meters), err)
		}
	}
}
