package desk

import (
	"html/template"
	"net/http"
	"regexp"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// A notice is the short form of a plain outcome, above the page of its object.
type notice struct {
	Outcome, Subject, Notes, Link string
	Steps                         []step
}

// isPlainSuccess reports whether an outcome has nothing that needs a page of its own.
func (v view) isPlainSuccess() bool {
	warnings, _ := screen.SplitWarnings(v.Messages)
	refusals := slices.ContainsFunc(v.Outcomes, func(o api.Outcome) bool { return !o.Accepted || len(o.Refused) > 0 })
	needsAttention := len(warnings) > 0 || refusals || len(v.downloads) > 0 || v.hasOpenRows()
	return v.State == explorer.ActionDone && v.agreed && !needsAttention
}

// isPlain reports whether a notice says all about an outcome.
func (v view) isPlain() bool {
	return v.isPlainSuccess() || (v.State == explorer.ActionStopped && v.cancelled)
}

// routine matches the messages that only repeat the headline of an outcome. A notice keeps all others.
var routine = regexp.MustCompile(`(?m)^(accepted: .*(\n  .*)*; command \w+|\w+ \w+ waits for \d+ more admins?\.|declined: .*)$\n?`)

// Notice is [explorer.Config.Notice].
func (d *Desk) Notice(r *http.Request, id string) (content explorer.Content, posted []string) {
	a := d.find(id)
	if a == nil || !d.admits(r) {
		return nil, nil
	}
	v := a.await(r.Context(), 0)
	if !v.isPlain() {
		return nil, nil
	}
	if len(v.Outcomes) == 0 {
		posted = v.objects
	}
	v.Headline = v.headline()
	return func(visitor explorer.Visitor) (template.HTML, error) {
		n := notice{Outcome: v.Summary(), Subject: "You cancelled", Steps: v.detailsFor(visitor).Steps}
		if !v.cancelled {
			n.Subject, n.Notes = v.subject(), routine.ReplaceAllString(v.Messages, "")
			n.Link = d.prefix + explorer.ActPath + "/" + id + "?details"
		}
		return render("notice", n)
	}, posted
}
