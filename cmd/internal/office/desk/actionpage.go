package desk

import (
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// shownRows bounds each table of an action's page.
const shownRows = 500

// showAction shows the progress, the question or the outcome of an action.
func showAction(w http.ResponseWriter, r *http.Request, pages *explorer.Pages, now view) {
	if now.doubt != nil {
		pages.ShowContent(w, r, http.StatusOK, now.Title, now.doubtPage)
		return
	}
	if now.layout != nil {
		pages.ShowContent(w, r, http.StatusOK, now.Title, now.layoutPage)
		return
	}
	if now.State == explorer.ActionAsks {
		status := http.StatusOK
		if now.Repeated {
			status = http.StatusConflict
		}
		pages.ShowContent(w, r, status, now.subject()+"?", now.reviewPage)
		return
	}
	shown := now.Action
	shown.Headline, shown.Details = now.headline(), now.details
	if now.isRefusedForRows() {
		shown.Messages = "" // they are not the cause, so the details have them below the rows
	}
	pages.ShowAction(w, r, shown)
}

// isRefusedForRows reports whether open rows of a file have ended the action before any signature.
func (v view) isRefusedForRows() bool {
	return v.State == explorer.ActionRefused && !v.Signed && v.hasOpenRows()
}

func (v view) hasOpenRows() bool {
	return slices.ContainsFunc(v.rows, func(rows words.Rows) bool { return rows.Open })
}

// headline returns the title of an outcome that its state does not describe, or else "".
func (v view) headline() string {
	refused, done := v.State == explorer.ActionRefused, v.State == explorer.ActionDone
	switch {
	case v.Headline != "":
		return v.Headline
	case done && v.form.ID == "decline":
		return "You have declined."
	case (done || v.form.OnlyReads) && len(v.downloads) > 0 && v.downloads[0].Content == nil:
		return "This download has expired."
	case done && len(v.downloads) > 0:
		return "Your download is ready."
	case refused && (v.form.OnlyReads || v.agreed && !v.Signed) && len(v.downloads) > 0:
		return "The download is not complete."
	case (done || refused) && v.form.OnlyReads:
		return "There is no download."
	case refused && v.Signed && v.hasOpenRows():
		return "You have signed, but some rows are still open."
	case v.isRefusedForRows():
		return "Your file needs attention. Nothing was signed."
	}
	return ""
}

type doubtPage struct {
	explorer.Visitor
	Action  explorer.Action
	Problem string
	CanWait bool
	Choices []choice
}

type choice struct{ Words, Result string }

func (v view) doubtPage(visitor explorer.Visitor) (template.HTML, error) {
	page := doubtPage{Visitor: visitor, Action: v.Action, CanWait: v.doubt.CanWait, Problem: phrase.Escape(sentence.Of(v.doubt.Problem))}
	for _, answer := range v.doubt.Choices() {
		page.Choices = append(page.Choices, choice{phrase.Escape(answerWords(answer)), phrase.Escape(answer.Result)})
	}
	return render("doubt", page)
}

// answerWords writes an answer for a person who types no flags, such as "Value column: Tokens".
func answerWords(a doubt.Answer) string {
	text := strings.Join(words.Each(a.Flags, func(f doubt.Flag) string {
		name := strings.ReplaceAll(f.Name, "-", " ")
		if f.Value == "" {
			return name
		}
		return name + ": " + f.Value
	}), "; ")
	if a.Meaning != "" {
		text += " (" + a.Meaning + ")"
	}
	return sentence.Capital(text)
}

// details are the parts of an action's page that come from its form and its files.
type details struct {
	explorer.Visitor
	program   Program
	ID        string
	Progress  *progress
	Downloads []forms.Download
	Tables    []table
	Notes     string
	Steps     []step
}

type table struct {
	Title    string
	Open     bool
	HasLines bool
	Rows     []row
	Count    int // of all rows
}

type row struct {
	Line          int
	Subject, Text string
	Details       []string
	Steps         []step
}

// A step has a button if the reader has a form for its command.
type step struct {
	Text, Command string
	Button, Link  string
}

func (v view) details(visitor explorer.Visitor) (template.HTML, error) {
	return render("details", v.detailsFor(visitor))
}

func (v view) detailsFor(visitor explorer.Visitor) details {
	d := details{Visitor: visitor, program: v.program, ID: v.ID, Downloads: v.downloads}
	if v.State == explorer.ActionRuns {
		d.Progress = &v.progress
		return d
	}
	ended := v.State != explorer.ActionAsks // a button would end the question
	for _, open := range []bool{true, false} {
		for _, rows := range v.rows {
			if rows.Open == open {
				d.Tables = append(d.Tables, d.tableOf(rows, ended))
			}
		}
	}
	if v.isRefusedForRows() {
		d.Notes = v.Messages
	}
	if ended {
		d.Steps = append(d.stepsAfter(v), words.Each(v.steps, d.stepOf)...)
	}
	return d
}

func (d details) tableOf(rows words.Rows, withSteps bool) table {
	t := table{Title: phrase.Escape(rows.Title), Open: rows.Open, Count: len(rows.List)}
	for _, r := range rows.List[:min(len(rows.List), shownRows)] {
		shown := row{Line: r.Line, Subject: phrase.Escape(r.Subject), Text: phrase.Escape(r.Text), Details: words.Each(r.Details, phrase.Escape)}
		if withSteps {
			shown.Steps = words.Each(r.Steps, d.stepOf)
		}
		t.HasLines = t.HasLines || r.Line > 0
		t.Rows = append(t.Rows, shown)
	}
	return t
}

func (d details) stepOf(s words.Step) step {
	text := phrase.Escape(s.Text)
	if button, _ := ButtonFor(s.Command, d.Reader); button.Path != "" {
		return step{Text: text, Button: button.Title, Link: d.Prefix + button.Path}
	}
	return step{Text: text, Command: phrase.Escape(d.program.Complete(s.Command))}
}

// stepsAfter returns the form that follows a success, or the same one after a failure. Both keep the person's values.
func (d details) stepsAfter(v view) []step {
	switch {
	case v.State == explorer.ActionDone && (v.agreed || len(v.downloads) > 0):
		next := step{Text: v.form.Then}
		if form, has := forms.Named(v.form.Next); has {
			form = form.At(d.Rules())
			next.Button, next.Link = form.Title, d.Prefix+buttonTo(forms.Prefilled{Form: form, Values: v.form.Values}).Path
		}
		if next != (step{}) {
			return []step{next}
		}
	case v.State == explorer.ActionRefused && v.Signed && slices.Contains(v.form.Verb(v.form.Values), "--post"):
		return []step{{Text: "What you have signed may be posted all the same, and can then be approved.", Button: "See what waits", Link: d.Prefix + "/"}}
	case v.State == explorer.ActionRefused && !v.Signed && v.form.ID == "approve":
		decline, _ := forms.Named("decline")
		link := d.Prefix + buttonTo(forms.Prefilled{Form: decline, Values: v.form.Values}).Path
		return []step{{Text: "If it still waits and cannot be fixed, take it off your list.", Button: "Decline", Link: link}}
	case !v.Signed && len(v.form.Roles) > 0:
		values := url.Values{"back": {v.Back}}
		maps.Copy(values, v.form.Values)
		return []step{{Button: "Back to the form", Link: d.Prefix + buttonTo(forms.Prefilled{Form: v.form.Form, Values: values}).Path}}
	}
	return nil
}
