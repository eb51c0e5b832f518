package proxy

import (
	"errors"
	"net/url"
	"slices"
	"strings"
	"testing"
)

func routeWith(t *testing.T, value, host string) (*Route, error) {
	for name, value := range map[string]string{"HTTPS_PROXY": value, "NO_PROXY": "near.test"} {
		t.Setenv(name, value)
		t.Setenv(strings.ToLower(name), value)
	}
	return To(&url.URL{Scheme: "https", Host: host})
}

// Earlier releases connected directly with a value that cannot be read at all, so that goes on.
func TestMalformedValuesAreRefusedAndNotPrinted(t *testing.T) {
	unreadable := []string{"http://ann:secret%zz@proxy.test"}
	for _, value := range []string{
		"http://ann:p@secret#1@proxy.test:3128", "http://ann:p@secret/1@proxy.test", "http://ann:p@secret?1@proxy.test",
		"http://ann:12#secret@proxy.test", "http://ann:secret/1@proxy.test", "http://ann:secret%zz@proxy.test",
		"ann:p@secret#1@proxy.test", "http://ann:my secret@proxy.test", "http://ann:secret", "socks4://ann:secret@proxy.test", "http://",
	} {
		route, err := routeWith(t, value, "far.test:7200")
		ignored := IsIgnored(&url.URL{Scheme: "https", Host: "far.test:7200"})
		if ignored != slices.Contains(unreadable, value) || ignored && (err != nil || route.Proxy != nil) {
			t.Errorf("%s: ignored %v, %v", value, ignored, err)
		}
		refusal, ok := errors.AsType[*Error](err)
		if !ignored && (!ok || !refusal.Lasting() || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%s: %v", value, err)
		}
		for _, exempt := range []string{"near.test:7200", "127.0.0.1:7200"} {
			if route, err := routeWith(t, value, exempt); err != nil || route.Proxy != nil || IsIgnored(&url.URL{Scheme: "https", Host: exempt}) {
				t.Errorf("%s to %s: %v", value, exempt, err)
			}
		}
	}
}

func TestWellFormedValues(t *testing.T) {
	for value, password := range map[string]string{
		"proxy.test:3128": "", "ann:word@proxy.test:3128": "word", "HTTP://proxy.test:3128/": "",
		"https://ann:p%40ss%231@proxy.test:3128": "p@ss#1", "socks5://ann:p@ss@proxy.test:3128": "p@ss",
	} {
		route, err := routeWith(t, value, "far.test:7200")
		if err != nil {
			t.Fatalf("%s: %v", value, err)
		}
		if got, _ := route.Proxy.User.Password(); got != password || route.Proxy.Host != "proxy.test:3128" {
			t.Errorf("%s: %v", value, route.Proxy)
		}
	}
}
