package open

import (
	"crypto/rand"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// loopback refuses addresses that other computers can reach.
func loopback(address string) (string, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return "", shell.Usage("--listen %q: want an address with a port, such as 127.0.0.1:8080", address)
	}
	if ip := net.ParseIP(host); ip == nil || !ip.IsLoopback() {
		return "", shell.Usage("--listen %q: want a loopback address such as 127.0.0.1:8080, because the web UI has the permissions of your key", address)
	}
	return address, nil
}

// pagesPrefix returns the path below which the pages are served. Pages of other sites can send requests to
// the address too, so the path is a secret. Only a cluster without real money can do without one.
func pagesPrefix(plain bool, g *genesis.Signed) (string, error) {
	switch {
	case !plain:
		return "/" + rand.Text(), nil
	case g == nil || g.Profile != genesis.ProfileDemo && g.Profile != genesis.ProfileTrial:
		return "", shell.Usage("--plain-address needs a genesis with the profile demo or trial: omit it for a production cluster")
	}
	return "", nil
}

// guard accepts only requests that name the address of the pages, so that another site cannot reach them
// through a name of its own.
func guard(address, prefix string, door *entrance, pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Host != address || r.Method != http.MethodGet && (door.admit == nil || r.URL.Path == door.path):
			http.NotFound(w, r)
		case r.URL.Path == door.path:
			door.ServeHTTP(w, r)
		case strings.HasPrefix(r.URL.Path, prefix+"/"):
			pages.ServeHTTP(w, r)
		default:
			http.NotFound(w, r)
		}
	})
}

// entranceLife is how long a browser may take to start, or a person to copy the address.
const entranceLife = 5 * time.Minute

// entrance leads to the pages once. Everybody on this computer can see the arguments of a browser, so these
// contain the path of the entrance, and never the secret path of the pages.
type entrance struct {
	path  string
	to    string // address of the first page
	until time.Time
	used  atomic.Bool
	admit func(http.ResponseWriter) // gives the right to act; nil if the pages only show
}

func newEntrance(to string) *entrance {
	return &entrance{path: "/" + rand.Text(), to: to, until: time.Now().Add(entranceLife)}
}

// ServeHTTP implements http.Handler.
func (e *entrance) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	if e.used.Swap(true) || time.Now().After(e.until) {
		http.Error(w, "This address works once, for five minutes.\n"+
			"If this is the first time that you see it, you were too late or another program was faster: end tallyvault with Ctrl-C, and start it again with --no-browser --act.", http.StatusGone)
		return
	}
	if e.admit != nil {
		e.admit(w)
	}
	http.Redirect(w, r, e.to, http.StatusSeeOther)
}

// ownListener accepts only connections from programs of this program's user, where the system names the user.
// It reports each other one on the terminal.
type ownListener struct {
	net.Listener
	c *cli.Context
}

// Accept implements net.Listener.
func (l ownListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		cause := whyForeign(conn)
		if cause == "" {
			return conn, nil
		}
		shell.PrintMessage(l.c, "Refused a connection from %s: %s.\n"+
			"  If that was your browser, run it and tallyvault as the same user, without sudo or a relay. For another computer, use --link.\n",
			conn.RemoteAddr(), cause)
		_ = conn.Close()
	}
}
