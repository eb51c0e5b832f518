package explorer

import (
	"cmp"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// people writes names such as admin/ann as a list.
func (f frame) people(ids []string, last string) string {
	names := make([]string, 0, len(ids))
	for _, id := range ids {
		names = append(names, f.Person(id[strings.LastIndexByte(id, '/')+1:]))
	}
	return phrase.List(names, last)
}

// Recipient says who gets a payment.
func (f frame) Recipient(d api.Disbursement) string {
	_, id, _ := strings.Cut(d.Destination, "/")
	return cmp.Or(d.DestinationName, id)
}

// Proposer says who proposed a payment.
func (f frame) Proposer(d api.Disbursement) string {
	return cmp.Or(d.ProposerName, f.Person(d.Proposer))
}

// twoLines are a statement in bold type, and a sentence below it or "".
type twoLines struct{ First, Rest string }

func linesOf(c sentence.Clauses) twoLines {
	return twoLines{sentence.Capital(c.First), sentence.Of(c.Rest)}
}

// WaitLines says what a payment waits for.
func (f frame) WaitLines(w *api.DisbursementWait) twoLines {
	words := waiting.Words(w.For)
	if words.Rest == "" || w.For == treasury.WaitFunds && w.Sentence != "" { // only the node's sentence has voters, a remedy, figures, or a reason of a newer release
		words = sentence.Parse(w.Sentence)
	}
	return linesOf(words)
}

// Lasts says how long money lasts.
func (f frame) Lasts(ms *int64) string {
	const longest = 2 * 365 * 24 * 60 * 60 * 1000
	switch {
	case ms == nil:
		return ""
	case *ms > longest:
		return "more than 2 years"
	}
	return span.Rounded(*ms)
}

// Some reports whether an amount is a number other than zero.
func (f frame) Some(minor string) bool { return isAbove(minor, "0") || isAbove("0", minor) }

// things writes a number of things.
func things(n int) string {
	if n == 1 {
		return "One thing"
	}
	return phrase.Count(uint64(n), "thing")
}

// needSomebody says how many things need somebody.
func needSomebody(n int) string {
	return things(n) + " " + phrase.Verb(uint64(n), "needs", "need") + " somebody"
}

// Who lists the names of the principals that can act.
func (f frame) Who(ids []string) string { return f.people(ids, "or") }

// Together lists the names of principals who act together.
func (f frame) Together(ids []string) string { return f.people(ids, "and") }

// Label writes the name of a command for people.
func (f frame) Label(name string) string { return label(name) }

// Capital begins a sentence with a text.
func (f frame) Capital(text string) string { return sentence.Capital(text) }
