package explorer

import (
	"context"
	"net/http"
	"slices"
	"strings"
)

// Posted is a command that waits for signatures, or several that were posted together. Each node has only a part of the
// signatures, so only the reader's own program can list them.
type Posted struct {
	ID, Command string
	Words       string // decoded by that program
	Standing    string // who has signed or declined, and the deadline
	Waits       bool   // for the reader
	MayDecline  bool
	Objects     []string // to which it belongs, such as disbursement/ID, dispute/energy/5 or principal/sunny
	Disputes    []string // that it decides, such as energy/5; Objects can name them instead

	// With Signers, the pages word the standing themselves, from these parts.
	Signers []string // their ids
	Missing int      // further signatures that it needs
	Remarks string   // sentences: who has declined, and the deadline
}

// posted reads the commands that wait for signatures, oldest first.
func (v *visit) posted(f frame) []Posted {
	list := v.pages.config.ReadPosted
	if list == nil || !f.Reader.Everything {
		return nil
	}
	if v.err != nil || f.provisional { // the words of the list have amounts
		return nil
	}
	a, _ := v.reads.Get("posted", func(ctx context.Context) answer {
		posted, err := list(ctx, f.money)
		return answer{posted: posted, err: err}
	})
	if a.err != nil {
		v.lack("all commands that wait for signatures", a.err)
	}
	posted := slices.Clone(a.posted)
	for i, p := range posted {
		posted[i].Standing = f.signatures(p, true)
	}
	return posted
}

// signatures words the standing of a command with the names of its signers, and if wanted with the number of missing ones.
func (f frame) signatures(p Posted, withMissing bool) string {
	if len(p.Signers) == 0 {
		return p.Standing
	}
	text := "Signed by " + f.Together(p.Signers)
	if p.Missing == 0 {
		text += "; has all signatures"
	} else if withMissing {
		text += "; waits for " + f.Count(p.Missing, "more admin")
	}
	return strings.TrimSpace(text + ". " + p.Remarks)
}

// sharedPages has the objects of the pages that show several.
var sharedPages = map[string][]string{
	"/treasury":  {"account/treasury", "setting/treasury", "setting/admins", "disbursement/", "payee/", "budget/", "house/", "pause/"},
	"/members":   {"key/", "keyring/", "weight/"},
	"/people":    {"key/", "keyring/", "weight/"},
	"/transfers": {"withdrawal/"},
	"/nodes":     {"setting/committee", "protocol/", "node/"},
}

// pageObjects returns the objects that a page shows. A name that ends with a slash stands for all of its kind.
func pageObjects(r *http.Request) []string {
	value := r.PathValue
	pattern := strings.TrimPrefix(r.Pattern, "GET ")
	switch pattern {
	case "/payments/{id}":
		return []string{"disbursement/" + value("id"), "withdrawal/" + value("id"), "pause/"}
	case "/markets/{market}":
		return []string{"market/" + value("market")}
	case "/disputes/{market}/{number}":
		return []string{"dispute/" + value("market") + "/" + value("number")}
	case "/meters/{meter}":
		return []string{"meter/" + value("meter")}
	case "/providers/{provider}", "/claims/{payer}/{provider}/{month}":
		return []string{"principal/" + value("provider")}
	case "/payers/{payer}":
		return []string{"principal/" + value("payer")}
	case "/agreements/{payer}/{provider}":
		return []string{"agreement/" + value("payer") + "/" + value("provider")}
	}
	return sharedPages[pattern]
}

// postedOn returns the posted commands that belong to any of the objects.
func (v *visit) postedOn(f frame, objects ...string) []Posted {
	if len(objects) == 0 {
		return nil
	}
	return slices.DeleteFunc(v.posted(f), func(p Posted) bool { return !slices.ContainsFunc(objects, p.belongsTo) })
}

func (p Posted) belongsTo(object string) bool {
	if dispute, is := strings.CutPrefix(object, "dispute/"); is && slices.Contains(p.Disputes, dispute) {
		return true
	}
	isKind := strings.HasSuffix(object, "/")
	return slices.ContainsFunc(p.Objects, func(own string) bool { return own == object || isKind && strings.HasPrefix(own, object) })
}

// isProposed reports whether a posted command decides about an object, so that a page offers no second one. An admin
// who has declined that command may propose another.
func (f frame) isProposed(posted []Posted, kind, name string) bool {
	return slices.ContainsFunc(posted, func(p Posted) bool {
		return p.belongsTo(kind+"/"+name) && (p.MayDecline || !f.isAdmin())
	})
}

// seesAllPosted reports whether the page would have any posted command of its objects.
func (f frame) seesAllPosted() bool {
	return f.Reader.Everything && f.visit.pages.config.ReadPosted != nil && len(f.visit.gaps) == 0
}

// pays reports whether the command orders a transfer to a provider, and the reader has not declined it.
func (p Posted) pays(provider string) bool {
	return p.Command == "payout" && p.MayDecline && p.belongsTo("principal/"+provider)
}
