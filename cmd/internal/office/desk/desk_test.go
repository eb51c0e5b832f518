package desk

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

const site, prefix = "http://127.0.0.1:8080", "/SECRET"

// A rig has a desk whose verbs ask once, and count their signatures.
type rig struct {
	t       *testing.T
	desk    *Desk
	handler http.Handler
	cookie  *http.Cookie
	signed  atomic.Int32
	sending chan struct{} // a verb ends when it is closed
	lines   chan forms.Line
	verb    func(context.Context, *Action, forms.Line) int
	role    string            // of the reader; without one, no node answers
	rules   uint32            // the active protocol version
	saved   bool              // each flag has a saved value
	refusal error             // of each read
	answers map[string]string // by the path of a read
}

func (r *rig) Run(ctx context.Context, a *Action, line forms.Line) int { return r.verb(ctx, a, line) }

func (*rig) Complete(command string) string {
	return strings.Replace(command, "explain", "explain --key ann.key", 1)
}

func (r *rig) HasSaved(string) bool { return r.saved }

func (*rig) Usage(_ []string, flag string) string { return "the help of " + flag }

func (r *rig) read(_ context.Context, path string, _ url.Values) ([]byte, error) {
	if r.refusal != nil {
		return nil, r.refusal
	}
	if r.role == "" {
		return nil, explorer.ErrNoAnswer
	}
	if answer, has := r.answers[path]; has {
		return []byte(answer), nil
	}
	return fmt.Appendf(nil, `{"role":%q,"rules":{"active":%d}}`, r.role, r.rules), nil
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, sending: make(chan struct{}), lines: make(chan forms.Line, 2*maxActions)}
	close(r.sending)
	r.desk = New(t.Context(), NewGuard(prefix), r)
	r.verb = func(ctx context.Context, a *Action, line forms.Line) int {
		r.lines <- line
		a.Show(screen.Review{Headline: "Pays 5 <b>EUR</b>"})
		sheet, _ := userfiles.Read(a.Files(), line.Arguments[0], forms.MaxUpload)
		fmt.Fprintf(a, "a node says %s: %.12s", line.Arguments[0], sheet)
		if !a.Confirm(ctx) {
			return 1
		}
		a.Signed(nil)
		r.signed.Add(1)
		<-r.sending
		return 0
	}
	t.Cleanup(r.desk.Close)
	r.handler = r.desk.Handler(explorer.New(explorer.Config{
		Prefix: prefix, Own: true, Clock: time.Now, Read: r.read, FormToken: r.desk.FormToken, Notice: r.desk.Notice,
		ButtonFor: ButtonFor, ButtonsOn: ButtonsOn,
	}))
	w := httptest.NewRecorder()
	r.desk.Admit(w)
	r.cookie, _ = http.ParseSetCookie(w.Header().Get("Set-Cookie"))
	return r
}

func (r *rig) request(path string, form url.Values) *http.Request {
	request := httptest.NewRequest(map[bool]string{true: http.MethodGet, false: http.MethodPost}[form == nil], site+path, strings.NewReader(form.Encode()))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Origin", site)
	request.AddCookie(r.cookie)
	return request
}

func (r *rig) send(request *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, request)
	return w
}

func (r *rig) form(verb string) url.Values {
	return url.Values{"token": {r.desk.FormToken(r.request("/", nil))}, "verb": {verb}, "object": {"--yes"}}
}

// page returns the page of an action once it no longer runs.
func (r *rig) page(path string) string {
	for {
		if w := r.send(r.request(path, nil)); w.Code == http.StatusSeeOther {
			path = w.Header().Get("Location")
		} else if w.Header().Get("Refresh") == "" || w.Code != http.StatusOK {
			return w.Body.String()
		}
	}
}

// ask begins an action, and returns the path and the form of its question.
func (r *rig) ask(request *http.Request) (path string, sign url.Values) {
	r.t.Helper()
	path, sign = r.send(request).Header().Get("Location"), url.Values{"answer": {"sign"}}
	for _, field := range regexp.MustCompile(`name="(token|question)" value="([^"]+)"`).FindAllStringSubmatch(r.page(path), -1) {
		sign.Set(field[1], field[2])
	}
	if len(sign) != 3 {
		r.t.Fatalf("no question:\n%s", r.page(path))
	}
	return path, sign
}

const act = prefix + explorer.ActPath

