package desk

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
	"github.com/tallyvault/tallyvault/transport/api"
)

func (r *rig) upload(verb string, sheet []byte) *http.Request {
	var body bytes.Buffer
	parts := multipart.NewWriter(&body)
	for name, values := range r.form(verb) {
		_ = parts.WriteField(name, values[0])
	}
	file, _ := parts.CreateFormFile("sheet", "../check.csv")
	_, _ = file.Write(sheet)
	_ = parts.Close()
	request := httptest.NewRequest(http.MethodPost, site+act, &body)
	request.Header.Set("Content-Type", parts.FormDataContentType())
	request.AddCookie(r.cookie)
	return request
}

func (r *rig) has(page string, texts ...string) {
	r.t.Helper()
	for _, text := range texts {
		if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(page, text) == lacks {
			r.t.Errorf("%q is wrongly there or missing:\n%s", text, page)
		}
	}
}

func TestUploadsStayInMemory(t *testing.T) {
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	r := newRig(t)
	largest := append([]byte("Amina Okello"), make([]byte, forms.MaxUpload-12)...)
	path, _ := r.ask(r.upload("sign-sheet", largest))
	r.has(r.page(path), "says check.csv: Amina Okello")
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		t.Errorf("the temporary files are %v", left)
	}
	r.has(r.send(r.upload("sign-sheet", make([]byte, maxForm))).Body.String(), "at most 64 MiB")
}

func TestAnAnswerAboutAFileSignsNothing(t *testing.T) {
	r := newRig(t)
	r.verb = func(ctx context.Context, a *Action, _ forms.Line) int {
		answers := []doubt.Answer{doubt.Like("--tz ZONE"), doubt.With("value-column", "A"), doubt.With("value-column", "<B>")}
		answers[2].Result = "7 kWh"
		if _, chosen := a.Choose(ctx, &doubt.Question{Problem: "two columns have energy", Answers: answers}); chosen && a.Confirm(ctx) {
			return 0
		}
		return 1
	}
	for answer, texts := range map[string][]string{
		"1":    {"What you sign", "Your answer: Value column: &lt;B&gt;"},
		"2":    {"<h1>Nothing was signed.", "Back to the form"},
		"sign": {"<h1>Nothing was signed."},
	} {
		path, form := r.ask(r.upload("sign-sheet", []byte("a")))
		r.has(r.page(path), "Two columns have energy.", "Value column: &lt;B&gt;", "Result: 7 kWh", "!ZONE")
		form.Set("answer", answer)
		r.send(r.request(path, form))
		r.page(path)
		form.Set("answer", "sign")
		r.send(r.request(path, form))
		r.has(r.page(path), texts...)
	}
}

func TestEachStepShowsItsOwnWords(t *testing.T) {
	r := newRig(t)
	r.verb = func(ctx context.Context, a *Action, _ forms.Line) int {
		a.Show(screen.Review{Headline: "Registers sola"})
		a.Confirm(ctx)
		a.Signed(nil)
		a.Show(screen.Review{Headline: "Sets meters"})
		a.Confirm(ctx)
		return 1
	}
	path, first := r.ask(r.upload("agreements", []byte("a")))
	_, second := r.ask(r.request(path, first))
	r.has(r.page(path), "Sets meters?", "!Registers sola", "Cancel does not undo", "!Nothing is signed yet")
	second.Set("answer", "cancel")
	r.send(r.request(path, second))
	r.has(r.page(path), "Only the earlier steps are signed.", "may be posted all the same", "Registers sola.", "!Sets meters.")
}

func TestDownloadsAreForOneBrowserUntilItsNextTask(t *testing.T) {
	r := newRig(t)
	r.verb = func(_ context.Context, a *Action, _ forms.Line) int {
		_ = a.Files().Create("proof.html", strings.NewReader("<script>"))
		fmt.Fprintln(a, "one claim is left out")
		return 1
	}
	path := r.send(r.request(act, r.form("proof"))).Header().Get("Location")
	r.has(r.page(path), "The download is not complete.", "one claim is left out", path+"/files/0")
	if w := r.send(r.request(path+"/files/0", nil)); w.Body.String() != "<script>" || w.Header().Get("Content-Disposition") != "attachment; filename=proof.html" {
		t.Errorf("the download is %q with %v", w.Body, w.Header())
	}
	for _, page := range []string{path + "/files/0", act, prefix + formPath + "deposit"} {
		if w := r.send(httptest.NewRequest(http.MethodGet, site+page, nil)); w.Code != http.StatusForbidden {
			t.Errorf("another browser gets %s with status %d", page, w.Code)
		}
	}
	r.send(r.request(act, r.form("proof")))
	r.has(r.page(path), "This download has expired.", "proof.html is no longer kept")
	if w := r.send(r.request(path+"/files/0", nil)); w.Code != http.StatusGone {
		t.Errorf("an earlier download has status %d", w.Code)
	}
}

