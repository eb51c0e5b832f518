package explorer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"html/template"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

//go:embed pages/*.html pages/parts/*.html
var files embed.FS

//go:embed explorer.js
var pageScript string

//go:embed check.js
var checkScript string

// policy allows only content of the same address.
const policy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"

// Config configures the pages.
type Config struct {
	// Read reads a document of the API, such as /v1/status, with the rights of the reader. The context is
	// that of the request for the page. A refusal is an *api.Problem. If no node answers, the error is an
	// [ErrNoAnswer]. With Own, one page makes several calls at the same time.
	Read func(ctx context.Context, path string, query url.Values) ([]byte, error)
	// Genesis is the genesis that the reader trusts, or nil to believe the node's.
	Genesis *genesis.Signed
	// Name is the name of the cluster.
	Name string
	// Prefix is the path below which the pages are served, without a slash at its end.
	Prefix string
	// Own is set if the reader's own program serves the pages. A node's pages ask the reader to trust the node.
	Own bool
	// File is set for a page that is saved as a file. Prefix is then the address of a node.
	File bool
	// Clock is the reader's clock.
	Clock func() time.Time
	// FormToken returns the value that the forms of a page send to [ActPath], or "" if that browser cannot
	// act. Without it, the pages only show.
	FormToken func(*http.Request) string
	// ButtonFor, if set, returns the button that a browser which can act gets in place of a command. It has no path
	// if the command's form is for other people. The menu then also leads to [ActPath], for a list of the reader's forms.
	ButtonFor func(command string, reader api.Reader) (button Button, hasForm bool)
	// ButtonsOn, if set, returns the buttons that a page such as "meter" always has for a browser which can act.
	// The objects are the names in its address, by their kind. Rules reads the active protocol version.
	ButtonsOn func(page string, objects url.Values, reader api.Reader, rules func() uint32) []Button
	// Notice, if set, returns the outcome of an action for the top of a page, or nil. See [Pages.Return].
	// If its commands still wait, it also returns their objects, and the page lists them.
	Notice func(r *http.Request, action string) (notice Content, posted []string)
	// ReadPosted, if set, lists the commands that wait for signatures. With an error, the list may lack some, and the page
	// says so. An *api.Problem has the cause and the next step for the reader.
	ReadPosted func(context.Context, phrase.Money) ([]Posted, error)
	// Posted is a ReadPosted that never fails.
	//
	// Deprecated: Use ReadPosted.
	Posted func(context.Context, phrase.Money) []Posted
	// Complete, if set, adds to a command the flags with which the reader names her key and cluster.
	Complete func(command string) string
}

// ErrNoAnswer is the error of a read that no node answers.
var ErrNoAnswer = errors.New("no node is reachable")

// Patterns of paths that a server treats differently.
const (
	FirstPage = "/{$}"
	Changes   = "/changes" // stays open
	// TreasuryFile can be too long for memory, so a node sends it without [Config.Read].
	TreasuryFile = "/treasury.json"
)

// Pages serves the pages.
type Pages struct {
	config    Config
	mux       *http.ServeMux
	templates map[string]*template.Template
	version   string // of the style sheet and the script
}

// A page reads the answers that it needs, and returns the input of its template.
type page func(v *visit) any

