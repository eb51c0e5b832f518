//go:build system

package transport_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// pagePaths returns the pages about both households. It fails if it lacks a kind of page.
func (s *story) pagePaths(t *testing.T, paid, withdrawal string) []string {
	paths := []string{"/treasury", "/payments", "/payments/" + paid, "/markets", "/markets/energy", "/markets/heat", "/providers", "/payers", "/journal", "/nodes", "/check", "/policies"}
	paths = append(paths, "/agreements", "/agreements/city/sunny", "/agreements/town/windy", "/journal?kind=notice")
	paths = append(paths, "/", "/meters", "/meters/"+meterA, "/meters/"+meterB, "/disputes/energy/1", "/disputes/energy/2", "/claims", "/people", explorer.TreasuryFile)
	paths = append(paths, "/journal/1", "/papers/1", "/proofs/1", "/find?q=WIRE-OF-WINDY")
	paths = append(paths, "/transfers", "/transfers/"+withdrawal, "/members", "/settlements/energy/1", "/settlements/energy/2")
	for _, path := range s.claims("") {
		paths = append(paths, strings.TrimPrefix(path, "/v1"))
	}
	for _, name := range []string{"sunny", "windy", "city", "town", meterA, meterB, "bank-town", "IBAN-OF-WINDY", withdrawal, "oracle-a", "energy/2"} {
		paths = append(paths, "/providers/"+name, "/payers/"+name, "/find?"+url.Values{"q": {name}}.Encode())
	}
	for _, pattern := range explorer.Patterns() {
		if pattern == explorer.Changes || strings.HasSuffix(pattern, ".css") || strings.HasSuffix(pattern, ".js") {
			continue // they contain no records
		}
		mux := http.NewServeMux()
		mux.Handle(pattern, http.NotFoundHandler())
		if !slices.ContainsFunc(paths, func(path string) bool {
			_, matched := mux.Handler(httptest.NewRequest(http.MethodGet, path, http.NoBody))
			return matched != ""
		}) {
			t.Errorf("this test does not know the page %s: add paths for it", pattern)
		}
	}
	return paths
}

// pagesByRole opens every page about both households as every role, and each page to which these link. None
// names another household.
func (s *story) pagesByRole(t *testing.T, paid, withdrawal string) {
	paths := s.pagePaths(t, paid, withdrawal)
	for leaf := range s.Nodes[0].Cluster.FinalSize() {
		paths = append(paths, fmt.Sprintf("/journal/%d", leaf), fmt.Sprintf("/papers/%d", leaf), fmt.Sprintf("/proofs/%d", leaf))
	}
	for _, who := range readers {
		b := s.stranger()
		if who != nobody {
			b = s.browserOf(t, who)
		}
		// Every link leads to a page that its reader may open.
		for path, text := range b.crawl(t, http.StatusOK) {
			checkAnswer(t, who, path, []byte(text))
		}
		shown := 0
		for _, path := range paths {
			status, text := b.open(t, path)
			if status >= http.StatusInternalServerError {
				t.Errorf("%s as %q: status %d", path, who, status)
			}
			if status == http.StatusOK {
				shown++
			}
			checkAnswer(t, who, path, []byte(text))
		}
		if shown < 4 || readsEverything(who) && shown < len(paths)/2 {
			t.Errorf("%q can open %d of %d pages", who, shown, len(paths))
		}
	}
}

// linkAt returns the path of a sign-in link of a server.
func (s *story) linkAt(t *testing.T, server, who string) string {
	t.Helper()
	response, text := s.do(t, http.MethodPost, server+"/v1/sessions", s.token(t, who), nil)
	if response.StatusCode != http.StatusOK {
		t.Fatalf("%s", text)
	}
	return decode[api.SessionLink](t, text).Path
}

