package explorer

import (
	"regexp"
	"slices"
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
	return out
}

// buttons returns those of some commands for which the reader has a button.
func buttons(commands ...*suggestion) []*suggestion {
	return slices.DeleteFunc(commands, func(s *suggestion) bool { return s.Button == "" })
}

// known matches one simple command of those that nodes suggest, with their flags only. So --yes and --exec are
// not among them, and nothing that a shell expands.
var known = func() *regexp.Regexp {
	const (
		flag = `--(dir|genesis|help|journal|market|measured-at|meter|post|principal|reference|register|result|retry|scope|stage|status)`
		pair = `--reason excluded|--decision-log FILE`                                            // with no other value
		word = `([A-Za-z0-9_./:=@%+,]|'[^'\pC-][^'\pC]*')([A-Za-z0-9_./:=@%+,-]|\\'|'[^'\pC]*')*` // never a flag, also not behind a quote
	)
	return regexp.MustCompile(`^(timedatectl|(tallyvault|df -h|openssl x509 -enddate -noout -in)( (` + flag + `|` + pair + `|` + word + `))+)$`)
}()

// Suggestion checks the text of a command that a node suggests.
func (f frame) Suggestion(text string) *suggestion {
	out := f.offer(text)
	if known.MatchString(text) {
		out.Lines = f.lines(text)
	}
	return out
}

// IsShown reports whether the reader gets a button or a text.
func (s *suggestion) IsShown() bool { return !s.HasForm || s.Button != "" }
