package words

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"

	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/transport/client"
)

const (
	nextProxy   = "Check HTTPS_PROXY. To connect without the proxy, name the host in NO_PROXY."
	nextLogin   = "Put your name and password into HTTPS_PROXY, as in http://NAME:PASSWORD@HOST:PORT."
	nextEncode  = "Write it as http://NAME:PASSWORD@HOST:PORT, and percent-encode the signs in name and password: %40 for @, %23 for #, %2F for /, %25 for %."
	nextAllow   = "Ask the proxy's administrator to allow this host and port. Many proxies allow only port 443."
	nextFilter  = "If it works without the proxy, ask the proxy's administrator whether a filter blocks or inspects this address."
	nextTrust   = "Get the certificate of the proxy's authority from its administrator. Add it to this machine's, or name it in SSL_CERT_FILE."
	nextInspect = "Ask the proxy's administrator to exempt this address from TLS inspection, or use another network."
)

// proxyText returns the reason why a connection through a proxy has failed, and the next step.
func proxyText(e *proxy.Error) (text, next string) {
	name := "the proxy " + e.Proxy
	switch e.Stage {
	case proxy.Reaching:
		reason, next := proxyUnreached(e.Err)
		return name + " in HTTPS_PROXY " + reason, next
	case proxy.Malformed:
		return e.Proxy + " is not a valid URL of a proxy", nextEncode
	case proxy.Tunnelling:
		return proxyRefusal(e)
	case proxy.OpensTLS:
		return name + " seems to open TLS: the node has not signed the certificate that arrives", nextInspect
	default:
		return behindProxy(e, name)
	}
}

// behindProxy returns the reason for a failure in an open tunnel, whose cause may be the proxy or the node.
func behindProxy(e *proxy.Error, name string) (text, next string) {
	if as[tls.RecordHeaderError](e.Err) {
		return name + " has sent something other than TLS: a page of its own, or the response of a server that is not a node", nextAllow + " " + nextAddress
	}
	reason, next, known := reasonFor(e.Err)
	if !known {
		reason, next = Cause(e.Err)
	}
	return reason + " (through " + name + ")", strings.TrimSpace(next + " " + nextFilter)
}

// proxyUnreached returns what is wrong with the proxy itself, as the rest of a sentence about it.
func proxyUnreached(err error) (text, next string) {
	switch {
	case as[*tls.CertificateVerificationError](err):
		return "has a certificate that this machine does not trust", nextTrust
	case as[tls.RecordHeaderError](err):
		return "does not speak TLS", "Begin HTTPS_PROXY with http:// instead of https://."
	case isSame(err, syscall.ECONNREFUSED):
		return "is not running at that address", nextProxy
	}
	reason, _, known := reasonFor(err)
	if !known {
		reason = withoutParserWords(err.Error())
	}
	return "cannot be used: " + reason, nextProxy
}

func proxyRefusal(e *proxy.Error) (text, next string) {
	answer := fmt.Sprintf(" (%d %s)", e.Status, http.StatusText(e.Status))
	switch {
	case e.Status == http.StatusProxyAuthRequired:
		return "the proxy " + e.Proxy + " wants a login, or has refused this one" + answer, nextLogin
	case e.Status >= http.StatusInternalServerError:
		return "the proxy " + e.Proxy + " cannot reach this address" + answer, nextNode
	}
	return "the proxy " + e.Proxy + " refuses to connect to this address" + answer, nextAllow
}

// IsOnTheWay reports whether something between this program and the nodes is at fault, so that another address is of no help.
func IsOnTheWay(err error) bool {
	through, ok := errors.AsType[*proxy.Error](err)
	return ok && (through.Lasting() || through.Stage == proxy.Reaching) || errors.Is(err, client.ErrTLSOpened)
}
