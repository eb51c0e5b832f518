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

// FromEnvironment is like [http.ProxyFromEnvironment], but returns an [*Error] for a malformed value that package net/http
// would use: it takes a part of the password for the host. A value that it ignores means no proxy here too; see [IsIgnored].
func FromEnvironment(request *http.Request) (*url.URL, error) {
	variable, value := settingFor(request.URL)
	proxy, err := httpproxy.FromEnvironment().ProxyFunc()(request.URL)
	if proxy != nil && !isWellFormed(value) {
		return nil, &Error{Proxy: variable, Stage: Malformed}
	}
	return proxy, err
}

// IsIgnored reports whether a target is reached directly only because the proxy's URL cannot be read.
func IsIgnored(target *url.URL) bool {
	const anyProxy = "http://proxy.invalid"
	config := httpproxy.FromEnvironment()
	exemptions := httpproxy.Config{HTTPProxy: anyProxy, HTTPSProxy: anyProxy, NoProxy: config.NoProxy}
	needed, _ := exemptions.ProxyFunc()(target)
	used, _ := config.ProxyFunc()(target)
	_, value := settingFor(target)
	return value != "" && needed != nil && used == nil
}

// settingFor returns the variable that names the proxy for a target, and its value.
func settingFor(target *url.URL) (variable, value string) {
	config := httpproxy.FromEnvironment()
	if target.Scheme == "http" {
		return "HTTP_PROXY", config.HTTPProxy
	}
	return "HTTPS_PROXY", config.HTTPSProxy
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
