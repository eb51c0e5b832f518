package transport

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync"
)

// ownHosts are the host names for which the operator's listener answers. Any web page can
// point its own name at this machine (DNS rebinding), and the operator's browser would then
// let it read the answers. The browser sends the page's name, so an unknown name is refused.
type ownHosts struct {
	names map[string]bool
	// public is set if other machines can connect. Their monitoring may use any address,
	// because of address translation. No web page has an address for a name, so this is safe.
	public bool
}

func newOwnHosts(listen net.Addr, names []string) ownHosts {
	h := ownHosts{names: map[string]bool{"localhost": true}}
	address, err := netip.ParseAddrPort(listen.String())
	h.public = err == nil && !address.Addr().Unmap().IsLoopback()
	if machine, err := os.Hostname(); err == nil && h.public {
		names = append([]string{machine}, names...)
	}
	for _, name := range names {
		h.names[hostOnly(name)] = true
	}
	return h
}

// hostOnly returns the host of "host:port" or of a host alone, in lower case.
func hostOnly(text string) string {
	host, _, err := net.SplitHostPort(text)
	if err != nil {
		host = strings.Trim(text, "[]")
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// answers reports whether a request with this Host header is for the listener. The simple
// health checks of load balancers send none; browsers always do.
func (h ownHosts) answers(header string) bool {
	host := hostOnly(header)
	if address, err := netip.ParseAddr(host); err == nil {
		return h.public || address.Unmap().IsLoopback() || h.names[host]
	}
	return header == "" || h.names[host]
}

// fromOtherSite reports whether a page of another site caused the request, in any way: a
// script, an image or a link. Such requests could use up the places for /metrics.
// Only for loopback and HTTPS addresses do browsers mark every request; for others, images and
// links look like a typed address.
func fromOtherSite(r *http.Request) bool {
	// The check of package http lets every GET pass, since it protects against changes only.
	asChange := &http.Request{Method: http.MethodPost, Host: r.Host, Header: r.Header}
	return http.NewCrossOriginProtection().Check(asChange) != nil
}

// guard refuses requests for other host names and from pages of other sites. The log names
// the first unknown host, since monitoring systems show the status of a refusal and not its text.
func (o OpsServer) guard(listen net.Addr, next http.Handler) http.Handler {
	hosts := newOwnHosts(listen, o.Hosts)
	var first sync.Once
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fromOtherSite(r) {
			writeText(w, http.StatusForbidden, "this listener does not serve pages of other sites\nTo open it in a browser, type or paste its address.")
			return
		}
		if hosts.answers(r.Host) {
			next.ServeHTTP(w, r)
			return
		}
		name := fmt.Sprintf("%.100s", hostOnly(r.Host))
		first.Do(func() {
			o.Logger.Warn("the ops listener refused a request for an unknown host name; --ops-host adds a name", "host", name)
		})
		writeText(w, http.StatusMisdirectedRequest, fmt.Sprintf(
			"this listener does not serve the host name %q\nIf it is a name of this machine, restart with --ops-host NAME.", name))
	})
}
