//go:build system

package transport_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// deprecatedStatement: the route of release e62c18a4 answers in pages, and only to those who may read the position.
func (s *waitingStory) deprecatedStatement(t *testing.T) {
	const path = "/v1/providers/sunny/statement"
	var first, second api.Statement
	s.get(t, path, url.Values{"limit": {"1"}, "consistency": {"linearizable"}}, &first)
	s.get(t, path, url.Values{"after": {first.Next}, "min_index": {"1"}}, &second)
	if first.Provider != "sunny" || !first.Active || first.Height == 0 || first.Totals.Held != "2475" || len(first.Accounts) != 2 ||
		first.Markets[0].Due[0].Amount != "2475" || len(first.Lines) != 1 || len(second.Lines) != 1 || second.Lines[0].Number != 2 {
		t.Errorf("page by page: %+v, then %+v", first, second)
	}
	if err := s.Client("sunny", 0).Get(s.Context(), path, nil, &first); err != nil {
		t.Errorf("the provider itself: %v", err)
	}
	if err := s.Client("windy", 0).Get(s.Context(), path, nil, &first); err == nil || !strings.Contains(err.Error(), "NotFound") {
		t.Errorf("another provider: %v", err)
	}
	if err := s.Client("ada", 0).Get(s.Context(), path, url.Values{"limit": {"1001"}}, &first); err == nil || !strings.Contains(err.Error(), "MalformedPayload") {
		t.Errorf("a page beyond the limit: %v", err)
	}
	if response, body := s.do(t, http.MethodGet, s.Nodes[0].URL+path, "", nil); response.StatusCode != http.StatusUnauthorized {
		t.Errorf("without a token: %d %s", response.StatusCode, body)
	}
}

// checkDeprecatedReading: an event with one reading also has it in the member reading.
func checkDeprecatedReading(t *testing.T, e api.Event) {
	t.Helper()
	if (e.Reading != nil) != (len(e.Readings) == 1) || e.Reading != nil && e.Reading.Identity != e.Readings[0].Identity {
		t.Errorf("reading is %+v, readings are %+v", e.Reading, e.Readings)
	}
}
