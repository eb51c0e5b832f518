package nodedir

import (
	"context"
	"net"
	"net/url"
	"os"
	"strings"
	"time"
)

// The ports that are proposed for a node.
const (
	PeerPort = "7100"
	APIPort  = "7200"
)

// ListenAddress returns the address on which a node listens by default. address is its peer
// address (host:port) or the URL of its API. For a host name that is the port on all
// interfaces, because the name may belong to a router, or to a loopback address in
// /etc/hosts.
func ListenAddress(address string) string {
	if u, err := url.Parse(address); err == nil && u.Scheme == "https" {
		address = u.Host
		if u.Port() == "" {
			address = net.JoinHostPort(u.Hostname(), "443")
		}
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "localhost" || net.ParseIP(host) != nil {
		return address
	}
	return ":" + port
}

// RemoteIP returns the host of an address if it is an IP address of a real machine, and
// otherwise "". Such an address ends when the network is renumbered.
func RemoteIP(address string) string {
	host, _, err := net.SplitHostPort(strings.TrimPrefix(address, "https://"))
	if err != nil {
		host = strings.Trim(strings.TrimPrefix(address, "https://"), "[]/")
	}
	if ip := net.ParseIP(host); ip == nil || ip.IsLoopback() {
		return ""
	}
	return host
}

// HostName returns the full name of this machine, such as a.example.org, and "" if it has
// none that other machines could find.
func HostName(ctx context.Context) string {
	name, err := os.Hostname()
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	names := []string{name}
	addresses, _ := net.DefaultResolver.LookupHost(ctx, name) // without an answer the name itself is left
	for _, address := range addresses {
		more, _ := net.DefaultResolver.LookupAddr(ctx, address)
		names = append(names, more...)
	}
	return fullName(names)
}

// fullName returns the first name with a domain that is valid beyond this machine.
func fullName(names []string) string {
	for _, name := range names {
		name = strings.ToLower(strings.TrimSuffix(name, "."))
		_, domain, _ := strings.Cut(name, ".")
		if domain != "" && domain != "localdomain" && !strings.HasPrefix(name, "localhost.") && net.ParseIP(name) == nil {
			return name
		}
	}
	return ""
}
