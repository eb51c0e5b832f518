package explorer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	pathpkg "path"
	"reflect"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/readahead"
)

// A visit is one request for a page. It keeps the first error of the page, and all later reads return zero values.
// So the code of a page checks no errors: its caller checks err before it sends the page.
type visit struct {
	pages   *Pages
	request *http.Request
	reads   *readahead.Reads[answer]
	known   displayNames
	outcome
}

// outcome is what the reads of a page have shown so far.
type outcome struct {
	silent error // set once no node answers; the page then waits for no other read
	behind error // set once a node's index of statements is behind; parts that need it are left out
	gaps   []gap
	err    error // why there is no page
}

// answer is the answer to a read.
type answer struct {
	body   []byte
	posted []Posted // instead of a body
	err    error
}

func (p *Pages) visit(r *http.Request) *visit {
	return &visit{pages: p, request: r, reads: readahead.New[answer](r.Context()), known: displayNames{}}
}

// run runs the code of a page. The reader's own program may be far from the nodes, so there the code runs several
// times, and finds zero values for the answers that are still on their way. Only the last run counts.
func (v *visit) run(code func()) {
	if !v.pages.config.Own {
		code()
		return
	}
	v.reads.Run(func() {
		v.outcome = outcome{}
		code()
	})
}

// A gap is a part of a page that could not be read. The frame shows it above the page.
type gap struct{ Part, Cause, Next string }

// lack records that a part of the page is unknown.
func (v *visit) lack(part string, err error) {
	g := gap{Part: part, Cause: sentence.Of(err.Error()), Next: "Load the page again. If this stays, tallyvault status shows why."}
	if why, refused := errors.AsType[*api.Problem](err); refused {
		g.Cause = why.Cause
		g.Next = cmp.Or(why.Recovery, g.Next)
	}
	if !slices.ContainsFunc(v.gaps, func(known gap) bool { return known.Part == part }) {
		v.gaps = append(v.gaps, g)
	}
}

// Gaps lists the parts of the page that could not be read. While there is one, no page may say that nothing waits.
func (f frame) Gaps() []gap {
	if f.visit == nil {
		return nil
	}
	return f.visit.gaps
}

// fail records why there is no page, unless there is an earlier reason.
func (v *visit) fail(err error) { v.err = cmp.Or(v.err, err) }

// refusedWith reports whether an error is a refusal with one of these HTTP statuses.
func refusedWith(err error, statuses ...int) bool {
	r, ok := errors.AsType[*api.Problem](err)
	return ok && slices.Contains(statuses, r.Status)
}

// lacksRight reports whether a node has refused a read to this reader. That part of a page is not unknown: it is not for her.
func lacksRight(err error) bool {
	return refusedWith(err, http.StatusUnauthorized, http.StatusForbidden)
}

// isRefusedFilter reports whether an error can be the response of an older node to a parameter that it lacks.
func isRefusedFilter(err error) bool {
	why, refused := errors.AsType[*api.Problem](err)
	return refused && why.Code == string(fsm.MalformedPayload)
}

// explainName is the route that explains an object of a known kind.
const explainName = api.GetExplain + "/{name}"

// read reads a document that the page needs. Pages accept the state of the node as it is: people look when
// the committee accepts nothing.
func read[T any](v *visit, route api.Route[T], query url.Values) T {
	out, err := try(v, route, query)
	v.fail(err)
	return out
}

// part is like read, for a part of a page that readers without the right for it do not see. It returns nil for
// them, after a refusal with one of the given statuses, and while the node's index is behind.
func part[T any](v *visit, route api.Route[T], query url.Values, absent ...int) *T {
	out, err := try(v, route, query)
	if err == nil {
		return &out
	}
	if !isBehind(err) && !lacksRight(err) && !refusedWith(err, absent...) {
		v.fail(err)
	}
	return nil
}

// isBehind reports whether a read failed because the node's index of statements is behind.
func isBehind(err error) bool {
	why, _ := errors.AsType[*api.Problem](err)
	_, leaves := why.Indexing()
	return leaves > 0
}

// Behind reports whether the page lacks figures because the node's index is behind.
func (f frame) Behind() bool { return f.visit != nil && f.visit.behind != nil }

// lackIndex records that the figures from the node's index are unknown.
func (v *visit) lackIndex(err error) {
	v.behind = err
	why, _ := errors.AsType[*api.Problem](err)
	indexed, leaves := why.Indexing()
	v.lack("figures of the past, such as deliveries, claims and months", &api.Problem{
		Cause:    "The node is still reading its journal for them, " + phrase.Number(indexed) + " of " + phrase.Number(leaves) + " records so far.",
		Recovery: "Load the page again later.",
	})
}

// late is like newer, for figures that a node may not have computed yet. After its start, that can take minutes. The page
// then has a gap with this name.
func late[T any](v *visit, name string, route api.Route[T], query url.Values) (out T, known bool) {
	_, err := try(v, route, query)
	if !refusedWith(err, http.StatusServiceUnavailable) {
		return newer(v, route, query), true
	}
	if !isBehind(err) {
		v.lack(name, err)
	}
	return out, false
}

