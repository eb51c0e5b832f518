package intake

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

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
