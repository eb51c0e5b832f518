package explorer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
)

const postedRead = "posted commands"

// ownPages are the pages of an admin's own program, for a cluster without conditions. Each read takes a second.
type ownPages struct {
	api     *inventedAPI
	failing string // a path, or postedRead
	failure error
	inOrder bool // the pages read as those of a node do

	mu    sync.Mutex
	known map[string][]byte
	reads []string // with their queries
}

func (o *ownPages) read(ctx context.Context, path string, query url.Values) ([]byte, error) {
	if err := wait.Sleep(ctx, time.Second); err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	name := path + "?" + query.Encode()
	o.reads = append(o.reads, name)
	switch path {
	case o.failing:
		return nil, o.failure
	case postedRead:
		return nil, nil
	case string(api.GetReader):
		return json.Marshal(api.Reader{Principal: "ann", Role: "admin", Everything: true, Treasury: true})
	case string(api.GetConditions):
		return json.Marshal(api.Conditions{})
	}
	if body, known := o.known[name]; known {
		return body, nil
	}
	o.api.reads = nil
	body, err := o.api.read(ctx, path, query)
	if err == nil {
		o.known[name] = body
	}
	return body, err
}

func (o *ownPages) pages() *Pages {
	return New(Config{
		Name: "north", Own: !o.inOrder, Read: o.read, Clock: func() time.Time { return time.UnixMilli(1_764_000_000_000) },
		ReadPosted: func(ctx context.Context, _ phrase.Money) ([]Posted, error) {
			_, err := o.read(ctx, postedRead, nil)
			return nil, err
		},
	})
}

// open returns the status and the content of a page.
func (o *ownPages) open(path string) (int, string) {
	o.reads = nil
	w := httptest.NewRecorder()
	o.pages().ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	_, content, _ := strings.Cut(w.Body.String(), "<main")
	content, _, _ = strings.Cut(content, "</main>")
	return w.Code, content
}

