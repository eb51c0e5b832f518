package narrow

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tallyvault/tallyvault/internal/meterfilter"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func TestFiltersFitARequestLineAndAPage(t *testing.T) {
	for _, format := range []string{"%x", "roof-%06d", "r%063d"} {
		var ids []string
		for i := range 2_500 {
			ids = append(ids, fmt.Sprintf(format, i))
		}
		var selected []string
		for _, filter := range ByMeters(slices.Concat(ids, ids[:9]), url.Values{"through": {"2026-11"}}) {
			some := strings.Split(filter.Get("meters"), ",")
			if len(filter.Encode()) > 6_100 || len(some) > meterfilter.PageItems || !filter.Has("through") {
				t.Errorf("%s: a filter has %d ids in %d bytes", format, len(some), len(filter.Encode()))
			}
			selected = append(selected, some...)
		}
		if !slices.Equal(selected, slices.Sorted(slices.Values(ids))) {
			t.Errorf("%s: %d of %d meters are selected", format, len(selected), len(ids))
		}
	}
}

func TestOnlyRefusedFiltersAreLeftOut(t *testing.T) {
	for refusal, want := range map[string]string{"": "[a b]", "MalformedPayload": "[all]", "Unauthorized": "[]"} {
		filters := []url.Values{{"claim": {"a"}}, {"claim": {"b"}}}
		got, err := Read(t.Context(), url.Values{"market": {"all"}}, filters, func(_ context.Context, query url.Values) ([]string, error) {
			switch {
			case !query.Has("claim"):
				return query["market"], nil
			case refusal != "":
				return nil, &client.Refused{Code: refusal}
			}
			return query["claim"], nil
		})
		if fmt.Sprint(got) != want || (err != nil) != (refusal == "Unauthorized") {
			t.Errorf("refusal %q: %v, %v, want %s", refusal, got, err, want)
		}
	}
}

// disputes serves the numbers 1 to 9,000, and counts the items and the requests.
type disputes struct{ items, requests atomic.Int64 }

func (d *disputes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	after, _ := strconv.ParseUint(r.FormValue("after"), 10, 64)
	limit, _ := strconv.ParseUint(r.FormValue("limit"), 10, 64)
	var page api.Disputes
	for n := after + 1; n <= min(after+limit, 9_000); n++ {
		page.Disputes = append(page.Disputes, api.Dispute{Number: api.Uint64(n)})
	}
	if after+limit < 9_000 {
		page.Next = strconv.FormatUint(after+limit, 10)
	}
	d.items.Add(int64(len(page.Disputes)))
	d.requests.Add(1)
	_ = json.NewEncoder(w).Encode(page)
}

func TestSpansReadNothingOfAWideGap(t *testing.T) {
	served := &disputes{}
	server := httptest.NewTLSServer(served)
	defer server.Close()
	authority := x509.NewCertPool()
	authority.AddCert(server.Certificate())
	node, err := client.Dial(client.Config{URLs: []string{server.URL}, CA: authority})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	spans := []Span{{8_991, math.MaxUint64}, {7, 7}, {3_001, 4_500}, {0, 2}, {3_100, 3_200}, {600, 500}}
	got, err := Spans(t.Context(), node, api.GetDisputes, nil, spans, func(d api.Dispute) uint64 { return uint64(d.Number) })
	const want = 7 + 1_500 + 10
	if err != nil || len(got) != want || served.items.Load() != want || served.requests.Load() != 4 {
		t.Fatalf("%d items, of %d in %d requests: %v", len(got), served.items.Load(), served.requests.Load(), err)
	}
	if got[6].Number != 7 || got[7].Number != 3_001 || got[want-1].Number != 9_000 {
		t.Errorf("the items are %d, %d and %d", got[6].Number, got[7].Number, got[want-1].Number)
	}
}
