// Package sentence makes sentences for people from clauses.
//
// A clause has no capital at its beginning and no full stop at its end, so it fits into any other text. Code keeps and
// passes clauses, and calls [Of] once, where the text is shown or sent.
//
// Some texts arrive as finished sentences: those of another node, and those of importable packages. Only [Parse] and
// [Unfinished] take them apart, and deploy/archtest lists their callers.
package sentence

import "strings"

// Capital writes the first letter of a clause as a capital, if it is one of ASCII.
func Capital(clause string) string {
	if clause == "" || clause[0] < 'a' || clause[0] > 'z' {
		return clause
	}
	return string(clause[0]-'a'+'A') + clause[1:]
}

// End adds a full stop. A text that somebody has typed, such as a reason, may have one already.
func End(text string) string { return Unfinished(text) + "." }

// Of returns the sentence of a clause, or "" for none.
func Of(clause string) string {
	if clause == "" {
		return ""
	}
	return End(Capital(clause))
}

// Unfinished returns a sentence without its full stop, so that more can follow.
func Unfinished(sentence string) string { return strings.TrimSuffix(sentence, ".") }

// Clauses are a statement and an optional addition. Pages show them on two lines, and other texts in one sentence.
type Clauses struct {
	First string
	Joint string // "; " or ": ", or "" without Rest
	Rest  string
}

// String returns both as one clause.
func (c Clauses) String() string { return c.First + c.Joint + c.Rest }

// Parse divides a finished sentence at its first semicolon or colon. The first clause keeps its capital.
func Parse(sentence string) Clauses {
	at := strings.IndexAny(sentence, ";:")
	if at < 0 || at+1 == len(sentence) {
		return Clauses{First: Unfinished(sentence)}
	}
	return Clauses{sentence[:at], sentence[at:at+1] + " ", Unfinished(strings.TrimSpace(sentence[at+1:]))}
}
