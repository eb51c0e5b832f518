package desk

import (
	"cmp"
	"html/template"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

type reviewPage struct {
	explorer.Visitor
	screen.Review
	Action          explorer.Action
	Details         details
	Again, Unticked bool
	Declines        bool   // a yes signs nothing
	Posted          string // the posted command that the reader can decline instead
}

// subject names the action by the headline of its last review, or else by its form.
func (v view) subject() string { return phrase.Escape(cmp.Or(v.review.Headline, v.Title)) }

// reviewPage renders the question about a signature.
func (v view) reviewPage(visitor explorer.Visitor) (template.HTML, error) {
	page := reviewPage{Visitor: visitor, Review: v.review, Action: v.Action, Details: v.detailsFor(visitor), Again: v.again, Unticked: v.unticked}
	page.Headline, page.Declines = v.subject(), v.form.ID == "decline"
	if v.form.ID == "approve" {
		page.Posted = v.form.Values.Get("object")
	}
	return render("review", page)
}

// isTicked reports whether a form has a tick for each serious warning of a review.
func isTicked(r screen.Review, form url.Values) bool {
	for i, w := range r.Warnings {
		if w.Serious && form.Get("tick-"+strconv.Itoa(i)) == "" {
			return false
		}
	}
	return true
}

// quotation matches a user's text as package quoted writes it.
var quotation = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"`)

// A passage is the program's own text, and the quotation that follows it.
type passage struct{ Own, Quoted string }

// passages splits a text, so that a page can isolate its quotations.
func passages(text string) (list []passage) {
	text = phrase.Escape(trimLines(text))
	end := 0
	for _, at := range quotation.FindAllStringIndex(text, -1) {
		list = append(list, passage{text[end:at[0]], text[at[0]:at[1]]})
		end = at[1]
	}
	return append(list, passage{Own: text[end:]})
}

var columnGap = regexp.MustCompile(`\S  +\S`)

// hasColumns reports whether the lines of a text are aligned with spaces. A quotation cannot choose the font.
func hasColumns(text string) bool {
	return strings.Contains(text, "\n") && columnGap.MatchString(quotation.ReplaceAllString(text, `""`))
}