// browserAt signs a browser in at a server.
func (s *story) browserAt(t *testing.T, server, who string) browser {
	t.Helper()
	b := browser{story: s, url: server}
	answer, _ := b.request(t, http.MethodPost, s.linkAt(t, server, who))
	if len(answer.Cookies()) != 1 {
		t.Fatalf("the link of %s: %s", who, answer.Status)
	}
	b.cookie = answer.Cookies()[0]
	return b
}

// expiredSessions: after eight hours, the browser of an auditor sees on each page what a stranger sees.
func (s *story) expiredSessions(t *testing.T, paths []string) {
	h := s.another(t, transport.Config{Limits: transport.Limits{ChecksPerSecond: 1e6, ChecksBurst: 1e6}}, nil)
	ada := s.browserAt(t, h.url, "ada")
	if h.server.AgeSessions(7 * time.Hour); !ada.reads(t, "/treasury") {
		t.Error("a session has ended after seven hours")
	}
	if h.server.AgeSessions(time.Hour + time.Second); ada.reads(t, "/treasury") {
		t.Error("reading has extended a session")
	}
	for _, path := range paths {
		ada = s.browserAt(t, h.url, "ada") // anew, because the first use of an expired session deletes it
		h.server.AgeSessions(8*time.Hour + time.Second)
		status, text := ada.open(t, path)
		checkAnswer(t, nobody, path, []byte(text))
		if want, _ := (browser{story: s, url: h.url}).open(t, path); status != want {
			t.Errorf("%s with an expired session: status %d, and %d without one", path, status, want)
		}
	}
}

// expiredLinks: after five minutes, a link neither opens a session nor names its owner.
func (s *story) expiredLinks(t *testing.T) {
	h := s.another(t, transport.Config{}, nil)
	link := s.linkAt(t, h.url, "sunny")
	h.server.AgeSessions(5*time.Minute + time.Second)
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		answer, text := browser{story: s, url: h.url}.request(t, method, link)
		checkAnswer(t, nobody, method+" of an expired link", []byte(text))
		if answer.StatusCode != http.StatusForbidden || len(answer.Cookies()) > 0 || !strings.Contains(text, "expired") {
			t.Errorf("%s of an expired link: %s, cookies %v", method, answer.Status, answer.Cookies())
		}
	}
}