// pages lists all pages: the pattern of the path, and the name of the template.
var pages = []struct {
	path, name string
	read       page
}{
	{FirstPage, "now", nowPage},
	{"/treasury", "treasury", treasuryPage},
	{"/payments", "payments", paymentsPage},
	{"/payments/{id}", "payment", paymentPage},
	{"/transfers", "transfers", transfersPage},
	{"/transfers/{id}", "transfer", transferPage},
	{"/markets", "markets", marketsPage},
	{"/markets/{market}", "market", marketPage},
	{"/disputes/{market}/{number}", "dispute", disputePage},
	{"/meters", "meters", metersPage},
	{"/meters/{meter}", "meter", meterPage},
	{"/settlements/{market}/{number}", "settlement", settlementPage},
	{"/members", "members", membersPage},
	{"/providers", "members", providersPage},
	{"/providers/{provider}", "provider", providerPage},
	{"/payers", "members", payersPage},
	{"/payers/{payer}", "payer", payerPage},
	{"/agreements", "agreements", agreementsPage},
	{"/agreements/{payer}/{provider}", "agreement", agreementPage},
	{"/claims", "claims", claimsPage},
	{"/claims/{payer}/{provider}/{month}", "claim", claimPage},
	{"/people", "members", peoplePage},
	{"/journal", "journal", journalPage},
	{"/journal/{leaf}", "receipt", receiptPage},
	{"/check", "check", checkPage},
	{"/nodes", "nodes", nodesPage},
	{"/find", "find", findPage},
}

// Patterns returns the patterns of all paths, for a server with other content too.
func Patterns() []string {
	list := []string{"/explorer.css", "/explorer.js", "/check.js", Changes, TreasuryFile, "/proofs/{leaf}", "/papers/{leaf}", "/policies"}
	for _, row := range pages {
		list = append(list, row.path)
	}
	return list
}

// New returns the pages.
func New(c Config) *Pages {
	if list := c.Posted; c.ReadPosted == nil && list != nil {
		c.ReadPosted = func(ctx context.Context, money phrase.Money) ([]Posted, error) { return list(ctx, money), nil }
	}
	p := &Pages{config: c, mux: http.NewServeMux(), templates: parsedTemplates()}
	for _, row := range pages {
		p.mux.HandleFunc("GET "+row.path, func(w http.ResponseWriter, r *http.Request) { p.serve(w, r, row.name, row.read) })
	}
	p.addAssets()
	p.mux.HandleFunc("GET "+Changes, p.changes)
	p.mux.HandleFunc("GET "+TreasuryFile, p.treasuryFile)
	p.mux.HandleFunc("GET /proofs/{leaf}", p.proof)
	p.mux.HandleFunc("GET /papers/{leaf}", p.paper)
	p.mux.HandleFunc("GET /policies", p.policies)
	p.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		p.refuse(w, p.visit(r), &api.Problem{Status: http.StatusNotFound, Cause: "This page does not exist.", Recovery: "Look for a name, an id or a receipt with the field at the top."})
	})
	return p
}

// parsedTemplates returns the templates by name. They depend on no configuration, so all servers of a process share them.
var parsedTemplates = sync.OnceValue(func() map[string]*template.Template {
	names := []string{"refused", "signin", "act", "content"}
	for _, row := range pages {
		names = append(names, row.name)
	}
	frame := template.Must(template.New("frame").ParseFS(files, "pages/frame.html", "pages/parts/*.html"))
	templates := map[string]*template.Template{}
	for _, name := range names {
		templates[name] = template.Must(template.Must(frame.Clone()).ParseFS(files, "pages/"+name+".html"))
	}
	return templates
})

// addAssets serves the style sheet and the scripts.
func (p *Pages) addAssets() {
	sum := sha256.New()
	for _, a := range []struct{ name, text string }{
		{"explorer.css", style},
		{"explorer.js", pageScript},
		{"check.js", receiptScripts() + checkScript},
	} {
		sum.Write([]byte(a.text))
		p.mux.HandleFunc("GET /"+a.name, asset(a.name, []byte(a.text)))
	}
	p.version = hex.EncodeToString(sum.Sum(nil)[:6])
}

// asset serves the style sheet or the script. Their addresses change with their content.
func asset(name string, text []byte) http.HandlerFunc {
	media := "text/css; charset=utf-8"
	if strings.HasSuffix(name, ".js") {
		media = "text/javascript; charset=utf-8"
	}
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", media)
		w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
		_, _ = w.Write(text) // the reader may have gone
	}
}

// ServeHTTP implements http.Handler.
func (p *Pages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	protect(w.Header())
	http.StripPrefix(p.config.Prefix, p.mux).ServeHTTP(w, r)
}

