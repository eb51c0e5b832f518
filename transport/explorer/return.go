package explorer

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// noticeParameter has the id of the action whose outcome stands above a page.
const noticeParameter = "done"

// Return redirects to the page of an action's object, which then has its [Config.Notice]. The objects are named as
// in [Posted].
func (p *Pages) Return(w http.ResponseWriter, r *http.Request, a Action, objects []string) {
	protect(w.Header())
	v := p.visit(r)
	var address string
	v.run(func() {
		if v.reach(a.Outcomes) {
			address = v.pageAfter(a, objects)
		}
	})
	page, err := url.Parse(address)
	if err != nil {
		page = &url.URL{}
	}
	query := page.Query()
	query.Set(noticeParameter, a.ID)
	own := url.URL{Path: p.config.Prefix + path.Clean("/"+page.Path), RawQuery: query.Encode()}
	http.Redirect(w, r, own.String(), http.StatusSeeOther)
}

// pageAfter prefers the page of a new payment, then the object's page on which the action began. A list on which it
// began is the last choice. For the list of forms, that is the first page, which has all posted commands.
func (v *visit) pageAfter(a Action, objects []string) string {
	if len(a.Outcomes) > 0 && a.Outcomes[0].Result[api.KindDisbursement] != "" {
		return objectPages[api.KindDisbursement] + a.Outcomes[0].Result[api.KindDisbursement]
	}
	back, _, _ := strings.Cut(a.Back, "?")
	if strings.Count(back, "/") > 1 || back == "/find" || sharedPages[back] != nil {
		return a.Back
	}
	if strings.HasPrefix(back, ActPath) {
		a.Back = "/"
	}
	return cmp.Or(v.pageOf(objects), a.Back)
}

// pageOf returns the page of the most specific object that is the only one of its kind, or "". The object of
// a posted command may not exist yet.
func (v *visit) pageOf(objects []string) string {
	for _, kind := range []string{api.KindDisbursement, api.KindDispute, api.KindAgreement, api.KindMeter, "principal", oracle.KindMarket} {
		same := slices.DeleteFunc(slices.Clone(objects), func(o string) bool { return !strings.HasPrefix(o, kind+"/") })
		if len(slices.Compact(same)) != 1 {
			continue
		}
		found, err := try(v, api.GetExplain.Of(strings.TrimPrefix(same[0], "principal/")), stale())
		if kind, name, _ := strings.Cut(found.Object, "/"); err == nil && objectPages[kind] != "" {
			return objectPages[kind] + name
		}
	}
	for _, page := range []string{"/people", "/treasury", "/nodes"} {
		if slices.ContainsFunc(sharedPages[page], Posted{Objects: objects}.belongsTo) {
			return page
		}
	}
	return ""
}

// Address returns the path and the query of the page, to which its forms return.
func (f frame) Address() string { return f.visit.request.URL.RequestURI() }
