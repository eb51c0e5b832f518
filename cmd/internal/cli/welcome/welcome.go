// Package welcome has the pages that "tallyvault open" shows until it has an open and registered key.
//
// A first start has these steps: choose the genesis, compare its short hash, create or choose a key, and wait until the
// admins have registered it. A later start begins with the passphrase of the saved key.
//
// The saved values change only when a key is complete, so an interrupted start leaves them as they were. No file is
// ever replaced or deleted, and the step of the key offers those of earlier starts.
//
// All requests pass the guard of the desk. A form works only in the state in which it was shown, so a second click and
// a forgotten tab do nothing.
package welcome

import (
	"context"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/desk"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// Paths below the prefix.
const (
	startPath  = "/start"
	publicPath = "/start/public"
	stylePath  = "/start/welcome.css"
)

// maxForm bounds a form with its file, in bytes. The largest genesis fits.
const maxForm = 3 << 20

// Config connects the steps with the normal pages.
type Config struct {
	Guard *desk.Guard
	// Prefix is the secret path of all pages, and First is the path of the page after the last step.
	Prefix, First string
	// Connect makes Read and Pages use the genesis and the key of a command.
	Connect func(*cli.Context) error
	// Read is as in [explorer.Config].
	Read func(ctx context.Context, path string, query url.Values) ([]byte, error)
	// Pages gets the requests after the last step.
	Pages http.Handler
}

// A step is a state of the start.
type step string

const (
	stepGenesis  step = "genesis"
	stepCompare  step = "compare"
	stepKey      step = "key"
	stepUnlock   step = "unlock"
	stepRegister step = "register"
)

// state has the choices so far.
type state struct {
	step        step
	revision    int // counts the forms that took effect
	genesis     *genesis.Signed
	genesisPath string
	keyPath     string
	key         keyfile.Signer // in stepRegister
	// returning is set while a later start has had no news for the person. She then skips the page "registered".
	returning bool
}

// Steps serves the steps, and after them the normal pages.
type Steps struct {
	c      *cli.Context
	config Config
	look   *explorer.Pages // for its style sheet and headers
	ended  atomic.Bool

	mu sync.Mutex // held for the whole work of a form
	state
}

// TakesSavedKey reports whether a start with the saved key needs these pages: its passphrase is missing, or it comes
// from a first start and may not be registered yet.
func TakesSavedKey(c *cli.Context) bool {
	if !shell.IsSaved(c, "key") {
		return false
	}
	if lacksPassphrase(c) {
		return true
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return false
	}
	dir, err := settings.ClusterDir(g.Hash)
	return err == nil && dir == filepath.Dir(c.String("key"))
}

func lacksPassphrase(c *cli.Context) bool {
	return isEncrypted(c.String("key")) && !shell.HasPassphrase(c)
}

// isEncrypted reports false for a file that cannot be read. The attempt to open it reports the cause.
func isEncrypted(path string) bool {
	encrypted, err := keyfile.IsEncrypted(path)
	return err == nil && encrypted
}

// New returns the steps that remain for a command, which may lack its key, or its genesis too.
func New(c *cli.Context, config Config) (*Steps, error) {
	s := &Steps{c: c, config: config, look: explorer.New(explorer.Config{Prefix: config.Prefix})}
	if !c.IsSet("genesis") {
		s.step = stepGenesis
		return s, nil
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return nil, err
	}
	if !c.IsSet("key") {
		s.state = state{step: stepKey, genesis: g, genesisPath: c.String("genesis")}
		return s, nil
	}
	s.state = state{step: stepUnlock, genesis: g, genesisPath: c.String("genesis"), keyPath: c.String("key"), returning: true}
	if lacksPassphrase(c) {
		return s, nil
	}
	return s, s.openKey(s.keyPath, "")
}

// ServeHTTP implements http.Handler.
func (s *Steps) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	prefix := s.config.Prefix
	if s.ended.Load() && r.URL.Path != prefix+startPath {
		s.config.Pages.ServeHTTP(w, r)
		return
	}
	s.look.Protect(w.Header())
	switch r.Method + " " + r.URL.Path {
	case "GET " + prefix + "/explorer.css":
		s.look.ServeHTTP(w, r)
	case "GET " + prefix + stylePath:
		w.Header().Set("Content-Type", "text/css; charset=utf-8")
		_, _ = w.Write(style) // the browser may have gone
	default:
		s.serveAdmitted(w, r)
	}
}

func (s *Steps) serveAdmitted(w http.ResponseWriter, r *http.Request) {
	prefix := s.config.Prefix
	if why := s.config.Guard.Check(w, r, maxForm); why != nil {
		view{Page: "refused", Prefix: prefix, Token: s.config.Guard.FormToken(r), Problem: why}.write(w, why.Status)
		return
	}
	switch r.Method + " " + r.URL.Path {
	case "GET " + prefix + startPath:
		s.show(w, r)
	case "POST " + prefix + startPath:
		s.receive(w, r)
	case "GET " + prefix + publicPath:
		s.download(w, r)
	default:
		s.leadToStep(w, r)
	}
}

func (s *Steps) leadToStep(w http.ResponseWriter, r *http.Request) {
	http.Redirect(w, r, s.config.Prefix+startPath, http.StatusSeeOther)
}

func (s *Steps) snapshot() state {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// show shows the present step. It holds no lock while it waits for the nodes.
func (s *Steps) show(w http.ResponseWriter, r *http.Request) {
	now := s.snapshot()
	v := s.viewOf(r, now)
	if now.step == stepRegister && !s.ended.Load() {
		s.readRegistration(r.Context(), &v)
		s.noteRegistration(now.revision, v.Page)
	}
	if s.ended.Load() {
		http.Redirect(w, r, s.config.First, http.StatusSeeOther)
		return
	}
	v.write(w, http.StatusOK)
}

// noteRegistration ends a later start whose key is registered, unless a form has changed the state meanwhile.
func (s *Steps) noteRegistration(revision int, page string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if revision != s.revision || !s.returning {
		return
	}
	switch page {
	case pageRegistered:
		s.ended.Store(true)
	case pageWaiting, pageName:
		s.returning = false
	}
}

// receive does the work of a form. After a mistake, it shows the form again with the cause.
func (s *Steps) receive(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	work := forms[s.step][r.PostFormValue("do")]
	if work == nil || s.ended.Load() || r.PostFormValue("revision") != strconv.Itoa(s.revision) {
		s.leadToStep(w, r)
		return
	}
	if err := work(s, r); err != nil {
		v := s.viewOf(r, s.state)
		v.Problem = problemOf(err)
		v.write(w, http.StatusUnprocessableEntity)
		return
	}
	s.revision++
	s.leadToStep(w, r)
}