func TestOnlyItsOwnFormsCount(t *testing.T) {
	r := newRig(t)
	if !r.cookie.HttpOnly || r.cookie.Path != prefix+"/" || r.desk.FormToken(httptest.NewRequest(http.MethodGet, site, nil)) != "" {
		t.Errorf("the cookie is %s, or a browser without it gets a token", r.cookie)
	}
	path, sign := r.ask(r.request(act, r.form("vote-for")))
	for name, spoil := range map[string]func(*http.Request){
		"no cookie":      func(q *http.Request) { q.Header.Del("Cookie") },
		"another cookie": func(q *http.Request) { q.Header.Set("Cookie", cookieName+"="+r.desk.token) },
		"another port":   func(q *http.Request) { q.Header.Set("Origin", "http://127.0.0.1:8081") },
		"a file":         func(q *http.Request) { q.Header.Set("Origin", "null") },
		"the same site":  func(q *http.Request) { q.Header.Set("Sec-Fetch-Site", "same-site") },
		"no token":       func(q *http.Request) { q.URL.RawQuery, q.Body = sign.Encode(), http.NoBody },
	} {
		for _, request := range []*http.Request{r.request(act, r.form("vote-against")), r.request(path, sign)} {
			if spoil(request); r.send(request).Code != http.StatusForbidden {
				t.Errorf("%s: %s is not refused", name, request.URL.Path)
			}
		}
	}
	if r.page(path + "?" + sign.Encode()); r.signed.Load() > 0 || len(r.lines) != 1 {
		t.Errorf("%d signatures and %d verbs, want only the first question", r.signed.Load(), len(r.lines))
	}
}

func TestEachFormWorksOnce(t *testing.T) {
	r := newRig(t)
	begin := r.form("vote-for")
	path, sign := r.ask(r.request(act, begin))
	var clicks sync.WaitGroup
	var refused atomic.Int32
	for range 8 {
		clicks.Go(func() {
			if r.send(r.request(path, sign)).Code == http.StatusConflict {
				refused.Add(1)
			}
		})
	}
	clicks.Wait()
	r.page(path)
	if again := r.send(r.request(act, begin)); again.Code != http.StatusConflict || !strings.Contains(again.Body.String(), "already sent") || r.signed.Load() != 1 || refused.Load() != 7 {
		t.Errorf("%d signatures, %d refused clicks, and then status %d", r.signed.Load(), refused.Load(), again.Code)
	}
	for range maxActions {
		r.ask(r.request(act, r.form("vote-for")))
	}
	if first, second := r.send(r.request(act, begin)), r.send(r.request(path, sign)); first.Code != http.StatusGone || second.Code != http.StatusGone {
		t.Errorf("old forms have status %d and %d", first.Code, second.Code)
	}
}

func TestOneActionAtATime(t *testing.T) {
	r := newRig(t)
	r.sending = make(chan struct{})
	first, signFirst := r.ask(r.request(act, r.form("vote-for")))
	second, signSecond := r.ask(r.request(act, r.form("vote-against")))
	for _, path := range []string{first, second} {
		if w := r.send(r.request(path, signFirst)); w.Code != http.StatusConflict || r.signed.Load() > 0 {
			t.Errorf("the answer to a replaced question has status %d", w.Code)
		}
	}
	r.send(r.request(second, signSecond))
	if w := r.send(r.request(act, r.form("vote-for"))); !strings.Contains(w.Body.String(), "still being sent") {
		t.Errorf("an action replaces one that sends: %d", w.Code)
	}
	close(r.sending)
	if !strings.Contains(r.page(first), "Nothing was signed.") || !strings.Contains(r.page(second), "Signed.") {
		t.Errorf("the outcomes are:\n%s\n%s", r.page(first), r.page(second))
	}
}

func TestTextsStayTexts(t *testing.T) {
	r := newRig(t)
	veto := r.form("veto")
	if w := r.send(r.request(act, veto)); !strings.Contains(w.Body.String(), "Reason: this is missing.") || r.send(r.request(act, r.form("serve"))).Code != http.StatusBadRequest {
		t.Errorf("a form without a reason, or with another verb, is accepted: %d", w.Code)
	}
	veto.Set("reason", "a --yes")
	veto.Set("yes", "true")
	path, _ := r.ask(r.request(act, veto))
	if line := <-r.lines; !slices.Equal(line.Words, []string{"treasury", "veto", "--reason=a --yes"}) || line.Arguments[0] != "--yes" {
		t.Errorf("the line is %+v", line)
	}
	if words, notes, _ := strings.Cut(r.page(path), `id="notes"`); !strings.Contains(words, "Pays 5 &lt;b&gt;") || strings.Contains(words, "a node says") || !strings.Contains(notes, "a node says") {
		t.Errorf("the words of a node do not stand apart:\n%s", r.page(path))
	}
}
