// Package desk lets one browser act in the pages of "tallyvault open".
//
// A form starts an [Action]: the same verb as on the command line, with the same checks. Where the verb would ask on
// the terminal, it waits, and a page shows its words. A second form answers. So the browser never has the key or the
// bytes to sign, and nothing can change between the question and the signature.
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
	"context"
	"mime"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

const (
	// maxActions is the number of actions whose results are kept.
	maxActions = 256
	// pageWait is how long a request waits for an action. Then a page says that it runs, and loads itself again.
	pageWait = 3 * time.Second
)

// A Runner runs a command line for an action, and returns its exit status.
type Runner func(ctx context.Context, a *Action, line Line) int

// A Desk runs the actions of one browser, one at a time.
type Desk struct {
	*Guard
	ctx context.Context // of all actions
	run Runner

	mu      sync.Mutex
	actions []*Action       // the newest last
	used    map[string]bool // ids of all actions; an id is the hash of its form
}

// New returns a desk for the browser that a guard admits.
func New(ctx context.Context, guard *Guard, run Runner) *Desk {
	return &Desk{Guard: guard, ctx: ctx, run: run, used: map[string]bool{}}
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

// begin starts the action of a form.
func (d *Desk) begin(w http.ResponseWriter, r *http.Request, pages *explorer.Pages) *api.Problem {
	f, why := readForm(r)
	if why != nil {
		return why
	}
	a, repeated, why := d.start(f, d.backOf(r))
	switch {
	case why != nil:
		return why
	case repeated:
		return d.showAgain(w, r, pages, a)
	case f.verb.download != "":
		if file := a.download(r.Context()); file != nil {
			w.Header().Set("Content-Type", "application/octet-stream")
			w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": f.fileName()}))
			w.Header().Set("Cache-Control", "no-store")
			_, _ = w.Write(file) // the browser may have gone
			return nil
		}
	}
	http.Redirect(w, r, d.prefix+explorer.ActPath+"/"+a.id, http.StatusSeeOther)
	return nil
}

// backOf returns the page from which a form came.
func (d *Desk) backOf(r *http.Request) string {
	if page, own := strings.CutPrefix(r.Referer(), "http://"+r.Host+d.prefix+"/"); own {
		return "/" + page
	}
	return "/"
}

// start begins an action in place of one that has signed nothing. For a form that was sent before, it returns
// the action of that time.
func (d *Desk) start(f form, back string) (a *Action, repeated bool, why *api.Problem) {
	id := f.id()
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
	}
	a = startAction(d.ctx, id, f, back, d.run)
	d.actions, d.used[id] = append(d.actions[max(0, len(d.actions)+1-maxActions):], a), true
	return a, false, nil
}

var forgotten = &api.Problem{Status: http.StatusGone, Cause: "This decision is no longer known here.", Recovery: "Nothing is signed now. The page Journal has all outcomes."}

func (d *Desk) show(w http.ResponseWriter, r *http.Request, pages *explorer.Pages) *api.Problem {
	a := d.find(r.PathValue("id"))
	if a == nil {
		return forgotten
	}
	pages.ShowAction(w, r, a.await(r.Context(), pageWait))
	return nil
}

// showAgain refuses a form that was sent before, and shows what it did.
func (d *Desk) showAgain(w http.ResponseWriter, r *http.Request, pages *explorer.Pages, a *Action) *api.Problem {
	view := a.await(r.Context(), pageWait)
	view.Repeated = true
	pages.ShowAction(w, r, view)
	return nil
}

// answer gives an action the answer to its question.
func (d *Desk) answer(w http.ResponseWriter, r *http.Request, pages *explorer.Pages) *api.Problem {
	a := d.find(r.PathValue("id"))
	if a == nil {
		return forgotten
	}
	if !a.answer(r.PostFormValue("question"), r.PostFormValue("answer") == "sign") {
		return d.showAgain(w, r, pages, a)
	}
	http.Redirect(w, r, d.prefix+explorer.ActPath+"/"+a.id, http.StatusSeeOther)
	return nil
}
