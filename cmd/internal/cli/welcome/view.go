package welcome

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"html/template"
	"mime"
	"net/http"
	"path/filepath"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

//go:embed welcome.html
var pagesText string

//go:embed welcome.css
var style []byte

var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{"base": filepath.Base}).Parse(pagesText))
})

// The pages of stepRegister. Each other step has one page, with its own name.
const (
	pageName       = "name" // the key is not registered, and has no public key file
	pageWaiting    = "waiting"
	pageUnchecked  = "unchecked"
	pageEnded      = "ended"
	pageRegistered = "registered"
)

const (
	// reloadSeconds leaves the time to reach a button with the keyboard.
	reloadSeconds = "15"
	// nodeWait is how long a page waits for silent nodes.
	nodeWait = 15 * time.Second
)

// A view is the input of a template. It never has a passphrase.
type view struct {
	Page          string
	Prefix, Token string
	Revision      int
	Problem       *api.Problem   // of the form that was sent
	Typed         publickey.File // the names and the role in that form

	Genesis   *genesis.Signed // nil until its short hash was compared
	Candidate *genesis.Signed
	Stored    []string // paths of keys
	KeyPath   string
	Encrypted bool
	Public    *publickey.File
	Reader    api.Reader
	Unchecked *api.Problem // why the registration is not known
}

func (s *Steps) viewOf(r *http.Request, now state) view {
	v := view{Page: string(now.step), Prefix: s.config.Prefix, Token: s.config.Guard.FormToken(r), Revision: now.revision, Typed: ownerOf(r)}
	if missing := shell.MissingSaved(s.c); missing != nil && now.revision == 0 {
		v.Problem = problemOf(mistake("A file of your last start is missing.", "Choose it below, or put it back and start again.", missing))
	}
	switch now.step {
	case stepGenesis:
	case stepCompare:
		v.Candidate = now.genesis
	case stepKey:
		v.Genesis, v.Stored = now.genesis, storedKeys(now.genesis)
	case stepUnlock:
		v.Genesis, v.KeyPath = now.genesis, now.keyPath
	case stepRegister:
		v.Genesis, v.KeyPath = now.genesis, now.keyPath
		v.Page, v.Public, v.Encrypted = pageName, now.publicFile(), isEncrypted(now.keyPath)
	}
	return v
}

// readRegistration reads with the key, and chooses the page for the node's answer.
func (s *Steps) readRegistration(ctx context.Context, v *view) {
	ctx, cancel := transfer.WithTimeout(ctx, nodeWait)
	defer cancel()
	body, err := s.config.Read(ctx, string(api.GetReader), nil)
	if err == nil {
		err = json.Unmarshal(body, &v.Reader)
	}
	switch unknown := client.IsCode(err, string(fsm.UnknownKey)); {
	case err == nil:
		v.Page = pageRegistered
	case unknown && v.Public == nil:
		v.Page = pageName
	case unknown:
		v.Page = pageWaiting
	case client.IsCode(err, string(fsm.KeyRevoked)):
		v.Page = pageEnded
	case errors.Is(err, explorer.ErrNoAnswer), ctx.Err() != nil:
		v.Page = pageUnchecked
		v.Unchecked = &api.Problem{
			Cause:    "No node is reachable.",
			Recovery: "Check your connection to the internet. If it works, tell the admins.",
			Detail:   problemOf(err).Detail,
		}
	default:
		v.Page, v.Unchecked = pageUnchecked, problemOf(err)
	}
}

// download sends the public key file.
func (s *Steps) download(w http.ResponseWriter, r *http.Request) {
	public := s.snapshot().publicFile()
	if public == nil {
		s.leadToStep(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": public.Principal + jsonEnding}))
	_, _ = w.Write(public.Format()) // the browser may have gone
}

// mistake returns an error with its sentences for a page. detail may be nil.
func mistake(cause, next string, detail error) error {
	why := &api.Problem{Cause: cause, Recovery: next}
	if detail != nil {
		why.Detail, _ = words.Cause(detail)
	}
	return why
}

func problemOf(err error) *api.Problem {
	if why, ok := errors.AsType[*api.Problem](err); ok {
		return why
	}
	text, _ := words.Cause(err)
	return &api.Problem{Cause: sentence.Of(text), Recovery: cmp.Or(shell.NextStep(err), "Nothing is lost. If it happens again, show this to the admins.")}
}

// write renders the whole page before it sends anything.
func (v view) write(w http.ResponseWriter, status int) {
	var page bytes.Buffer
	if err := templates().ExecuteTemplate(&page, v.Page, v); err != nil {
		http.Error(w, "This page cannot be shown: "+err.Error(), http.StatusInternalServerError)
		return
	}
	if v.Page == pageWaiting || v.Page == pageUnchecked {
		w.Header().Set("Refresh", reloadSeconds)
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = page.WriteTo(w) // the browser may have gone
}

// A heading is a view with the title of its page.
type heading struct {
	view
	Title, Step string
}

// Heading returns the input of the template "top". step is the number of the step in a first start, or "".
func (v view) Heading(step, title string) any { return heading{view: v, Title: title, Step: step} }