func TestOpenRowsGetButtonsAfterTheQuestion(t *testing.T) {
	r := newRig(t)
	r.role = "admin"
	r.verb = func(ctx context.Context, a *Action, _ forms.Line) int {
		steps := []words.Step{{Text: "if it came back:", Command: "tallyvault treasury recall 1f --post"}, {Command: "tallyvault explain 1f"}}
		rows := append([]words.Row{{Line: 3, Text: "<i>odd\u202e", Steps: steps}}, make([]words.Row, shownRows)...)
		a.List(words.Rows{Title: "Needs a decision", Open: true, List: rows})
		a.Confirm(ctx)
		a.Signed(nil)
		return 1
	}
	path, form := r.ask(r.upload("correct-sheet", []byte("a")))
	r.has(r.page(path), "Line 3", `&lt;i&gt;odd\u202e`, "These are the first 500.", "!/act/new/recall")
	r.send(r.request(path, form))
	r.has(r.page(path), "some rows are still open", "if it came back:", prefix+"/act/new/recall?object=1f", "<code>tallyvault explain --key ann.key 1f</code>")
}

func TestOpenRowsComeBeforeNotes(t *testing.T) {
	r := newRig(t)
	r.verb = func(_ context.Context, a *Action, _ forms.Line) int {
		fmt.Fprint(a, "\n      rows\nread     2\n")
		a.List(words.Rows{Title: "Problems", Open: true, List: []words.Row{{Line: 3, Text: "no number"}}})
		return 1
	}
	above, below, _ := strings.Cut(r.page(r.send(r.upload("sign-sheet", []byte("a"))).Header().Get("Location")), "Line 3")
	r.has(above, "Your file needs attention. Nothing was signed.", "!<pre>")
	r.has(below, "<pre>      rows\nread     2</pre>")
}

func TestAnEndedKeyIsReportedOnlyAfterTheWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, finish := newRig(t), make(chan int)
		r.refusal = &api.Problem{Status: http.StatusUnauthorized, Cause: "The key has ended."}
		r.verb = func(context.Context, *Action, forms.Line) int { return <-finish }
		form := r.form("rotate")
		form.Set("overlap", "0s")
		path := r.send(r.request(act, form)).Header().Get("Location")
		r.has(r.send(r.request(path, nil)).Body.String(), "One moment.", "!The key has ended.")
		finish <- 1
		r.has(r.page(path), "The key has ended.")
	})
}

func TestLongWorkShowsItsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.verb = func(ctx context.Context, a *Action, _ forms.Line) int {
			fmt.Fprintln(a, "the first claim is proven")
			a.Progress("receipts", 30, 70)
			<-ctx.Done()
			return 1
		}
		w := r.send(r.request(r.send(r.request(act, r.form("proof"))).Header().Get("Location"), nil))
		r.has(w.Header().Get("Refresh")+w.Body.String(), "1; url=", "30 of 70 receipts", "the first claim is proven")
	})
}

func TestEachRoleHasItsTasks(t *testing.T) {
	r := newRig(t)
	for role, texts := range map[string][]string{
		"provider": {"new/statement", "new/rotate", "!new/deposit"},
		"admin":    {"new/deposit", "new/rotate", "!new/recall"},
		"":         {"No node has named the role", "!new/rotate"},
	} {
		r.role = role
		r.has(r.page(act), texts...)
	}
	for _, f := range forms.All() {
		r.has(r.page(prefix+formPath+f.ID+`?object="><b>&amount="><b>&back=/"><b>`), `value="`+f.ID+`"`, `!"><b>"`, "!a part of itself")
	}
	r.has(r.page(prefix+formPath+"submit"), `name="month" value="" required`)
	r.role = "provider"
	r.has(r.page(prefix+formPath+"deposit"), "for another role")
	if len(r.lines) > 0 {
		t.Error("the page of a form has run its verb")
	}
}

func TestTasksFollowTheProtocolVersion(t *testing.T) {
	r := newRig(t)
	r.role, r.rules = "admin", 3
	r.has(r.page(act), "new/record-statement", "new/deposit-statement", "!new/record-lines", "!new/void-line")
	r.rules = 4
	r.has(r.page(act), "!new/record-statement", "!new/deposit-statement", "new/record-lines", "new/void-line")
}

func TestAChangedLayoutIsShownBeforeItIsAccepted(t *testing.T) {
	r := newRig(t)
	r.verb = func(ctx context.Context, a *Action, _ forms.Line) int {
		s := doubt.Screen{File: "in.csv", Sum: "7 kWh", Layout: doubt.Layout{
			Columns: []doubt.Column{{Title: "<B>", Samples: []string{"<1>", "2", "4"}, Role: "energy"}},
			Roles:   []doubt.Role{{Words: "energy"}, {Words: "not read"}},
		}}
		if reply := a.Review(ctx, s); reply.Accepts || !maps.Equal(reply.Changes, map[int]int{0: 0}) {
			t.Errorf("the first reply is %v", reply)
		}
		s.Sum = "0 kWh"
		if a.Review(ctx, s).Accepts && a.Confirm(ctx) {
			return 0
		}
		return 1
	}
	for button, text := range map[string]string{"accept": "What you sign", "cancel": "<h1>Nothing was signed.", "sign": "<h1>Nothing was signed."} {
		path, first := r.ask(r.upload("sign-sheet", []byte("a")))
		r.has(r.page(path), "&lt;B&gt;", "&lt;1&gt;", `<option value="0">not read`, "7 kWh")
		first.Set("answer", "accept")
		first.Set("line-0", "0")
		_, second := r.ask(r.request(path, first))
		r.has(r.page(path), "0 kWh")
		second.Set("answer", button)
		r.send(r.request(path, second))
		r.has(r.page(path), text)
	}
}
