//go:build system

package transport_test

import (
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

// steadyFigures: after the epoch of the first settlements, the governor shows them. It needs two weeks for more.
func (s *story) steadyFigures(t *testing.T) {
	var all, one api.Governor
	settled := func(series api.GovernorSeries) (n api.Uint64) {
		for _, j := range series.Judgements {
			n += j.Transactions
			if j.State != "unknown" || j.Volume != "0" && (j.Transactions == 0 || j.MarginPpm == "0") {
				t.Errorf("%+v", j)
			}
		}
		return n
	}
	s.Until("the end of the epoch", func() bool {
		s.get(t, "/v1/governor", url.Values{"limit": {"1000"}}, &all)
		return settled(all.Markets[0].GovernorSeries) > 0
	})
	market := all.Markets[0]
	if market.Market != energy || market.State != "unknown" || !strings.Contains(market.Advice, "Look again on") || market.Stage != "live" {
		t.Errorf("%+v", market)
	}
	if all.Economy == nil || !reflect.DeepEqual(*all.Economy, market.GovernorSeries) {
		t.Errorf("the only market is the economy: %+v, %+v", market.GovernorSeries, all.Economy)
	}
	s.get(t, "/v1/governor", url.Values{"market": {energy}}, &one)
	if len(one.Markets) != 1 || len(one.Markets[0].Judgements) != 1 || one.Economy != nil {
		t.Errorf("%+v", one)
	}
	s.lateProvider(t)
	if _, text := s.do(t, http.MethodGet, s.Nodes[0].URL+"/v1/governor?market=none", s.token(t, "ada"), nil); decode[api.Problem](t, text).Code != "NotFound" {
		t.Errorf("an unknown market: %s", text)
	}
}

// lateProvider: sunny sent readings of some hours ago, and its meter should have sent one each second.
func (s *story) lateProvider(t *testing.T) {
	t.Helper()
	var first, second api.ProviderServices
	s.get(t, "/v1/provider-service", url.Values{"limit": {"1"}}, &first)
	s.get(t, "/v1/provider-service", url.Values{"after": {first.Next}}, &second)
	if len(first.Providers) != 1 || len(second.Providers) != 1 || second.Next != "" || first.From >= first.Until {
		t.Fatalf("%+v, then %+v", first, second)
	}
	sunny := first.Providers[0]
	if sunny.Provider != "sunny" || sunny.Expected == 0 || sunny.AvailabilityPpm == nil || sunny.LatencyMs == nil || *sunny.LatencyMs > time.Hour.Milliseconds() || sunny.LateMeters == 0 {
		t.Errorf("%+v", sunny)
	}
	if windy := second.Providers[0]; windy.Provider != "windy" || windy.LatencyMs != nil {
		t.Errorf("a provider without a reading: %+v", windy)
	}
}
