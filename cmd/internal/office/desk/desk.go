// Package desk lets one browser act in the pages of "tallyvault open".
//
// A form of package forms starts an [Action]: the same verb as on the command line, with the same checks. Where the verb would ask on
// the terminal, it waits, and a page shows its review. A second form answers. So the browser never has the key or the
// bytes to sign, and nothing can change between the question and the signature.
//
// A plain success and a cancelled review return to the page of their object, with a notice. A refused value returns to
// its form. Each other outcome has a page of its own.
//
// Uploads and downloads stay in memory: uploads until the verb ends, and downloads until the next action begins.
//
// A request counts only with all of these:
//
//   - the cookie that [Guard.Admit] gave to one browser
//   - no sign that another origin has sent it; cookies do not separate the ports of one host
//   - the token of a form, which only that browser gets
//
// Each form works once. A repetition shows what the first one did.
package desk

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"mime"
	"mime/multipart"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

const (
	// maxForm bounds a form with its files, in bytes.
	maxForm = forms.MaxUpload + 1<<20
	// maxActions is the number of actions whose results are kept.
	maxActions = 256
	// pageWait is how long a request waits for an action. Then a page says that it runs, and loads itself again.
	pageWait = 3 * time.Second
)

// A Program has the verbs of the forms.
type Program interface {
	// Run runs a command line for an action, and returns its exit status.
	Run(ctx context.Context, a *Action, line forms.Line) int
	// Usage returns the help for a flag of a verb.
	Usage(verb []string, flag string) string
	// HasSaved reports whether "tallyvault use" has saved a value for a flag.
	HasSaved(flag string) bool
	// Complete returns a command as the person must type it in her shell.
	Complete(command string) string
}

// A Desk runs the actions of one browser, one at a time.
type Desk struct {
	*Guard
	ctx     context.Context // of all actions
	program Program

	mu      sync.Mutex
	actions []*Action       // the newest last
	used    map[string]bool // ids of all actions; an id is the hash of its form
}

// New returns a desk for the browser that a guard admits.
func New(ctx context.Context, guard *Guard, program Program) *Desk {
	return &Desk{Guard: guard, ctx: ctx, program: program, used: map[string]bool{}}
}

// Close ends the action that waits, and waits for one that sends.
func (d *Desk) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if a := d.newest(); a != nil {
		a.withdraw()
		<-a.ended
	}
}

func (d *Desk) newest() *Action {
	if len(d.actions) == 0 {
		return nil
	}
	return d.actions[len(d.actions)-1]
}

func (d *Desk) find(id string) *Action {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.IndexFunc(d.actions, func(a *Action) bool { return a.id == id }); i >= 0 {
		return d.actions[i]
	}
	return nil
}

// Handler serves the actions, and leaves other paths to the pages.
func (d *Desk) Handler(pages *explorer.Pages) http.Handler {
	mux, path := http.NewServeMux(), d.prefix+explorer.ActPath
	for pattern, serve := range map[string]func(http.ResponseWriter, *http.Request, *explorer.Pages) *api.Problem{
		"POST " + path: d.begin, "GET " + path + "/{id}": d.show, "POST " + path + "/{id}": d.answer,
		"GET " + path: d.showAllForms, "GET " + d.prefix + formPath + "{form}": d.showNewForm, "GET " + path + "/{id}/files/{number}": d.download,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			why := d.Check(w, r, maxForm)
			if why == nil {
				why = serve(w, r, pages)
			}
			if why != nil {
				pages.Refuse(w, r, why)
			}
		})
	}
	mux.Handle("GET /", pages)
	return mux
}

var unknownForm = &api.Problem{Status: http.StatusBadRequest, Cause: "There is no such form.", Recovery: "Nothing was signed. The link All forms, at the end of each page, lists yours."}

// begin starts the action of a form.
func (d *Desk) begin(w http.ResponseWriter, r *http.Request, pages *explorer.Pages) *api.Problem {
	form, known := forms.Named(r.PostFormValue("verb"))
	if !known {
		return unknownForm
	}
	f, err := forms.Read(form, r.PostForm, cmp.Or(r.MultipartForm, &multipart.Form{}).File)
	if mistake, is := errors.AsType[*forms.Mistake](err); is {
		d.showForm(w, r, pages, f.Entered(), d.backOf(r), mistake)
		return nil
	}
	a, repeated, why := d.start(idOf(f, r.PostFormValue("token")), f, d.backOf(r))
	switch {
	case why != nil:
		return why
	case repeated:
		return d.showAgain(w, r, pages, a)
	}
	http.Redirect(w, r, d.prefix+explorer.ActPath+"/"+a.id, http.StatusSeeOther)
	return nil
}