// Protect sets the headers of these pages for another page at the same address.
func (*Pages) Protect(h http.Header) { protect(h) }

// protect keeps other sites from reading, embedding or watching a page, and from learning its address.
func protect(h http.Header) {
	h.Set("Content-Security-Policy", policy)
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
}

func (p *Pages) serve(w http.ResponseWriter, r *http.Request, name string, read page) {
	v := p.visit(r)
	var data any
	v.run(func() { data = read(v) })
	if other, ok := errors.AsType[*elsewhere](v.err); ok {
		http.Redirect(w, r, other.page, http.StatusSeeOther)
	} else if v.err != nil {
		p.refuse(w, v, v.err)
	} else {
		p.write(w, http.StatusOK, name, data)
	}
}

// send sends a file, or the reason why the visit has failed.
func (p *Pages) send(w http.ResponseWriter, v *visit, media string, file []byte) {
	if v.err != nil {
		p.refuse(w, v, v.err)
		return
	}
	w.Header().Set("Content-Type", media)
	_, _ = w.Write(file) // the reader may have gone
}

// refuse shows why there is no page.
func (p *Pages) refuse(w http.ResponseWriter, v *visit, err error) {
	why, refused := errors.AsType[*api.Problem](err)
	again := refused && (why.Status == http.StatusTooManyRequests || why.Status >= http.StatusInternalServerError)
	switch {
	case refused:
	case errors.Is(err, ErrNoAnswer):
		why, again = &api.Problem{Status: http.StatusBadGateway, Cause: "No node is reachable.", Detail: err.Error(), Recovery: "This page retries automatically."}, true
	default: // such as an answer that this program cannot read
		why = &api.Problem{Status: http.StatusBadGateway, Cause: "This page cannot be shown.", Detail: err.Error(), Recovery: "Other pages still work. Report this to the operators:"}
	}
	if again {
		w.Header().Set("Refresh", refreshAfter(why.Fields["retry_after_s"])) // also without scripts
	}
	v.err = nil // the page has no figures, so it shows as much of its frame as can be read
	v.gaps = nil
	p.write(w, cmp.Or(why.Status, http.StatusBadGateway), "refused", refusedView{Frame: v.frame("", why.Cause), Why: why})
}

// refreshAfter returns the seconds until a page loads again. They come from a node, and the header could also
// name another page.
func refreshAfter(seconds string) string {
	const usual, most = 5, 600
	if n, err := strconv.ParseFloat(seconds, 64); err == nil && n > 0 && n <= most {
		return strconv.Itoa(int(math.Ceil(n)))
	}
	return strconv.Itoa(usual)
}

// SignIn offers to open the pages with the rights of a principal. Without one, the link has ended.
func (p *Pages) SignIn(w http.ResponseWriter, r *http.Request, principal string) {
	protect(w.Header())
	v := p.visit(r)
	if principal == "" {
		p.refuse(w, v, &api.Problem{Status: http.StatusForbidden, Cause: "This link has expired.", Recovery: "It works once, for 5 minutes. Get another one with: tallyvault open --link"})
		return
	}
	p.write(w, http.StatusOK, "signin", signInView{Frame: v.frame("", "Sign in"), Principal: principal}) // the page needs no figures
}

// Refuse shows why there is no page.
func (p *Pages) Refuse(w http.ResponseWriter, r *http.Request, why *api.Problem) {
	protect(w.Header())
	p.refuse(w, p.visit(r), why)
}

type signInView struct {
	Frame     frame
	Principal string
}

type refusedView struct {
	Frame frame
	Why   *api.Problem
}

// write renders the whole page before it sends anything, so that a fault never looks like a short page.
func (p *Pages) write(w http.ResponseWriter, status int, name string, data any) {
	var b strings.Builder
	if err := p.templates[name].ExecuteTemplate(&b, "frame", data); err != nil {
		http.Error(w, "This page cannot be shown: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(b.String())) // the reader may have gone
}
