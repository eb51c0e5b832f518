package proxy

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpproxy"
)

// schemes are the protocols of proxies that package net/http speaks.
var schemes = []string{"http", "https", "socks5", "socks5h"}

// FromEnvironment is like [http.ProxyFromEnvironment], but returns an [*Error] for a malformed value. Package net/http
// ignores such a value, or takes a part of its password for the host.
func FromEnvironment(request *http.Request) (*url.URL, error) {
	config := httpproxy.FromEnvironment()
	variable, value := "HTTPS_PROXY", config.HTTPSProxy
	if request.URL.Scheme == "http" {
		variable, value = "HTTP_PROXY", config.HTTPProxy
	}
	if value == "" || isWellFormed(value) {
		return config.ProxyFunc()(request.URL)
	}
	// A target that is exempt from every proxy does not need the value.
	const anyProxy = "http://proxy.invalid"
	exemptions := httpproxy.Config{HTTPProxy: anyProxy, HTTPSProxy: anyProxy, NoProxy: config.NoProxy}
	if needed, err := exemptions.ProxyFunc()(request.URL); needed == nil {
		return nil, err
	}
	return nil, &Error{Proxy: variable, Stage: Malformed}
}

// isWellFormed reports whether a value is the URL of a proxy, with its whole login before the host.
func isWellFormed(value string) bool {
	if !strings.Contains(value, "://") {
		value = "http://" + value
	}
	u, err := url.Parse(value)
	if err != nil || u.Hostname() == "" {
		return false
	}
	return slices.Contains(schemes, u.Scheme) && !strings.Contains(u.Path+u.RawQuery+u.Fragment, "@")
}
