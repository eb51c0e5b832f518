package explorer

import (
	"html/template"
	"net/http"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// ActPath receives the forms of the pages, if [Config.FormToken] allows forms. The program that has the key serves it.
const ActPath = "/act"

// The states of an [Action].
const (
	ActionRuns    = "runs"
	ActionAsks    = "asks"
	ActionDone    = "done"
	ActionRefused = "refused"
	ActionUnknown = "unknown" // the command may or may not take effect
	ActionStopped = "stopped" // before anything was signed
)

// An Action is the work that a form has begun in the reader's own program.
type Action struct {
	ID, Title string
	State     string
	Back      string // the path of the page with the form
	Question  string // identifies the open question
	Words     string // decoded by that program from the bytes that it signs
	Messages  string // its other output, which may repeat a node
	Signed    bool   // the reader's key has signed
	Outcomes  []api.Outcome
	Repeated  bool // the request is a form that was sent before

	Headline string  // optional, in place of the one for the state
	Details  Content // optional, such as files to download
}

// Content draws a part of a page for the reader's own program. It may be called several times.
type Content func(Visitor) (template.HTML, error)

// A Visitor is the reader of a [Content].
type Visitor struct {
	Reader api.Reader // empty if no node answers
	Prefix string     // of all paths
	Token  string     // for forms
	Now    time.Time
	// HasClaims reports whether the cluster is a fund, or has an agreement that she may read.
	//
	// Deprecated: Use the Uses of Reader, which the menu follows too.
	HasClaims func() bool
	// Rules returns the active protocol version, or 0 if no node answers.
	Rules func() uint32
	// Names returns the first ids of the providers, payers or markets that she may read, by their kind.
	Names func(kind string) []string
	// Known returns what a node says about a meter or a market, by the flag that takes the value.
	Known func(kind, name string) map[string]Fact
	// Payments describes the newest disbursements that are under way, by their short IDs.
	Payments func() map[string]string
}

type contentView struct {
	Frame frame
	Drawn template.HTML
}

// ShowContent shows a page of the reader's own program in the frame of all others. It does so even if no node answers.
func (p *Pages) ShowContent(w http.ResponseWriter, r *http.Request, status int, title string, content Content) {
	protect(w.Header())
	v := p.visit(r)
	var out contentView
	v.run(func() {
		out.Frame = v.frame("", title)
		out.Drawn = v.draw(out.Frame, content)
	})
	if v.err != nil {
		v.lack("the state of the cluster", v.err)
	}
	p.write(w, status, "content", out)
}

func (v *visit) draw(f frame, content Content) template.HTML {
	if content == nil {
		return ""
	}
	hasClaims := func() bool { return f.IsFund() || len(newer(v, api.GetAgreements, stale("limit", "1")).Agreements) > 0 }
	payments := func() map[string]string { return v.paymentTitles(f) }
	known := func(kind, name string) map[string]Fact { return v.facts(f, kind, name) }
	drawn, err := content(Visitor{
		Reader: f.Reader, Prefix: f.prefix, Token: f.Token, Now: f.now,
		HasClaims: hasClaims, Rules: v.rules, Names: v.names, Known: known, Payments: payments,
	})
	if err != nil {
		v.lack("a part of itself", err)
		return ""
	}
	return drawn
}

// rules is [Visitor.Rules].
func (v *visit) rules() uint32 { return allowed(v, api.GetStatus, nil).Rules.Active }

// names is [Visitor.Names]. The names only save typing, so a failed read is no gap.
func (v *visit) names(kind string) (ids []string) {
	switch kind {
	case api.KindProvider:
		list, _ := try(v, api.GetProviders, stale())
		for _, p := range list.Providers {
			ids = append(ids, p.Provider)
		}
	case api.KindPayer:
		list, _ := try(v, api.GetPayers, stale())
		for _, p := range list.Payers {
			ids = append(ids, p.Payer)
		}
	case oracle.KindMarket:
		list, _ := try(v, api.GetMarkets, stale())
		for _, m := range list.Markets {
			ids = append(ids, m.Market)
		}
	}
	return ids
}

type actionView struct {
	Frame    frame
	Action   Action
	Details  template.HTML
	Receipts []api.ListedReceipt
	More     int // receipts that are left out
}

// shownReceipts bounds the receipts of an action on its page.
const shownReceipts = 10

// ShowAction shows the question or the outcome of an action. It does so even if no node answers.
func (p *Pages) ShowAction(w http.ResponseWriter, r *http.Request, a Action) {
	protect(w.Header())
	v := p.visit(r)
	var out actionView
	v.run(func() { out = v.action(a) })
	isBetweenKeys := a.State == ActionRuns && lacksRight(v.err) // a rotation ends the old key before the pages have the new one
	if v.err != nil && !isBetweenKeys {
		v.lack("the state of the cluster", v.err)
	}
	if a.State == ActionRuns {
		w.Header().Set("Refresh", "1; url="+out.Frame.Link(ActPath+"/"+a.ID))
	}
	status := http.StatusOK
	if a.Repeated {
		status = http.StatusConflict
	}
	p.write(w, status, "act", out)
}

// action reads the receipts of an action.
func (v *visit) action(a Action) actionView {
	out := actionView{Frame: v.frame("", a.Title), Action: a}
	out.Details = v.draw(out.Frame, a.Details)
	var leaves []api.Uint64
	for _, o := range a.Outcomes {
		own := slices.Concat(o.Receipts, o.Notices)
		if len(own) == 0 {
			own = []api.Uint64{o.Leaf} // the command itself has a proof too
		}
		leaves = append(leaves, own...)
	}
	if !v.reach(a.Outcomes) { // the route of receipts does not wait for a node that is behind
		return out
	}
	out.More = max(0, len(leaves)-shownReceipts)
	for _, leaf := range leaves[:len(leaves)-out.More] {
		row := api.ListedReceipt{Leaf: leaf, At: a.Outcomes[0].At, Happening: api.Happening{Headline: "Your command"}}
		found, err := try(v, api.GetReceipt.Of(leaf), nil)
		if err != nil && v.err == nil && !lacksRight(err) {
			v.lack("what the receipts say, and whether they are final", err)
		}
		if row.Final = found.Final; found.Happened != nil {
			row.Happening = *found.Happened
		}
		out.Receipts = append(out.Receipts, row)
	}
	return out
}

// reach waits until the node has applied some commands. It returns false while its response is on the way.
func (v *visit) reach(outcomes []api.Outcome) bool {
	if len(outcomes) == 0 {
		return true
	}
	entry := outcomes[len(outcomes)-1].Entry
	reached, err := v.text(string(api.GetMarkets), stale("limit", "1", "min_index", decimalText(entry)))
	return reached != nil || err != nil
}

// Summary returns a sentence for the state of the action.
func (a Action) Summary() string {
	switch {
	case a.Headline != "":
		return a.Headline
	case a.State == ActionAsks:
		return a.Title + "?"
	case a.State == ActionRuns:
		return "One moment."
	case a.State == ActionUnknown:
		return "The outcome is not known."
	case !a.Signed:
		return "Nothing was signed."
	case a.State == ActionRefused && len(a.Outcomes) > 0 && a.Outcomes[0].Accepted:
		return "Only a part was done."
	case a.State == ActionRefused: // some of several commands may be posted
		return "It was not completed."
	case len(a.Outcomes) == 0:
		return "Signed. The other admins see it now."
	case a.Outcomes[0].Result["waits_until"] != "":
		return "Accepted. It waits for the admins' delay."
	}
	return "Signed and accepted."
}

// AdminActs reports whether the page has the forms of an admin.
func (f frame) AdminActs() bool { return f.Token != "" && f.isAdmin() }
