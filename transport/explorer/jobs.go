package explorer

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
)

// A job is something that waits for somebody, as a row of the first page.
type job struct {
	Object       string   // as in [Posted], or "" if no other job can be about the same thing
	covers       []string // the objects whose jobs a posted command does
	Title, Line  string
	Amount       string
	Since, Until int64
	Warnings     []string // that its reader must not miss
	Notes        []string // what else is known about the object
	Alike        []string // the sentences of further objects that have no pages

	Mine, Urgent bool
	Actor        string // who else can act

	// The row has one button: that of Posted, or else Step, or else Verb, which leads to Link.
	Posted  *Posted
	Step    *suggestion // a form, or a command if the object has no page
	Verb    string
	Link    string // the page of the object, or ""
	Runbook string
}

// jobList has one job for each object.
type jobList []job

// find returns the job of an object, or nil.
func (l jobList) find(object string) *job {
	at := slices.IndexFunc(l, func(j job) bool { return j.Object == object || slices.Contains(j.covers, object) })
	if object == "" || at < 0 {
		return nil
	}
	return &l[at]
}

// add adds a job. Of two for one object, the row shows the reader's, and keeps the words of the other.
func (l *jobList) add(j job) {
	row := l.find(j.Object)
	if row == nil {
		*l = append(*l, j)
		return
	}
	if j.Mine && !row.Mine && row.Posted == nil {
		*row, j = j, *row
	}
	row.Urgent = row.Urgent || j.Urgent
	row.Warnings = append(row.Warnings, j.Warnings...)
	row.Notes = slices.Concat(row.Notes, []string{strings.TrimSpace(sentence.End(j.Title) + " " + j.Line)}, j.Notes)
}

// where returns some of the jobs.
func (l jobList) where(wanted func(job) bool) jobList {
	return slices.DeleteFunc(slices.Clone(l), func(j job) bool { return !wanted(j) })
}

func (l jobList) urgent() jobList { return l.where(func(j job) bool { return j.Urgent }) }
func (l jobList) mine() jobList   { return l.where(func(j job) bool { return j.Mine && !j.Urgent }) }

// Open returns the jobs that the page does not fold.
func (l jobList) Open() jobList { return slices.Concat(l.urgent(), l.mine()) }

// Others returns the jobs that wait for others.
func (l jobList) Others() jobList { return l.where(func(j job) bool { return !j.Mine && !j.Urgent }) }

// waitFor counts jobs that wait for somebody. A page with gaps knows only some of them.
func (f frame) waitFor(jobs jobList, whom string) string {
	n, hasGaps := uint64(len(jobs)), len(f.Gaps()) > 0
	wait := " " + phrase.Verb(n, "waits", "wait") + " for " + whom + "."
	switch {
	case hasGaps && n == 0:
		return "It is not known whether something waits for " + whom + "."
	case hasGaps:
		return "At least " + phrase.Count(n, "thing") + wait
	case n == 0:
		return "Nothing waits for " + whom + "."
	}
	return things(len(jobs)) + wait
}

// firstClause divides a node's text into a title and the rest. It divides no quotation.
func firstClause(text string) (title, rest string) {
	isQuoted := false
	for at := 0; at < len(text); at++ {
		switch {
		case text[at] == '\\':
			at++
		case text[at] == '"':
			isQuoted = !isQuoted
		case !isQuoted && (strings.HasPrefix(text[at:], ". ") || strings.HasPrefix(text[at:], ": ")):
			return text[:at], sentence.Capital(text[at+2:])
		}
	}
	return sentence.Unfinished(text), ""
}
