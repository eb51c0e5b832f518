package explorer

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// suggestion is a text of a node that should be a command. One node that lies could otherwise make a reader
// run its code with a click and a paste.
type suggestion struct {
	Text  string
	Lines []string // of the command; empty if people must not copy the text

	// HasForm says that a form does this work, so the page shows no command. Button leads there, if it is for the reader.
	HasForm      bool
	Button, Link string
}

// A Button leads to a form of the reader's own program.
type Button struct {
	Title string
	Path  string // below [Config.Prefix]
}

// HasButtons reports whether forms take the place of commands on this page.
func (f frame) HasButtons() bool { return f.Token != "" && f.visit.pages.config.ButtonFor != nil }

// offer returns a command with its button, and without its lines.
func (f frame) offer(command string) *suggestion {
	out := &suggestion{Text: command}
	if f.HasButtons() {
		button, hasForm := f.visit.pages.config.ButtonFor(command, f.Reader)
		out.HasForm, out.Button, out.Link = hasForm, button.Title, f.Link(button.Path)
	}
	if object, explains := strings.CutPrefix(command, "tallyvault explain "); explains && f.HasButtons() {
		out.HasForm = true
		if !f.isAbout(object) {
			out.Button, out.Link = "Open", f.Link("/find?q="+url.QueryEscape(object))
		}
	}
	return out
}

// isAbout reports whether this is the page of an object, given with or without its kind.
func (f frame) isAbout(object string) bool {
	return slices.ContainsFunc(pageObjects(f.visit.request), func(own string) bool { return path.Base(own) == path.Base(object) })
}

// Actions returns the buttons for some commands, and for the forms that a page always has. These get the objects
// that the address of the page names.
func (f frame) Actions(page string, first ...*suggestion) []*suggestion {
	if !f.HasButtons() || f.visit.pages.config.ButtonsOn == nil {
		return nil
	}
	objects, request := url.Values{}, f.visit.request
	for _, kind := range []string{api.KindMeter, oracle.KindMarket, api.KindProvider, api.KindPayer} {
		if name := cmp.Or(request.PathValue(kind), request.URL.Query().Get(kind)); name != "" {
			objects.Set(kind, name)
		}
	}
	list := buttons(first...)
	for _, b := range f.visit.pages.config.ButtonsOn(page, objects, f.Reader, f.visit.rules) {
		list = append(list, &suggestion{HasForm: true, Button: b.Title, Link: f.Link(b.Path)})
	}
	return list
}

// buttons returns those of some commands for which the reader has a button.
func buttons(commands ...*suggestion) []*suggestion {
	return slices.DeleteFunc(commands, func(s *suggestion) bool { return s.Button == "" })
}

// Suggestion checks the text of a command that a node suggests.
func (f frame) Suggestion(text string) *suggestion {
	out := f.offer(text)
	if advice.IsSafe(text) {
		out.Lines = f.lines(text)
	}
	return out
}

// IsShown reports whether the reader gets a button or a text.
func (s *suggestion) IsShown() bool { return !s.HasForm || s.Button != "" }
