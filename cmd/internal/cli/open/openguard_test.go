package open

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func TestPagesStayOnThisComputer(t *testing.T) {
	for address, allowed := range map[string]bool{
		"127.0.0.1:0": true, "127.0.0.2:8080": true, "[::1]:8080": true,
		"0.0.0.0:8080": false, ":8080": false, "192.0.2.1:80": false, "localhost:8080": false, "[::]:80": false, "127.0.0.1": false,
	} {
		if _, err := loopback(address); (err == nil) != allowed {
			t.Errorf("--listen %s: %v", address, err)
		}
	}
}

// Another site reaches the pages neither through a name of its own (DNS rebinding) nor without their secret path.
func TestOnlyTheReaderOpensPages(t *testing.T) {
	const address, prefix = "127.0.0.1:8080", "/SECRET"
	pages := guard(address, prefix, newEntrance(""), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "figures") }))
	for _, tt := range []struct {
		method, host, path string
		status             int
	}{
		{"GET", address, prefix + "/", 200},
		{"GET", address, prefix + "/treasury", 200},
		{"POST", address, prefix + "/", 404},
		{"GET", "evil.example:8080", prefix + "/", 404},
		{"GET", "localhost:8080", prefix + "/", 404},
		{"GET", "127.0.0.1", prefix + "/", 404},
		{"GET", address, "/", 404},
		{"GET", address, "/SECRE/", 404},
		{"GET", address, "/SECRETS/", 404},
		{"GET", address, "//SECRET/", 404},
	} {
		r := httptest.NewRequest(tt.method, "http://"+address+tt.path, nil)
		r.Host = tt.host
		w := httptest.NewRecorder()
		pages.ServeHTTP(w, r)
		if w.Code != tt.status {
			t.Errorf("%s %s%s: status %d, want %d", tt.method, tt.host, tt.path, w.Code, tt.status)
		}
	}
}

// The arguments of a browser are no secret, so they have a path that works once and soon ends.
func TestEntranceWorksOnce(t *testing.T) {
	const address, prefix = "127.0.0.1:8080", "/SECRET"
	open := func(door *entrance) *httptest.ResponseRecorder {
		r := httptest.NewRequest(http.MethodGet, "http://"+address+door.path, nil)
		w := httptest.NewRecorder()
		guard(address, prefix, door, http.NotFoundHandler()).ServeHTTP(w, r)
		return w
	}
	door := newEntrance(prefix + "/treasury")
	if strings.Contains(door.path, "SECRET") {
		t.Errorf("the browser gets %s", door.path)
	}
	if w := open(door); w.Code != http.StatusSeeOther || w.Header().Get("Location") != prefix+"/treasury" {
		t.Errorf("status %d, to %s", w.Code, w.Header().Get("Location"))
	}
	late := newEntrance(prefix + "/")
	late.until = time.Now().Add(-time.Second)
	for name, ended := range map[string]*entrance{"used": door, "late": late} {
		if w := open(ended); w.Code != http.StatusGone || w.Header().Get("Location") != "" || strings.Contains(w.Body.String(), "SECRET") {
			t.Errorf("%s: status %d, %s", name, w.Code, w.Body)
		}
	}
}

func TestOnlyTrialsHaveAPlainAddress(t *testing.T) {
	for profile, allowed := range map[string]bool{"demo": true, "trial": true, "production": false, "custom": false} {
		g := &genesis.Signed{}
		g.Profile = profile
		if _, err := pagesPrefix(true, g); (err == nil) != allowed {
			t.Errorf("%s: %v", profile, err)
		}
		if secret, err := pagesPrefix(false, g); err != nil || len(secret) < 20 {
			t.Errorf("%s has the path %q: %v", profile, secret, err)
		}
	}
	if _, err := pagesPrefix(true, nil); err == nil {
		t.Error("an unknown cluster gets a plain address")
	}
}
