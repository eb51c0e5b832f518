package desk

import (
	"embed"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

//go:embed pages/*.html
var pageFiles embed.FS

var templates = sync.OnceValue(func() *template.Template {
	functions := template.FuncMap{"passages": passages, "hasColumns": hasColumns}
	return template.Must(template.New("").Funcs(functions).ParseFS(pageFiles, "pages/*.html"))
})

// render draws a part of a page.
func render(name string, data any) (template.HTML, error) {
	var b strings.Builder
	err := templates().ExecuteTemplate(&b, name, data)
	return template.HTML(b.String()), err //nolint:gosec // the template has escaped all values
}

// formPath leads to the page of a form. Its parameters fill the fields, and begin nothing.
const formPath = explorer.ActPath + "/new/"

func buttonTo(f forms.Prefilled) explorer.Button {
	address := url.URL{Path: formPath + f.ID, RawQuery: f.Values.Encode()}
	return explorer.Button{Title: f.Title, Path: address.String()}
}

// ButtonFor is [explorer.Config.ButtonFor].
func ButtonFor(command string, reader api.Reader) (button explorer.Button, hasForm bool) {
	for _, f := range forms.Match(command) {
		if f.IsFor(reader.Role) {
			return buttonTo(f), true
		}
		hasForm = hasForm || len(f.Roles) > 0
	}
	return button, hasForm
}

// ButtonsOn is [explorer.Config.ButtonsOn].
func ButtonsOn(page string, objects url.Values, reader api.Reader, rules func() uint32) (buttons []explorer.Button) {
	for _, f := range forms.OnPage(page, objects) {
		isOfAllVersions := f.Rules == 0 && f.Successor == ""
		if isOffered(f.Form, reader) && (isOfAllVersions || f.IsCurrent(rules())) {
			buttons = append(buttons, buttonTo(f))
		}
	}
	return buttons
}

// isOffered reports whether a form is for the reader's role, and of use in her cluster.
func isOffered(f forms.Form, reader api.Reader) bool {
	return f.IsFor(reader.Role) && (reader.Uses.Claims || !f.IsAboutClaims())
}

// wordedFor returns a form in the words of the reader's cluster.
func wordedFor(reader api.Reader, f forms.Form) forms.Form {
	if reader.Uses.Claims {
		return f.InFund()
	}
	return f
}

type tasksPage struct {
	explorer.Visitor
	Groups [][]forms.Form
}

// showAllForms lists the forms for the reader's role.
func (d *Desk) showAllForms(w http.ResponseWriter, r *http.Request, pages *explorer.Pages) *api.Problem {
	pages.ShowContent(w, r, http.StatusOK, "All forms", func(v explorer.Visitor) (template.HTML, error) {
		rules := v.Rules()
		own := slices.DeleteFunc(forms.All(), func(f forms.Form) bool {
			return f.Group == "" || !isOffered(f, v.Reader) || !f.IsCurrent(rules)
		})
		own = words.Each(own, func(f forms.Form) forms.Form { return wordedFor(v.Reader, f) })
		return render("tasks", tasksPage{v, words.GroupBy(own, func(f forms.Form) string { return f.Group })})
	})
	return nil
}

type formPage struct {
	explorer.Visitor
	forms.Form
	Back          string
	Mistake       *forms.Mistake
	Usual, Folded []input
	Unfold        bool // a folded field has a value or a mistake
}

// An input is a field as a page shows it.
type input struct {
	forms.Field
	Value, Mistake string
	Names          []string          // to choose from
	Titles         map[string]string // of those names that are IDs
	Known          explorer.Fact
}

func (d *Desk) showNewForm(w http.ResponseWriter, r *http.Request, pages *explorer.Pages) *api.Problem {
	form, known := forms.Named(r.PathValue("form"))
	if !known {
		return unknownForm
	}
	d.showForm(w, r, pages, forms.Prefilled{Form: form, Values: r.URL.Query()}, d.backOf(r), nil)
	return nil
}

// mistake returns the verb's refusal if it belongs into the form. Rows, steps and downloads need the page of the action.
func (v view) mistake() *forms.Mistake {
	if v.State != explorer.ActionRefused || v.agreed || v.Signed || len(v.steps)+len(v.downloads) > 0 {
		return nil
	}
	messages := v.Messages
	for _, rows := range v.rows {
		if slices.ContainsFunc(v.form.Fields, forms.Field.IsUpload) || len(rows.List) != 1 || len(rows.List[0].Steps) > 0 {
			return nil
		}
		messages += "\n" + rows.List[0].Text // the verb reads its arguments as a sheet of one row
	}
	return v.form.MistakeIn(trimLines(messages))
}

// showForm shows a form, and the mistake with which it was sent, if any.
func (d *Desk) showForm(w http.ResponseWriter, r *http.Request, pages *explorer.Pages, f forms.Prefilled, back string, mistake *forms.Mistake) {
	status, empty := http.StatusOK, formPage{Form: f.Form, Back: back, Mistake: mistake}
	if mistake != nil {
		status = http.StatusBadRequest
	}
	pages.ShowContent(w, r, status, f.Title, func(v explorer.Visitor) (template.HTML, error) {
		page := empty
		page.Visitor, page.Form = v, wordedFor(v.Reader, f.Form)
		known := knownFor(f, v)
		for _, field := range page.FieldsFor(f.Values) {
			in := d.inputOf(f, field, v)
			if in.Known = known[field.Name]; in.Value == "" && mistake == nil {
				in.Value = in.proposal()
			}
			if mistake != nil && mistake.Field == field.Name {
				in.Mistake = mistake.Text
			}
			if field.Seldom {
				page.Folded = append(page.Folded, in)
				page.Unfold = page.Unfold || in.Value != "" || in.Mistake != ""
			} else {
				page.Usual = append(page.Usual, in)
			}
		}
		return render("form", page)
	})
}

// knownFor returns what the cluster knows about the object of a form, by field.
func knownFor(f forms.Prefilled, v explorer.Visitor) map[string]explorer.Fact {
	for _, field := range f.Fields {
		if name := f.Values.Get(field.Name); field.Kind == forms.Given && name != "" {
			return v.Known(field.Name, name)
		}
	}
	return nil
}

// proposal returns the value with which an empty field begins. An optional one stays empty, and so changes nothing.
func (in input) proposal() string {
	switch {
	case !in.IsRequired():
		return ""
	case len(in.Names) == 1 && in.Suggests == in.Name:
		return in.Names[0]
	}
	return in.Known.Value
}

func (d *Desk) inputOf(f forms.Prefilled, field forms.Field, v explorer.Visitor) input {
	in := input{Field: field, Value: f.Values.Get(field.Name), Names: namesFor(field.Suggests, v)}
	if field.Saved {
		in.Optional = d.program.HasSaved(field.Name)
	}
	if field.Label == "" {
		in.Label, in.Hint = field.Title(), d.program.Usage(f.Verb(f.Values), field.Name)
	}
	if field.Suggests == api.KindDisbursement {
		in.Titles = v.Payments()
		in.Names = slices.Sorted(maps.Keys(in.Titles))
	}
	if field.Kind == forms.Month { // it has no usual value: a late file would become the claim of another month
		for ago := range claim.Month(proposedMonths) {
			in.Names = append(in.Names, (claim.MonthOf(v.Now.UnixMilli()) - ago).String())
		}
		in.Hint = "Such as " + in.Names[1]
	}
	return in
}

// proposedMonths is the number of months that a browser proposes, up to the present one.
const proposedMonths = 6

// namesFor returns the names that a browser proposes for a field.
func namesFor(kind string, v explorer.Visitor) (names []string) {
	switch kind {
	case "party":
		return slices.Concat(v.Names(api.KindProvider), v.Names(api.KindPayer))
	case "account":
		for _, owner := range []string{api.KindPayer, api.KindProvider} {
			names = append(names, words.Each(v.Names(owner), func(name string) string { return owner + "/" + name })...)
		}
		return append(names, "treasury")
	}
	return v.Names(kind)
}