// paths returns the paths of the last page's reads.
func (o *ownPages) paths() (list []string) {
	for _, name := range o.reads {
		path, _, _ := strings.Cut(name, "?")
		list = append(list, path)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// allClear matches the sentences that call something well or empty.
var allClear = regexp.MustCompile(`All is well|class="head well"|(Nothing|Nobody|None|No [a-z]+|There is no)\b[^.<]*`)

// wellOnly matches those that no page with a gap may have.
var wellOnly = regexp.MustCompile(`All is well|class="head well"|Nothing waits|Nothing is urgent|Nobody else|treasury</span> <span>withdraw`)

// Each read of each page fails in turn. The reader then gets the reason, instead of the page or above it.
func TestEachFailedReadIsShown(t *testing.T) {
	failures := map[string]error{
		"The node is busy.": &api.Problem{Status: http.StatusServiceUnavailable, Cause: "The node is busy.", Recovery: "Wait."},
		"1,000 of 9,000": &api.Problem{
			Status: http.StatusServiceUnavailable, Code: "Unavailable", Cause: "It has read 1,000 of 9,000.", Fields: map[string]string{"indexed": "1000", "leaves": "9000"},
		},
		"time limit": fmt.Errorf("%w: time limit", ErrNoAnswer),
	}
	invented := newInventedAPI(t)
	synctest.Test(t, func(t *testing.T) {
		for _, invented.rows = range []int{0, 1} {
			o := &ownPages{api: invented, known: map[string][]byte{}, inOrder: true}
			for _, page := range everyPage("energy") {
				o.failing = ""
				_, whole := o.open(page)
				for _, o.failing = range o.paths() {
					for cause, failure := range failures {
						if isBehind(failure) && !fromTheIndex.MatchString(o.failing) {
							continue
						}
						o.failure = failure
						status, text := o.open(page)
						if fault := faultOfGap(status, text, whole, cause); fault != "" {
							t.Errorf("%s without %s (%s): %s", page, o.failing, cause, fault)
						}
					}
				}
			}
		}
	})
}

// faultOfGap returns what is wrong with a page one of whose reads has failed, or "".
func faultOfGap(status int, text, whole, cause string) string {
	switch {
	case status == http.StatusSeeOther || status == http.StatusNotFound:
		return "" // that follows from another read
	case !strings.Contains(text, cause):
		return "the cause is missing: " + visible(text)
	case status != http.StatusOK:
		return ""
	case !strings.Contains(text, "This page could not read"):
		return "there is no gap"
	case wellOnly.MatchString(text):
		return "it says " + wellOnly.FindString(text)
	}
	_, below, _ := strings.Cut(text, "</div></div>")
	for _, said := range allClear.FindAllString(below, -1) {
		if !strings.Contains(whole, said) {
			return "it says " + said
		}
	}
	return ""
}

// A number may be that of a receipt. Without the answer, the page cannot say what has this name.
func TestASearchFailsWithItsReceipt(t *testing.T) {
	a := newInventedAPI(t)
	a.busy = "/v1/receipts/7"
	if w := a.open("/find?q=7"); w.Code != http.StatusServiceUnavailable {
		t.Errorf("status %d: %s", w.Code, visible(w.Body.String()))
	}
}

// A part that the reader may not read is no gap.
func TestARefusalIsNoGap(t *testing.T) {
	invented := newInventedAPI(t)
	invented.rows = 0
	synctest.Test(t, func(t *testing.T) {
		o := &ownPages{api: invented, known: map[string][]byte{}, failing: string(api.GetClaims), failure: &api.Problem{Status: http.StatusForbidden}}
		if _, text := o.open("/"); !strings.Contains(text, "All is well.") || strings.Contains(text, `id="gaps"`) {
			t.Error(visible(text))
		}
	})
}

// Reading side by side gives the same pages from the same reads. Longer lists add no round trips.
func TestPagesTakeFewRoundTrips(t *testing.T) {
	const most = 3 * time.Second
	invented := newInventedAPI(t)
	synctest.Test(t, func(t *testing.T) {
		for _, invented.rows = range []int{1, 3} {
			near := &ownPages{api: invented, known: map[string][]byte{}, inOrder: true}
			far := &ownPages{api: invented, known: near.known}
			for _, page := range everyPage("energy") {
				_, want := near.open(page)
				began := time.Now()
				_, got := far.open(page)
				if took := time.Since(began); took > most {
					t.Errorf("%s takes %s: %v", page, took, far.reads)
				}
				if got != want && page != "/check" { // that page advises the readers of a node
					t.Errorf("%s differs:\n%s\n%s", page, got, want)
				}
				slices.Sort(near.reads)
				if slices.Sort(far.reads); !slices.Equal(far.reads, near.reads) {
					t.Errorf("%s reads\n%v instead of\n%v", page, far.reads, near.reads)
				}
			}
		}
	})
}

// The outcome of an action is shown also without its receipts.
func TestAnActionNamesItsGaps(t *testing.T) {
	invented := newInventedAPI(t)
	synctest.Test(t, func(t *testing.T) {
		for _, failing := range []string{"", "/v1/asset", "/v1/receipts/7"} {
			o := &ownPages{api: invented, known: map[string][]byte{}, failing: failing, failure: errors.New("the link broke")}
			w := httptest.NewRecorder()
			done := Action{State: ActionDone, Signed: true, Outcomes: []api.Outcome{{Accepted: true, Entry: 3, Leaf: 7}}}
			o.pages().ShowAction(w, httptest.NewRequest(http.MethodGet, "/act/1", nil), done)
			text := w.Body.String()
			if !strings.Contains(text, "Signed and accepted.") || !strings.Contains(text, "/journal/7") || strings.Contains(text, "the link broke") != (failing != "") {
				t.Errorf("without %q: %s", failing, visible(text))
			}
		}
	})
}

// An open page learns of a failed read and of a posted command, and looks less often while nothing happens.
func TestChangesOfAnOpenPage(t *testing.T) {
	invented := newInventedAPI(t)
	synctest.Test(t, func(t *testing.T) {
		o := &ownPages{api: invented, known: map[string][]byte{}, failure: &api.Problem{Status: http.StatusServiceUnavailable}}
		pages := o.pages()
		w := watcher{pages: pages, request: httptest.NewRequest(http.MethodGet, Changes, nil), changed: time.Now()}
		var events []string
		for _, o.failing = range []string{"", "", string(api.GetFinalCheckpoint), string(api.GetConditions), "", postedRead, ""} {
			events = append(events, w.look())
		}
		pages.config.ReadPosted = func(context.Context, phrase.Money) ([]Posted, error) { return []Posted{{ID: "5a"}}, nil }
		if got := strings.Join(append(events, w.look()), " "); got != "same same silent silent same change change change" {
			t.Error(got)
		}
		busy := w.pause()
		_ = wait.Sleep(t.Context(), quietAfter)
		if busy != lookEvery || w.pause() != quietLookEvery {
			t.Errorf("pauses of %s and %s", busy, w.pause())
		}
	})
}