// sessionAttacks: nobody gets the rights of a browser's session but that browser, and only for its pages.
func (s *story) sessionAttacks(t *testing.T) {
	link, node, err := s.Client("sunny", 0).SessionLink(s.Context())
	if err != nil {
		t.Fatal(err)
	}
	stranger := browser{story: s, url: node}
	const own = "/providers/sunny"

	// Programs that look at a link do not use it up, and other sites cannot open it in their visitor's browser.
	for range 3 {
		if answer, text := stranger.request(t, http.MethodGet, link.Path); answer.StatusCode != http.StatusOK || len(answer.Cookies()) > 0 || !strings.Contains(text, "sunny") {
			t.Errorf("a look at the link: %s, cookies %v", answer.Status, answer.Cookies())
		}
	}
	for _, headers := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Origin", "https://evil.example"}, {"Origin", "null"}} {
		if answer, _ := stranger.request(t, http.MethodPost, link.Path, headers...); len(answer.Cookies()) > 0 {
			t.Errorf("%v: another site signs its visitor in", headers)
		}
	}
	// Browsers send cookies to all ports of a host, so other local programs would get that of a loopback address.
	for _, host := range []string{"127.0.0.1:8443", "127.0.0.2", "[::1]:8443", "[::ffff:127.0.0.1]:8443", "0.0.0.0:8443", "localhost:8443", "LOCALHOST.", "a.localhost"} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			if answer, text := stranger.request(t, method, link.Path, "Host", host); answer.StatusCode != http.StatusForbidden || len(answer.Cookies()) > 0 || !strings.Contains(text, "tallyvault open") {
				t.Errorf("%s at %s: %s, cookies %v", method, host, answer.Status, answer.Cookies())
			}
		}
	}
	opened, _ := stranger.request(t, http.MethodPost, link.Path, "Sec-Fetch-Site", "same-origin")
	if len(opened.Cookies()) != 1 {
		t.Fatalf("the link: %s", opened.Status)
	}
	cookie := opened.Cookies()[0]
	if !strings.HasPrefix(cookie.Name, "__Host-") || !cookie.HttpOnly || !cookie.Secure || cookie.Path != "/" || cookie.Domain != "" || cookie.SameSite != http.SameSiteLaxMode {
		t.Errorf("cookie %v", cookie)
	}
	if again, text := stranger.request(t, http.MethodPost, link.Path); again.StatusCode != http.StatusForbidden || len(again.Cookies()) > 0 || !strings.Contains(text, "expired") {
		t.Errorf("the link works twice: %s", again.Status)
	}

	sunny := browser{story: s, url: node, cookie: cookie}
	tests := []struct {
		name, path string
		headers    []string
		status     int
	}{
		{"her own page", own, nil, 200},
		{"a link on another site", own, []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "document"}, 200},
		{"a script on another site", own, []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "empty"}, 401},
		{"a frame on a neighbouring site", own, []string{"Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", "iframe"}, 401},
		{"the API with the cookie", "/v1/accounts", nil, 401},
		{"the API with the cookie as a token", "/v1/accounts", []string{"Authorization", "Session " + cookie.Value}, 401},
		{"the API with the cookie as a bearer", "/v1/accounts", []string{"Authorization", "Bearer " + cookie.Value}, 401},
	}
	for _, tt := range tests {
		if answer, _ := sunny.request(t, http.MethodGet, tt.path, tt.headers...); answer.StatusCode != tt.status {
			t.Errorf("%s: status %d, want %d", tt.name, answer.StatusCode, tt.status)
		}
	}
	if answer, _ := sunny.request(t, http.MethodPost, "/v1/sessions"); answer.StatusCode != http.StatusUnauthorized {
		t.Errorf("a session can extend itself: %s", answer.Status)
	}

	// Signing out ends the session, and another site cannot cause it.
	if sunny.request(t, http.MethodPost, "/session/end", "Sec-Fetch-Site", "cross-site"); !sunny.reads(t, own) {
		t.Error("another site has signed its visitor out")
	}
	if sunny.request(t, http.MethodPost, "/session/end"); sunny.reads(t, own) {
		t.Error("the cookie works after its reader has signed out")
	}
	s.sessionEndsWithKey(t)
	s.pagesOfJournal(t)
}

// pagesOfJournal: a page of old receipts costs what it examines, and not the whole journal after it.
func (s *story) pagesOfJournal(t *testing.T) {
	stranger := browser{story: s, url: s.cheap(t)}
	for i := range 4 {
		if answer, text := stranger.request(t, http.MethodGet, "/v1/receipts?before=1"); answer.StatusCode != http.StatusOK {
			t.Fatalf("the first receipt, request %d: %s %s", i+1, answer.Status, text)
		}
	}
}

func (b browser) reads(t *testing.T, path string) bool {
	t.Helper()
	answer, _ := b.request(t, http.MethodGet, path)
	return answer.StatusCode == http.StatusOK
}

// sessionEndsWithKey: a thief of a browser loses it with the key. The public pages stay.
func (s *story) sessionEndsWithKey(t *testing.T) {
	key := keyOf("ada 2")
	possession := genesis.Possession{Cluster: s.Genesis.Cluster, Principal: "ada", Role: genesis.RoleAuditor, Key: publicOf(key)}
	s.Threshold(&fsm.RegisterKey{Principal: "ada", PublicKey: publicOf(key), Proof: possession.Prove(key)})
	s.people["ada 2"] = key
	s.Until("the new key", func() bool {
		_, known := s.Nodes[0].Cluster.View().Key(s.Signer("ada 2").KeyID())
		return known
	})
	b := s.browserOf(t, "ada 2")
	if !b.reads(t, "/treasury") {
		t.Fatal("an auditor cannot read the treasury")
	}
	s.Threshold(&fsm.RevokePrincipalKey{Key: s.Signer("ada 2").KeyID()})
	s.Until("the end of the session", func() bool { return !b.reads(t, "/treasury") })
	if !b.reads(t, "/") {
		t.Error("the first page is closed after the end of a session")
	}
}

