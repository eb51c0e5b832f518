//go:build system

package scripts

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"sync"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// A moment is a point of a run: before or after the node gets its nth request with commands.
type moment struct {
	request int
	after   bool
}

// An interrupter is a proxy with the certificate of a fund's first node. It holds a run at a moment.
type interrupter struct {
	*fund
	node *httputil.ReverseProxy

	mu       sync.Mutex
	next     moment
	reached  func()
	payloads map[string]bool // of all commands that clients have sent
}

var (
	sendingPath   = regexp.MustCompile(`^/v1/(commands|pending)`)
	signedPayload = regexp.MustCompile(`"payload":"[^"]+"`)
)

// newInterrupter leads all further commands of a fund through the proxy, with a settings directory of their own.
func newInterrupter(f *fund) *interrupter {
	_, card, err := genesis.ReadSignedNode(f.file("fund/node.json"))
	f.must(err)
	target, err := url.Parse(card.APIAddress)
	f.must(err)
	certificate, err := tls.LoadX509KeyPair(f.path("fund/api.crt"), f.path("fund/api.key"))
	f.must(err)

	p := &interrupter{fund: f, node: httputil.NewSingleHostReverseProxy(target), payloads: map[string]bool{}}
	p.node.ErrorLog = log.New(io.Discard, "", 0)
	server := httptest.NewUnstartedServer(p)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.Config.ErrorLog = p.node.ErrorLog
	server.StartTLS()
	p.node.Transport = server.Client().Transport // it trusts that certificate
	f.Cleanup(server.Close)
	f.env = append(f.env, "TALLYVAULT_API="+server.URL, "TALLYVAULT_SETTINGS_DIR="+f.path("settings"))
	return p
}

func (p *interrupter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost || !sendingPath.MatchString(r.URL.Path) {
		p.node.ServeHTTP(w, r)
		return
	}
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	p.mu.Lock()
	for _, payload := range signedPayload.FindAll(body, -1) {
		p.payloads[string(payload)] = true
	}
	p.next.request--
	at, reached := p.next, p.reached
	p.mu.Unlock()
	if at.request != 0 {
		p.node.ServeHTTP(w, r)
		return
	}
	if at.after {
		p.node.ServeHTTP(httptest.NewRecorder(), r)
	}
	reached()
	<-r.Context().Done()
}

// hold runs a line up to a moment. The result ends the process with a signal, and returns its output.
func (p *interrupter) hold(at moment, line string) (end func(os.Signal) string) {
	p.Helper()
	reached, exited := make(chan struct{}), make(chan error, 1)
	p.mu.Lock()
	p.next, p.reached = at, func() { close(reached) }
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(p.Context(), rig.Patience)
	p.Cleanup(cancel)
	var out bytes.Buffer
	cmd := p.command(ctx, line)
	cmd.Stdout, cmd.Stderr = &out, &out
	p.must(cmd.Start())
	go func() { exited <- cmd.Wait() }()
	select {
	case <-reached:
	case err := <-exited:
		p.Fatalf("%s ends with %v before %+v:\n%s", line, err, at, &out)
	}
	return func(signal os.Signal) string {
		p.must(cmd.Process.Signal(signal))
		<-exited
		return out.String()
	}
}

func (p *interrupter) kill(at moment, line string) {
	p.Helper()
	p.hold(at, line)(os.Kill)
}

// takeCount returns the number of different commands that were sent since its last call.
func (p *interrupter) takeCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer clear(p.payloads)
	return len(p.payloads)
}
