package explorer

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

// Without the digits of the money, an amount would lose its point. Without the conditions, old figures would look
// new. So there is no page then, and no receipt to save.
func TestNoPageWithoutItsFrame(t *testing.T) {
	for _, busy := range []string{"/v1/asset", "/v1/reader", "/v1/conditions"} {
		a := newInventedAPI(t)
		a.busy = busy
		for _, path := range append(everyPage("energy"), "/papers/7") {
			if w := a.open(path); w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "The node is busy.") {
				t.Errorf("%s without %s: status %d: %s", path, busy, w.Code, visible(w.Body.String()))
			}
		}
	}
}

// Pages go on with zero values after a failed read. None of them may reach the reader, and no other read follows.
func TestNoPageAfterAFailedRead(t *testing.T) {
	a := newInventedAPI(t)
	for _, path := range everyPage("energy") {
		a.busy = ""
		a.open(path)
		for _, busy := range slices.Clone(a.reads) {
			if busy == string(api.GetGovernor) || busy == string(api.GetProviderService) {
				continue // see TestPagesWithoutLateFigures
			}
			if busy == string(api.GetClaims) && (path == "/" || path == "/providers/energy" || path == "/payers/energy") {
				continue // these pages must not wait for the index of statements
			}
			a.busy = busy
			if w := a.open(path); w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "The node is busy.") {
				t.Errorf("%s without %s: status %d: %s", path, busy, w.Code, visible(w.Body.String()))
			}
			for _, later := range a.reads[slices.Index(a.reads, busy)+1:] {
				if !slices.Contains([]string{"/v1/reader", "/v1/asset", "/v1/admin-rules", "/v1/conditions"}, later) { // the frame of the refusal
					t.Errorf("%s reads %s after %s has failed", path, later, busy)
				}
			}
		}
	}
}

// A node that has just started needs time for some figures. The pages show the rest.
func TestPagesWithoutLateFigures(t *testing.T) {
	for _, busy := range []string{"/v1/governor", "/v1/provider-service"} {
		a := newInventedAPI(t)
		a.busy = busy
		for _, path := range []string{"/markets", "/markets/energy", "/providers"} {
			opened(t, a, path, http.StatusOK)
		}
	}
}

// While the index is behind, pages say what they lack. Only those that have nothing else wait for it.
func TestPagesWhileTheIndexIsBehind(t *testing.T) {
	a := newInventedAPI(t)
	a.behind = true
	for _, path := range everyPage("energy") {
		a.reads = nil
		w := a.open(path)
		text, needs := visible(w.Body.String()), slices.ContainsFunc(a.reads, fromTheIndex.MatchString)
		if strings.Contains(path, "claims") || strings.Contains(path, "statement") {
			if w.Code != http.StatusServiceUnavailable || !strings.Contains(text, "Still reading.") {
				t.Errorf("%s: status %d: %s", path, w.Code, text)
			}
		} else if w.Code >= 500 || needs && !strings.Contains(text, "1,000 of 9,000") {
			t.Errorf("%s: status %d: %.400s", path, w.Code, text)
		}
	}
}

// Only a connection that failed shows that no node answers.
func TestErrorsSayWhatFailed(t *testing.T) {
	a := paymentAnswers()
	a["/v1/explain/receipt/7"] = api.Explanation{}
	a["/v1/receipts/7"] = api.OneReceipt{Receipt: api.Receipt{Leaf: 7, Body: json.RawMessage(`{"kind":"gone"}`)}}
	failing := func(err error) func(context.Context, string, url.Values) ([]byte, error) {
		return func(context.Context, string, url.Values) ([]byte, error) { return nil, err }
	}
	for name, c := range map[string]struct {
		read  func(context.Context, string, url.Values) ([]byte, error)
		again bool // whether the page loads itself again
		words string
	}{
		"a malformed receipt": {a.read, false, "This page cannot be shown."},
		"a malformed answer":  {func(context.Context, string, url.Values) ([]byte, error) { return []byte("<html>"), nil }, false, "This page cannot be shown."},
		"another error":       {failing(errors.New("no key")), false, "This page cannot be shown."},
		"no connection":       {failing(ErrNoAnswer), true, "No node is reachable."},
	} {
		w := httptest.NewRecorder()
		New(Config{Name: "north", Clock: time.Now, Read: c.read}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/journal/7", nil))
		if w.Code != http.StatusBadGateway || !strings.Contains(w.Body.String(), "<h1>"+c.words) || (w.Header().Get("Refresh") != "") != c.again {
			t.Errorf("%s: status %d: %s", name, w.Code, visible(w.Body.String()))
		}
	}
}

// Small quantities of a large unit are added up before they are rounded.
func TestDeliveredInSmallUnits(t *testing.T) {
	s := energySeries{today: time.Date(2026, 12, 24, 0, 0, 0, 0, time.UTC), in: time.UTC}
	s.Unit, s.Days = "PBh", []api.DeliveredPeriod{{Period: "2026-12-22", Units: "0.0333", Gross: "1"}, {Period: "2026-12-23", Units: "0.0333", Gross: "1"}}
	if s.Headline().Units != "33.3 TBh" || s.Whole().Units != "66.6 TBh" {
		t.Errorf("%s yesterday, %s in all", s.Headline().Units, s.Whole().Units)
	}
}

func TestVerbsFitTheirNumbers(t *testing.T) {
	one, two := jobList{{Urgent: true}}, jobList{{Urgent: true}, {Urgent: true}}
	for got, want := range map[string]string{
		nowView{Jobs: one}.Verdict(): "One thing needs somebody now.", nowView{Jobs: two}.Verdict(): "2 things need somebody now.",
		marketView{Market: api.Market{MarketRow: api.MarketRow{Stage: "live"}}, Conditions: make([]api.Condition, 2)}.Lead(): "2 things need somebody.",
	} {
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