// idOf returns the same id for the same content from the same page. A form that only reads can be repeated.
func idOf(f *forms.Filled, token string) string {
	if f.OnlyReads {
		return rand.Text()
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %s", token, f.Digest()))
	return hex.EncodeToString(sum[:16])
}

// backOf returns the path of the page at which the person began. The page of a form passes it on, and so does
// that of an action, unless its open rows need further decisions.
func (d *Desk) backOf(r *http.Request) string {
	if back := r.FormValue("back"); strings.HasPrefix(back, "/") {
		return back
	}
	page, own := strings.CutPrefix(r.Referer(), "http://"+r.Host+d.prefix+"/")
	if !own {
		return "/"
	}
	id, _, _ := strings.Cut(strings.TrimPrefix("/"+page, explorer.ActPath+"/"), "?")
	if a := d.find(id); a != nil {
		if earlier := a.await(r.Context(), 0); !earlier.hasOpenRows() {
			return earlier.Back
		}
	}
	return "/" + page
}

// start begins an action in place of one that has signed nothing. For a form that was sent before, it returns
// the action of that time.
func (d *Desk) start(id string, f *forms.Filled, back string) (a *Action, repeated bool, why *api.Problem) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.IndexFunc(d.actions, func(a *Action) bool { return a.id == id }); i >= 0 {
		return d.actions[i], true, nil
	} else if d.used[id] {
		return nil, false, forgotten
	}
	if last := d.newest(); last != nil {
		if !last.withdraw() {
			return nil, false, &api.Problem{Status: http.StatusConflict, Cause: "Your last decision is still being sent.", Recovery: "Wait for its outcome, then go back and try again."}
		}
		<-last.ended
		last.forgetDownloads()
	}
	a = startAction(d.ctx, id, f, back, d.program)
	d.actions, d.used[id] = append(d.actions[max(0, len(d.actions)+1-maxActions):], a), true
	return a, false, nil
}

var forgotten = &api.Problem{Status: http.StatusGone, Cause: "This decision is no longer known here.", Recovery: "Nothing is signed now. The page Journal has all outcomes."}

func (d *Desk) show(w http.ResponseWriter, r *http.Request, pages *explorer.Pages) *api.Problem {
	a := d.find(r.PathValue("id"))
	if a == nil {
		return forgotten
	}
	now := a.await(r.Context(), pageWait)
	switch mistake := now.mistake(); {
	case mistake != nil:
		d.showForm(w, r, pages, now.form, now.Back, mistake)
	case now.isPlain() && !r.URL.Query().Has("details"):
		if now.review.Claim != "" {
			now.Back = "/claims/" + now.review.Claim
		}
		pages.Return(w, r, now.Action, now.objects)
	default:
		showAction(w, r, pages, now)
	}
	return nil
}

// showAgain refuses a form that was sent before, and shows what it did.
func (d *Desk) showAgain(w http.ResponseWriter, r *http.Request, pages *explorer.Pages, a *Action) *api.Problem {
	now := a.await(r.Context(), pageWait)
	now.Repeated = true
	showAction(w, r, pages, now)
	return nil
}

// answer gives an action the answer to its question.
func (d *Desk) answer(w http.ResponseWriter, r *http.Request, pages *explorer.Pages) *api.Problem {
	a := d.find(r.PathValue("id"))
	if a == nil {
		return forgotten
	}
	if !a.answer(r.PostForm) {
		return d.showAgain(w, r, pages, a)
	}
	http.Redirect(w, r, d.prefix+explorer.ActPath+"/"+a.id, http.StatusSeeOther)
	return nil
}

// download sends a file that an action has written. The browser must only save it: a page among them has scripts.
func (d *Desk) download(w http.ResponseWriter, r *http.Request, _ *explorer.Pages) *api.Problem {
	a := d.find(r.PathValue("id"))
	if a == nil {
		return forgotten
	}
	for i, file := range a.await(r.Context(), 0).downloads {
		if r.PathValue("number") != strconv.Itoa(i) || file.Content == nil {
			continue
		}
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": file.Name}))
		w.Header().Set("Content-Length", strconv.Itoa(len(file.Content)))
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		_, _ = w.Write(file.Content) // the browser may have gone
		return nil
	}
	return &api.Problem{Status: http.StatusGone, Cause: "This file is no longer kept.", Recovery: "Repeat its form to get it again."}
}
