package explorer

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
)

type findView struct {
	Frame frame
	Query string
	Found *api.Explanation
	Many  []result // if the words stand for several objects, or are a part of their names
	More  string   // says that others fit too
	Why   string   // if there is none
}

// maxFound bounds the names that contain the words of a reader.
const maxFound = 50

// findPage explains what a reader typed: a name or a part of it, an id, a reference, words from a payment, or
// the number of a receipt.
func findPage(v *visit) any {
	query := strings.TrimSpace(v.request.URL.Query().Get("q"))
	out := findView{Frame: v.frame("", "Find"), Query: query}
	if query == "" {
		return out
	}
	out.Frame.Title = query
	if strings.Trim(query, "0123456789") == "" {
		if part(v, api.GetReceipt.Of(query), nil, http.StatusNotFound, http.StatusBadRequest, http.StatusUnprocessableEntity) != nil {
			v.fail(&elsewhere{out.Frame.Link("/journal/" + query)})
		}
	}
	found, err := try(v, api.GetExplain.Of(query), stale())
	no, refused := errors.AsType[*api.Problem](err)
	switch {
	case err == nil:
		out.Found, out.Frame.Title = &found, objectName(found.Object)
		if page := out.Page(); page != "" {
			v.fail(&elsewhere{page})
		}
	case refused && no.Fields["objects"] != "":
		same := v.results(out.Frame, strings.Split(no.Fields["objects"], ", "))
		out.Many, out.More = v.like(out.Frame, query)
		out.Many = append(out.Many, same...)
		if others := no.Fields["others"]; others != "" {
			out.More = others + " more"
		}
	case refusedWith(err, http.StatusNotFound, http.StatusBadRequest):
		out.Many, out.More = v.like(out.Frame, query)
		out.Why = "Nothing that you may read has this name, id or reference."
		if len(out.Many) == 1 {
			v.fail(&elsewhere{out.Many[0].Link})
		}
	default:
		v.fail(err)
	}
	return out
}

// like lists the markets, providers, payers and meters whose name has the words in it.
func (v *visit) like(f frame, words string) (out []result, more string) {
	found := read(v, api.GetNames, stale("text", fmt.Sprintf("%.128s", words), "limit", decimalText(maxFound)))
	for _, n := range found.Names {
		kind, id, _ := strings.Cut(n.Object, "/")
		out = append(out, result{choice: choice{Name: cmp.Or(n.DisplayName, id), Link: f.object(kind, id)}, Note: sentence.Capital(kind)})
	}
	if found.More {
		more = "others"
	}
	return out, more
}

// elsewhere sends the reader to another page.
type elsewhere struct{ page string }

// Error implements error.
func (e *elsewhere) Error() string { return "see " + e.page }

// Page returns the page of the found object, or "". That of a settled reading is the page of its settlement.
func (f findView) Page() string {
	object := f.Found.Object
	for _, related := range f.Found.Related {
		if f.Found.Reading != nil && strings.HasPrefix(related, api.KindSettlement+"/") {
			object = related
		}
	}
	if kind, name, _ := strings.Cut(object, "/"); objectPages[kind] != "" {
		return f.Frame.object(kind, name)
	}
	return ""
}

// Waits lists what the object waits for. The sentence above has most of it.
func (f findView) Waits() (list []api.Wait) {
	for _, w := range f.Found.Waits {
		if strings.Contains(f.Found.Sentence, w.Sentence) {
			w.Sentence = ""
		}
		if w.Sentence != "" || len(w.Who) > 0 {
			list = append(list, w)
		}
	}
	return list
}

// Related returns the related objects with their pages, and the receipt if there is one.
func (f findView) Related() []choice {
	list := f.Found.Related
	if r := f.Found.Reading; r != nil && r.Receipt != nil {
		list = append(list, api.KindReceipt+"/"+decimalText(r.Receipt.Leaf))
	}
	return f.Frame.links(list)
}

// links returns the pages of objects such as reading/energy/17.
func (f frame) links(objects []string) []choice {
	out := make([]choice, 0, len(objects))
	for _, o := range objects {
		kind, name, _ := strings.Cut(o, "/")
		object := choice{Name: objectName(o), Link: f.object(kind, name)}
		if kind == api.KindProvider || kind == api.KindPayer {
			object.Link = f.Party(kind, name).Link
		}
		out = append(out, object)
	}
	return out
}

// objectName writes the name of an object for people: "Reading energy/17".
func objectName(object string) string {
	kind, name, _ := strings.Cut(object, "/")
	if kind == api.KindDisbursement {
		kind = "payment"
	}
	if len(name) == 64 {
		name = name[:12] + "…" // an identity
	}
	return sentence.Capital(kind) + " " + name
}
