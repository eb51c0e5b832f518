package words

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/loopback"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// jargon are words of libraries that must not reach people.
var jargon = []string{"dial tcp", "context deadline", "EOF", "jsontext", "x509", "tls:", "http:", "strconv", "connect:", "bind:", "errno", "Get \""}

// TestCause translates errors as the system and the libraries produce them.
func TestCause(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, []byte("not JSON"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, missing := os.Open(filepath.Join(dir, "missing.json"))
	_, isDirectory := os.ReadFile(dir)
	_, below := os.Open(filepath.Join(file, "x"))
	_, notJSON := envelope.Parse([]byte("not JSON"))
	_, badNumber := strconv.Atoi("many")
	_, badTime := time.Parse(time.RFC3339, "noon")

	listener, err := net.Listen("tcp", loopback.Private())
	if err != nil {
		t.Fatal(err)
	}
	taken := listener.Addr().String()
	_, inUse := net.Listen("tcp", taken)
	listener.Close()
	_, refused := net.Dial("tcp", taken)
	_, getRefused := http.Get("https://" + taken + "/v1/nodes")

	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	_, notTLS := http.Get("https://" + plain.Listener.Addr().String())
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	_, untrusted := http.Get(secure.URL)

	at := func(err error) error {
		return &url.Error{Op: "Get", URL: "https://a.example:8443/v1/nodes", Err: err}
	}
	node := func(name string, err error) *client.NodeError {
		return &client.NodeError{URL: "https://" + name, Err: err}
	}
	for name, c := range map[string]struct {
		err        error
		text, next string
	}{
		"missing file":   {fmt.Errorf("reading the genesis: %w", missing), "reading the genesis: " + dir + "/missing.json: no such file or directory", "path"},
		"directory":      {isDirectory, dir + ": this is a directory, not a file", "path"},
		"below a file":   {below, "a part of the path is a file", "path"},
		"full disk":      {&os.PathError{Op: "write", Path: "/data/x", Err: syscall.ENOSPC}, "/data/x: the disk is full", "Free some space"},
		"read-only":      {&os.LinkError{Op: "rename", Old: "/a", New: "/b", Err: syscall.EROFS}, "/b: the file system is mounted read-only", "writing"},
		"no permission":  {&os.PathError{Op: "open", Path: "node.key", Err: syscall.EACCES}, "node.key: this user has no permission", "owner"},
		"another kind":   {fmt.Errorf("genesis x: %w", notJSON), "not valid JSON", ""},
		"a number":       {badNumber, `"many" is not a number`, ""},
		"a time":         {badTime, `"noon" is not a time such as`, ""},
		"address in use": {fmt.Errorf("--peer-listen: %w", inUse), "--peer-listen: " + taken + ": another program uses this address already", "ss -ltnp"},
		"a low port": {
			&net.OpError{Op: "listen", Net: "tcp", Addr: &net.TCPAddr{Port: 443}, Err: os.NewSyscallError("bind", syscall.EACCES)},
			":443: this user may not listen at this port", "CAP_NET_BIND_SERVICE",
		},
		"node down":        {refused, taken + ": nothing listens at this address", "node doctor"},
		"node down, https": {getRefused, taken + ": nothing listens at this address", "node doctor"},
		"http port":        {notTLS, "it speaks http and not https", "genesis verify"},
		"peer port":        {at(&net.OpError{Op: "remote error", Err: tls.AlertError(116)}), "a.example:8443: it is the port at which nodes talk to each other", "genesis verify"},
		"private CA":       {untrusted, "from an authority that this machine does not trust", "--genesis"},
		"expired":          {at(&tls.CertificateVerificationError{Err: x509.CertificateInvalidError{Reason: x509.Expired}}), "a.example:8443: its certificate has expired", "clocks"},
		"no such host":     {at(&net.DNSError{Name: "a.example", IsNotFound: true}), "no machine has this name", "spelling"},
		"no DNS":           {at(&net.DNSError{Name: "a.example", IsTimeout: true}), "no DNS server responded", "network"},
		"no route":         {at(syscall.EHOSTUNREACH), "no route", "firewalls"},
		"cut off":          {at(io.EOF), "a.example:8443: the connection ended before", "again"},
		"slow":             {at(context.DeadlineExceeded), "a.example:8443: it did not respond in time", "--timeout"},
		"time limit":       {fmt.Errorf("waiting for the proof: %w", context.DeadlineExceeded), "waiting for the proof: the time limit was reached", "--timeout"},
		"truncated":        {fmt.Errorf("x.gz: %w", io.ErrUnexpectedEOF), "x.gz: the input ends early", ""},
		"all nodes down": {
			fmt.Errorf("%w: %w", client.ErrUnavailable, client.NodeErrors{node("a", refused), node("b", getRefused), node("c", errors.New("busy"))}),
			"no node responded: https://a, https://b: nothing listens at this address; https://c: busy", "node doctor",
		},
		"a rate limit": {
			fmt.Errorf("%w: %w", client.ErrUnavailable, client.NodeErrors{node("a", &api.Problem{Code: "RateLimited"})}),
			"the rate limit lasted longer than this command waits: https://a: it limits the rate", "in a minute",
		},
		"another cluster": {
			client.NodeErrors{node("a", fmt.Errorf("not pinned: %w", &api.OtherClusterError{}))},
			"https://a: this node belongs to another cluster than the genesis", "--genesis",
		},
		"our own": {errors.New("the key is for another cluster"), "the key is for another cluster", ""},
	} {
		text, next := Cause(c.err)
		if !strings.Contains(text, c.text) || !strings.Contains(next, c.next) || c.next == "" && next != "" {
			t.Errorf("%s: %q, %q; want %q, %q", name, text, next, c.text, c.next)
		}
		for _, word := range jargon {
			if strings.Contains(text, word) {
				t.Errorf("%s: %q contains %q", name, text, word)
			}
		}
	}
}
