package client_test

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// clientOfDocuments returns a client of a node that has these documents, by path and query.
func clientOfDocuments(t *testing.T, documents map[string]string) *client.Client {
	t.Helper()
	return clientOf(t, func(w http.ResponseWriter, r *http.Request) {
		document, known := documents[r.URL.RequestURI()]
		if !known {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			document = `{"status":404,"code":"NotFound"}`
		}
		_, _ = io.WriteString(w, document)
	})
}

func TestRead(t *testing.T) {
	c := clientOfDocuments(t, map[string]string{
		"/v1/disputes/a%2Fb/7?consistency=stale": `{"meter":"roof"}`,
		"/v1/receipts/7.tlog-proof":              "no JSON\n",
		"/v1/status":                             `{"node":"node-a","era":7}`,
	})
	if d, err := client.Read(t.Context(), c, api.GetDispute.Of("a/b", 7), url.Values{"consistency": {"stale"}}); err != nil || d.Meter != "roof" {
		t.Errorf("a document: %+v, %v", d, err)
	}
	if file, err := client.Read(t.Context(), c, api.GetReceiptProof.Of(7), nil); err != nil || string(file) != "no JSON\n" {
		t.Errorf("bytes: %q, %v", file, err)
	}
	if file, err := client.Read(t.Context(), c, api.GetReceiptProof.Of(8), nil); !client.IsCode(err, "NotFound") || file != nil {
		t.Errorf("missing bytes: %q, %v", file, err)
	}
	if s, err := client.Read(t.Context(), c, api.GetStatus, nil); err == nil || s.Node != "" {
		t.Errorf("a malformed document: %+v, %v", s, err)
	}
}

func TestReadAll(t *testing.T) {
	c := clientOfDocuments(t, map[string]string{
		"/v1/meters?limit=1000&market=long":         `{"meters":[{"meter":"a"},{"meter":"b"}],"next":"b"}`,
		"/v1/meters?after=b&limit=1000&market=long": `{"meters":[],"next":"c"}`,
		"/v1/meters?after=c&limit=1000&market=long": `{"meters":[{"meter":"d"}]}`,
		"/v1/meters?limit=1000&market=empty":        `{}`,
		"/v1/meters?limit=1000&market=broken":       `{"meters":[{"meter":"a"}],"next":"a"}`,
		"/v1/meters?limit=1000":                     `{"meters":[{"meter":"a"}]}`,
	})
	for market, want := range map[string][]api.Meter{"long": {{Meter: "a"}, {Meter: "b"}, {Meter: "d"}}, "empty": {}, "broken": nil} {
		query := url.Values{"market": {market}, "limit": {"5"}}
		got, err := client.ReadAll(t.Context(), c, api.GetMeters, query)
		if !reflect.DeepEqual(got, want) || (err == nil) != (want != nil) || err != nil && !client.IsCode(err, "NotFound") {
			t.Errorf("%s: %+v, %v", market, got, err)
		}
		if query.Encode() != "limit=5&market="+market {
			t.Errorf("%s: the query of the caller has become %s", market, query.Encode())
		}
	}
	if got, err := client.ReadAll(t.Context(), c, api.GetMeters, nil); err != nil || len(got) != 1 {
		t.Errorf("without a query: %+v, %v", got, err)
	}
}

// A node that reads its journal is asked again, but only while its answer is needed. One without the route is not.
func TestReadFromAll(t *testing.T) {
	refuse := func(w http.ResponseWriter, status int, members string) {
		w.Header().Set("Content-Type", api.ProblemContentType)
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, `{"status":%d,%s}`, status, members)
	}
	ready := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"key":"ready"}`) }
	older := func(w http.ResponseWriter, _ *http.Request) { refuse(w, http.StatusNotFound, `"code":"NotFound"`) }
	for needed, want := range map[int]string{1: "ready", 2: "ready lagging", 3: "ready lagging"} {
		var calls atomic.Int64
		lagging := func(w http.ResponseWriter, _ *http.Request) {
			switch calls.Add(1) {
			case 1:
				refuse(w, http.StatusServiceUnavailable, `"code":"Unavailable"`)
			case 2:
				refuse(w, http.StatusServiceUnavailable, `"code":"Unavailable","fields":{"indexed":"7","leaves":"90"}`)
			default:
				_, _ = io.WriteString(w, `{"key":"lagging"}`)
			}
		}
		c := clientOfAll(t, client.Config{}, lagging, ready, older)
		enough := func(seals []api.ClaimSeal) bool { return len(seals) >= needed }
		seals, failed := client.ReadFromAll(t.Context(), c, api.GetClaimSeal.Of("grant", "sola", "2026-11"), nil, enough)
		var keys []string
		for _, seal := range seals {
			keys = append(keys, seal.Key)
		}
		if strings.Join(keys, " ") != want || len(seals)+len(failed) != 3 {
			t.Errorf("%d needed: %q, and the failures %v", needed, keys, failed)
		}
	}
}