// A reader can open many pages at once, and strangers cannot use up the node with pages. An open page counts
// as a stream of events.
func TestSystemPagesAreBudgeted(t *testing.T) {
	c := start(t, nil)
	c.World()
	s := &story{threeNodes: c, web: insecure(t)}
	h := c.another(t, transport.Config{Limits: transport.Limits{ChecksPerSecond: 0.01, ChecksBurst: 1024, Streams: 8, StreamsPerAddress: 3}}, nil)
	ada := s.browserAt(t, h.url, "ada")
	for i := range 20 {
		if answer, text := ada.request(t, http.MethodGet, []string{"/", "/treasury", "/markets/energy", "/providers/sunny", "/payers/city"}[i%5]); answer.StatusCode != http.StatusOK {
			t.Fatalf("page %d: %s %s", i+1, answer.Status, text)
		}
	}
	for i := range 4 {
		r, err := http.NewRequestWithContext(s.Context(), http.MethodGet, h.url+"/changes", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		r.AddCookie(ada.cookie)
		answer, err := s.web.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = answer.Body.Close() })
		if want := map[bool]int{true: http.StatusOK, false: http.StatusTooManyRequests}[i < 3]; answer.StatusCode != want {
			t.Errorf("open page %d: %s, want %d", i+1, answer.Status, want)
		}
	}
	// A stranger who opens pages without a pause is stopped, and the reader is not.
	greedy := &story{threeNodes: c, web: webFrom(t, "127.0.0.11")}
	pages := 0
	for ; pages < 1024; pages++ {
		if answer, _ := (browser{story: greedy, url: h.url}).request(t, http.MethodGet, "/"); answer.StatusCode == http.StatusTooManyRequests {
			break
		}
	}
	if pages > 1024/8 {
		t.Errorf("a stranger got %d pages", pages)
	}
	if !ada.reads(t, "/treasury") {
		t.Error("a stranger has used up the budget of a reader")
	}
}

// The last node that runs still shows all pages, without waiting for a leader, and says from when they are.
func TestSystemPagesWithoutMajority(t *testing.T) {
	c := start(t, nil)
	c.World()
	s := &story{threeNodes: c, web: insecure(t)}
	ada := s.browserOf(t, "ada")
	c.Stop(1)
	c.Stop(2)
	// "Out of date" alone may be left from the first election, and the next check would end it.
	s.Until("the node to notice it", func() bool {
		_, text := ada.open(t, "/")
		return strings.Contains(text, "Out of date.") && strings.Contains(text, "This node reaches 1 of 3 nodes")
	})
	// A read that waits for a leader ends with a refusal, and so would its page.
	for path, text := range ada.crawl(t, http.StatusOK) {
		if strings.Contains(text, `class="asof all"`) && !strings.Contains(text, "Out of date.") {
			t.Errorf("%s does not say that it is out of date", path)
		}
	}
	// A key that the node lacks may have been registered without it.
	newcomer, err := api.SignToken(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), s.Genesis.ClusterID(), time.Now(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	for token, want := range map[string]int{s.token(t, "ada"): http.StatusOK, newcomer: http.StatusServiceUnavailable, "malformed": http.StatusUnauthorized} {
		if answer, body := s.do(t, http.MethodGet, s.Nodes[0].URL+"/v1/status", token, nil); answer.StatusCode != want {
			t.Errorf("status %d, want %d: %s", answer.StatusCode, want, body)
		}
	}
}
