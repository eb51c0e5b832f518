package explorer

import "regexp"

// suggestion is a text of a node that should be a command. One node that lies could otherwise make a reader
// run its code with a click and a paste.
type suggestion struct {
	Text  string
	Lines []string // of the command; empty if people must not copy the text
}

// known matches one simple command of those that nodes suggest, with their flags only. So --yes and --exec are
// not among them, and nothing that a shell expands.
var known = func() *regexp.Regexp {
	const (
		flag = `--(dir|genesis|help|journal|market|measured-at|meter|post|principal|reference|register|result|retry|scope|stage|status)`
		word = `([A-Za-z0-9_./:=@%+,]|'[^'\pC-][^'\pC]*')([A-Za-z0-9_./:=@%+,-]|\\'|'[^'\pC]*')*` // never a flag, also not behind a quote
	)
	return regexp.MustCompile(`^(timedatectl|(tallyvault|df -h|openssl x509 -enddate -noout -in)( (` + flag + `|` + word + `))+)$`)
}()

// Suggestion checks the text of a command that a node suggests.
func (f frame) Suggestion(text string) suggestion {
	out := suggestion{Text: text}
	if known.MatchString(text) {
		out.Lines = f.lines(text)
	}
	return out
}