// allowed is like part, but returns the zero value instead of nil.
func allowed[T any](v *visit, route api.Route[T], query url.Values, absent ...int) T {
	return *cmp.Or(part(v, route, query, absent...), new(T))
}

// newer is like allowed, for a route that the nodes of older releases lack.
func newer[T any](v *visit, route api.Route[T], query url.Values) T {
	return allowed(v, route, query, http.StatusNotFound)
}

// try is like read, but leaves the error to the caller.
func try[T any](v *visit, route api.Route[T], query url.Values) (T, error) {
	var out, none T
	body, err := v.text(string(route), query)
	if err != nil || body == nil && v.reads.Missing() {
		return none, err
	}
	if raw, ok := any(&out).(*[]byte); ok {
		*raw = body
	} else if err := json.Unmarshal(body, &out); err != nil {
		return none, fmt.Errorf("reading the response to %s: %w", route, err)
	}
	v.known.learn(reflect.ValueOf(out))
	return out, nil
}

// text reads a document without decoding it, once for each page. A refusal is an *api.Problem.
func (v *visit) text(path string, query url.Values) ([]byte, error) {
	if v.err != nil {
		return nil, v.err
	}
	if pathpkg.Clean(path) != path { // a name such as ".." would lead to another document
		return nil, &api.Problem{Status: http.StatusNotFound, Cause: "There is nothing of this name."}
	}
	name := path + "?" + query.Encode()
	if _, known := v.reads.Known(name); !known && v.silent != nil {
		return nil, v.silent
	}
	query = maps.Clone(query) // the caller may change it while the read runs
	a, _ := v.reads.Get(name, func(ctx context.Context) answer {
		body, err := v.pages.config.Read(ctx, path, query)
		if err != nil {
			return answer{err: fmt.Errorf("reading %s: %w", path, err)}
		}
		return answer{body: body}
	})
	if errors.Is(a.err, ErrNoAnswer) {
		v.silent = a.err
	} else if isBehind(a.err) {
		v.lackIndex(a.err)
	}
	return a.body, a.err
}

// stale are the parameters of a read that any node can answer alone. More parameters follow as pairs.
func stale(pairs ...string) url.Values {
	out := url.Values{"consistency": {"stale"}}
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			out.Set(pairs[i], pairs[i+1])
		}
	}
	return out
}

// frame returns the common part of the pages. There is no page without it: an amount would lose its point, and
// old figures would look new.
func (v *visit) frame(here, title string) frame {
	c := v.pages.config
	f := frame{visit: v, Here: here, Title: title, Cluster: c.Name, Own: c.Own, prefix: c.Prefix, Version: v.pages.version, now: c.Clock(), File: c.File}
	f.complete, f.names = c.Complete, v.known
	if c.FormToken != nil {
		f.Token = c.FormToken(v.request)
	}
	f.Reader = allowed(v, api.GetReader, nil)
	f.Paying = f.Reader.Role == api.KindPayer || v.request.PathValue(api.KindPayer) != ""
	asset := read(v, api.GetAsset, nil)
	f.money, f.Index = phrase.Money{Symbol: asset.Symbol, Decimals: asset.Decimals}, asset.Index
	if g := c.Genesis; g != nil && g.Asset != (genesis.Asset{}) {
		f.money.Decimals = g.Asset.Decimals // they never change, so no node needs to be believed
	}
	f.provisional = v.reads.Missing()
	if f.Reader.Everything || f.provisional {
		newer(v, api.GetAdminRules, stale()) // for the admins' names
	}
	objects := pageObjects(v.request)
	if c.Notice != nil {
		notice, posted := c.Notice(v.request, v.request.URL.Query().Get(noticeParameter))
		f.Notice = v.draw(f, notice)
		if v.request.URL.Path != "/" { // the first page has its own list
			objects = slices.Concat(objects, posted)
		}
	}
	f.Pending = v.postedOn(f, objects...)
	found := read(v, api.GetConditions, nil)
	for i, c := range found.Conditions {
		if c.Condition == "no_majority" || c.Condition == api.NodeCutOff {
			f.Outage = &found.Conditions[i]
		}
	}
	return f
}

// frame is the common part of the input of all templates. A view holds it in the field Frame: if it were embedded,
// the compiler would write a wrapper of each method for each view.
type frame struct {
	Here     string // entry of the navigation
	Title    string
	Cluster  string
	Own      bool
	Token    string         // for forms; empty if the page only shows
	Reader   api.Reader     // without a name if there is no key
	Outage   *api.Condition // why no figure can change now, or nil
	Pending  []Posted       // the posted commands of the page's objects
	Notice   template.HTML  // the outcome of the action that has led here
	Version  string
	Index    api.Uint64 // log entry that the page reflects
	visit    *visit
	complete func(string) string // see [Config.Complete]
	prefix   string
	money    phrase.Money
	now      time.Time
	blockMs  int64 // 0 if unknown
	names    displayNames
	// provisional is set in a run that lacks the reader or the money. See [visit.run].
	provisional bool
	File        bool // the page is a file of its own
	Paying      bool // settlements are shown as their payer sees them, with the fee
}
