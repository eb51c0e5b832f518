//go:build system

package transport_test

import (
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// browser is a browser that has opened a link of "tallyvault open --link".
type browser struct {
	story  *story
	url    string       // of the node
	cookie *http.Cookie // nil for a reader without a key
}

// stranger is a browser without a key.
func (s *story) stranger() browser { return browser{story: s, url: s.Nodes[0].URL} }

// browserOf signs a browser in as somebody.
func (s *story) browserOf(t *testing.T, who string) browser {
	t.Helper()
	link, node, err := s.Client(who, 0).SessionLink(s.Context())
	if err != nil {
		t.Fatal(err)
	}
	b := browser{story: s, url: node}
	answer, _ := b.request(t, http.MethodPost, link.Path)
	cookies := answer.Cookies()
	if answer.StatusCode != http.StatusSeeOther || len(cookies) != 1 {
		t.Fatalf("the link of %s: %s, cookies %v", who, answer.Status, cookies)
	}
	b.cookie = cookies[0]
	return b
}

// request sends a request without following a redirect. More headers follow as pairs.
func (b browser) request(t *testing.T, method, path string, headers ...string) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(b.story.Context(), method, b.url+path, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	r.Host = "node-a.example" // no browser can sign in at a loopback address
	r.Header.Set("Accept", "text/html")
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		}
		r.Header.Set(headers[i], headers[i+1])
	}
	if b.cookie != nil {
		r.AddCookie(b.cookie)
	}
	web := *b.story.web
	web.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	answer, err := web.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer, string(body)
}

// open returns the page at the end of all redirects.
func (b browser) open(t *testing.T, path string) (status int, text string) {
	t.Helper()
	answer, text := b.request(t, http.MethodGet, path)
	if next := answer.Header.Get("Location"); next != "" {
		return b.open(t, next)
	}
	return answer.StatusCode, text
}

var href = regexp.MustCompile(`<a [^>]*href="(/[^"]*)"`)

// crawl follows every link from the first page, and returns the pages by path. Each must have one of the
// statuses.
func (b browser) crawl(t *testing.T, allowed ...int) map[string]string {
	t.Helper()
	const most = 150
	found, from := map[string]string{}, map[string]string{}
	for todo := []string{"/"}; len(todo) > 0 && len(found) < most; todo = todo[1:] {
		path := todo[0]
		if _, known := found[path]; known {
			continue
		}
		status, text := b.open(t, path)
		if !slices.Contains(allowed, status) {
			t.Errorf("%s, to which %s links: status %d", path, from[path], status)
		}
		found[path] = text
		for _, m := range href.FindAllStringSubmatch(text, -1) {
			if next := html.UnescapeString(m[1]); !slices.Contains(todo, next) {
				todo, from[next] = append(todo, next), path
			}
		}
	}
	return found
}

// pages opens every page as readers with different rights.
func (s *story) pages(t *testing.T) {
	auditor := s.browserOf(t, "ada").crawl(t, http.StatusOK)
	for _, path := range []string{"/", "/treasury", "/payments", "/markets", "/markets/energy", "/meters/" + meterA, "/providers/sunny", "/payers/city", "/journal", "/nodes"} {
		if auditor[path] == "" {
			t.Errorf("an auditor does not reach %s with links", path)
		}
	}
	for path, text := range auditor {
		if strings.Contains(text, "ZgotmplZ") || strings.Contains(text, "&lt;time") {
			t.Errorf("%s has a value that the template refused", path)
		}
	}

	var reader api.Reader
	if s.get(t, "/v1/reader", nil, &reader); reader != (api.Reader{Principal: "ada", Role: genesis.RoleAuditor, Everything: true, Treasury: true}) {
		t.Errorf("the reader is %+v", reader)
	}

	// The file of the treasury's page is the export of the API.
	reading := s.browserOf(t, "ada")
	s.Until("the page's file and the API's export at one log entry", func() bool {
		_, file := reading.open(t, "/treasury.json")
		_, export := s.do(t, http.MethodGet, s.Nodes[0].URL+"/v1/treasury/export?consistency=stale", s.token(t, "ada"), nil)
		return file == string(export)
	})

	// Figures are those of the API.
	var balance api.TreasuryBalance
	s.get(t, "/v1/treasury/balance", nil, &balance)
	var asset api.Asset
	s.get(t, "/v1/asset", url.Values{}, &asset)
	money := phrase.Money{Symbol: asset.Symbol, Decimals: asset.Decimals}
	_, treasury := s.browserOf(t, "ada").open(t, "/treasury")
	if !strings.Contains(treasury, money.Amount(balance.Current)) {
		t.Errorf("the page of the treasury lacks %s", money.Amount(balance.Current))
	}

	var days api.MarketDays
	if s.get(t, "/v1/markets/energy/days", nil, &days); len(days.Days) == 0 {
		t.Error("no day of the market has a settlement")
	}
	var delivered api.Delivered
	s.get(t, "/v1/energy/delivered", url.Values{"market": {energy}}, &delivered)
	if len(delivered.Series) != 1 || len(delivered.Series[0].Days) == 0 {
		t.Fatalf("no day of the market has units: %+v", delivered)
	}
	for _, d := range delivered.Series[0].Days {
		if want := phrase.Quantity(d.Units, delivered.Series[0].Unit); !strings.Contains(auditor["/markets/energy"], want) {
			t.Errorf("the page of the market lacks %s", want)
		}
	}

	var receipts api.Receipts
	s.get(t, "/v1/receipts", url.Values{"limit": {"5"}}, &receipts)
	if _, journal := s.browserOf(t, "ada").open(t, "/journal"); !strings.Contains(journal, html.EscapeString(receipts.Receipts[0].Headline)) {
		t.Errorf("the page of the journal lacks %q", receipts.Receipts[0].Headline)
	}
	if answer, text := s.do(t, http.MethodPost, s.Nodes[0].URL+"/v1/sessions", s.token(t, "ada"), nil); answer.StatusCode != http.StatusOK {
		t.Errorf("a link for a browser: %s", text)
	}

	// A provider sees nothing of another one, and nobody sees accounts without a key.
	for path, text := range s.browserOf(t, "sunny").crawl(t, http.StatusOK) {
		if strings.Contains(text, "windy") || strings.Contains(text, meterB) {
			t.Errorf("%s shows windy to sunny", path)
		}
	}
	for path, text := range s.stranger().publicPages(t) {
		for _, secret := range []string{"sunny", "windy", "city", meterA} {
			if strings.Contains(text, secret) {
				t.Errorf("%s shows %s to a reader without a key", path, secret)
			}
		}
	}
}

// publicPages are those that a reader without a key may open. The others say how to sign in.
func (b browser) publicPages(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, path := range []string{"/", "/nodes", "/journal", "/check"} {
		status, text := b.open(t, path)
		if status != http.StatusOK {
			t.Errorf("%s without a key: status %d", path, status)
		}
		out[path] = text
	}
	for _, path := range []string{"/treasury", "/payers", "/providers/sunny", "/payers/city", "/find?q=sunny"} {
		status, text := b.open(t, path)
		if status != http.StatusUnauthorized || !strings.Contains(text, "tallyvault open") {
			t.Errorf("%s without a key: status %d", path, status)
		}
		out[path] = strings.ReplaceAll(text, path, "")
	}
	return out
}
