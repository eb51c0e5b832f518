package desk

import (
	"html/template"
	"net/url"
	"path"
	"strconv"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// The buttons of the page with a layout.
const accept, change = "accept", "change"

type layoutPage struct {
	explorer.Visitor
	Action                      explorer.Action
	File, Further, Sum, Problem string
	Columns, Assumed            []layoutLine
}

type layoutLine struct {
	doubt.Line
	Field string
}

func fieldOf(line int) string { return "line-" + strconv.Itoa(line) }

func (v view) layoutPage(visitor explorer.Visitor) (template.HTML, error) {
	s := v.layout
	page := layoutPage{
		Visitor: visitor, Action: v.Action,
		File: words.Line(path.Base(s.File)), Further: s.FurtherColumns(), Sum: phrase.Escape(s.Sum), Problem: phrase.Escape(s.Problem),
	}
	columns, assumed := s.Lines()
	var all []layoutLine
	for i, line := range append(columns, assumed...) {
		line.Subject, line.Value = words.Line(line.Subject), words.Line(line.Value)
		line.Samples = words.Each(line.Samples, words.Line)
		all = append(all, layoutLine{line, fieldOf(i)})
	}
	page.Columns, page.Assumed = all[:len(columns)], all[len(columns):]
	return render("layout", page)
}

// replyOf returns the reply in the form of a layout. A change is never accepted unseen, whichever button has sent it.
func replyOf(s doubt.Screen, form url.Values) (reply doubt.Reply, goesOn bool) {
	button := form.Get("answer")
	if button != accept && button != change {
		return reply, false
	}
	reply.Changes = map[int]int{}
	columns, assumed := s.Lines()
	for i, line := range append(columns, assumed...) {
		if choice, err := strconv.Atoi(form.Get(fieldOf(i))); err == nil && choice >= 0 && choice < len(line.Choices) {
			reply.Changes[i] = choice
		}
	}
	reply.Accepts = button == accept && len(reply.Changes) == 0
	return reply, true
}
