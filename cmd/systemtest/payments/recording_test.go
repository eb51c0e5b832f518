//go:build system

package payments

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	leavesOpen = "not everything is decided"
	equalLines = "--equal-lines"
)

// nameOf returns the name of the first line with a day and an amount. Equal lines add their numbers to it.
func nameOf(day string, amount cents) string {
	if amount > 0 {
		return day + ":+" + amount.String()
	}
	return day + ":" + amount.String()
}

func (e *entry) name() string { return nameOf(e.day.Format(time.DateOnly), e.amount()) }

func nameOfLine(n treasury.Line) string { return nameOf(n.Day, cents(banklines.Signed(n).Int64())) }

// lineName matches the name of a line, and has that of the first equal one as its group.
var lineName = regexp.MustCompile(`(\d{4}-\d\d-\d\d:[+-]\d+\.\d\d)(?::\d+)?`)

// nextLayout returns each layout in turn, in an order that changes.
func (h *history) nextLayout() layout {
	if len(h.layouts) == 0 {
		h.layouts = shuffled(h, layouts)
	}
	l := h.layouts[0]
	h.layouts = h.layouts[1:]
	return l
}

// recordLatest records a statement that ends with the bank's last entry.
func (h *history) recordLatest() {
	n := len(h.bank.entries)
	h.recordPart(h.nextLayout(), max(0, n-1-h.random.IntN(5)), n)
}

// recordPart records the entries from one position to that before another.
func (h *history) recordPart(l layout, from, to int) {
	entries := h.bank.entries
	for widened := !l.references; widened; { // see the assumptions of the test
		widened = false
		for i, e := range entries {
			hasOwnBalance := l.balances && invoiceIn(e.shown().text) == ""
			if (i < from || i >= to) && !hasOwnBalance && slices.ContainsFunc(entries[from:to], e.hasRowOf) {
				from, to, widened = min(from, i), max(to, i+1), true
			}
		}
	}
	if from > 0 && entries[from-1].day.Equal(entries[from].day) {
		h.saw(cutInADay)
	}
	if slices.ContainsFunc(entries[from:to], h.isNew) && slices.ContainsFunc(entries[to:], func(e *entry) bool { return !h.isNew(e) }) {
		h.saw(statementOutOfOrder)
	}
	if d := h.bank.download(l, from, to); !h.record(d) {
		h.note("no answer is right, so she downloads the whole days")
		h.record(h.bank.download(l, h.bank.before(d.from), h.bank.before(d.until.AddDate(0, 0, 1))))
	}
}

func (e *entry) hasRowOf(other *entry) bool {
	return e.name() == other.name() && e.shown().text == other.shown().text && e.shown().name == other.shown().name
}

func (h *history) isNew(e *entry) bool { return h.recorded[e] == "" }

// record has an admin post a statement, and answer its questions at once, later or not at all. It reports false if the
// question about equal lines has no true answer.
func (h *history) record(d download) bool {
	a := h.anybody()
	line := "treasury record-statement " + h.save(a, d.write(d))
	h.note("%s downloads %s:\n%s", a.name, d.name, describe(d.entries))
	run := h.post
	decidesAtOnce := h.oneIn(3)
	if decidesAtOnce { // as on a terminal, which asks before it posts
		run = func(a *admin, line string, refusals ...string) (string, bool) {
			return h.run(a, line+" --check", refusals...)
		}
	}
	out, _ := run(a, line, leavesOpen, equalLines)
	if has(out, equalLines) {
		answer := h.answerEqual(d, out)
		if answer == "" {
			return false
		}
		h.saw(equalLinesAsked)
		line += " " + equalLines + " " + answer
		out, _ = run(a, line, leavesOpen)
	}
	h.noteRecorded(d)
	if decidesAtOnce {
		h.postDecisions(a, line, h.decisionsFor(out))
	}
	h.checkLines()
	if h.oneIn(2) {
		h.approveAll(isStatement)
	}
	return true
}

func describe(entries []*entry) (text string) {
	for _, e := range entries[:min(len(entries), 40)] {
		text += fmt.Sprintf("    %s %s %s %.50s\n", e.name(), e.reference, e.shown().order, e.shown().text)
	}
	return strings.TrimRight(text, "\n")
}

func (h *history) noteRecorded(d download) {
	h.saw(event(d.name))
	known := slices.DeleteFunc(slices.Clone(d.entries), h.isNew)
	switch {
	case len(known) == len(d.entries):
		h.saw(repeatedStatement)
	case len(known) > 0:
		h.saw(overlappingStatement)
	}
	for _, e := range d.entries {
		if h.isNew(e) && e.day.Month() != h.bank.today.Month() {
			h.saw(lateStatement)
		}
		if h.recorded[e] = cmp.Or(h.recorded[e], d.name); h.recorded[e] != d.name {
			h.saw(otherFormat)
		}
	}
}

// answerEqual returns the answer that is true of all lines which the question names, or "".
func (h *history) answerEqual(d download, question string) string {
	allSame, allNew := true, true
	for _, match := range lineName.FindAllStringSubmatch(question, -1) {
		var recorded, inFile, both int
		for _, e := range h.equalTo(match[1]) {
			if !h.isNew(e) {
				recorded++
			}
			if slices.Contains(d.entries, e) {
				if inFile++; !h.isNew(e) {
					both++
				}
			}
		}
		allSame, allNew = allSame && both == min(recorded, inFile), allNew && both == 0
	}
	switch {
	case allSame:
		return "same"
	case allNew:
		return "new"
	}
	return ""
}

func (h *history) equalTo(name string) []*entry {
	return slices.DeleteFunc(slices.Clone(h.bank.entries), func(e *entry) bool { return e.name() != name })
}

// lines returns the lines that are recorded or posted, and not void.
func (h *history) lines() []treasury.Line {
	book, err := banklines.Read(h.Context(), h.node)
	h.must(err)
	waiting, err := review.PostedStatements(h.Context(), h.node)
	h.must(err)
	for _, p := range waiting {
		book = book.After(p.RecordStatement)
	}
	return slices.DeleteFunc(book.Lines, func(n treasury.Line) bool { return n.State == treasury.LineVoid })
}

// checkLines requires one line for each entry that was in a statement. A later statement must not be needed to repair that.
func (h *history) checkLines() {
	surplus := map[string]int{}
	for _, n := range h.lines() {
		surplus[nameOfLine(n)]++
	}
	for e := range h.recorded {
		surplus[e.name()]--
	}
	if maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 }); len(surplus) > 0 {
		h.Fatalf("the cluster has more or fewer of these lines than the statements had: %v", surplus)
	}
}

// decide has an admin list the undecided lines, and post her decisions.
func (h *history) decide() {
	a := h.anybody()
	out, _ := h.post(a, "treasury record-statement", leavesOpen)
	if decisions := h.decisionsFor(out); len(decisions) > 0 {
		h.postDecisions(a, "treasury record-statement", decisions)
	}
}

// postDecisions leaves out a decision that the program wants after another one.
func (h *history) postDecisions(a *admin, line string, decisions []string) {
	const tooEarly = `the decision on (\S+): .*decide its debit first`
	out, _ := h.post(a, strings.Join(append([]string{line}, decisions...), " --decide "), leavesOpen, tooEarly)
	if name := find(out, tooEarly); name != "" {
		h.postDecisions(a, line, slices.DeleteFunc(decisions, func(d string) bool { return strings.HasPrefix(d, name+"=") }))
	}
}

// decisionsFor returns the true decisions on the lines that an output lists as undecided.
func (h *history) decisionsFor(out string) (decisions []string) {
	_, list, _ := strings.Cut(out, "UNDECIDED (")
	lines, used := h.lines(), map[*entry]bool{}
	for _, match := range regexp.MustCompile(`(?m)^\s*(`+lineName.String()+`)(.*)`).FindAllStringSubmatch(list, -1) {
		e := h.recognise(match[2], match[3], lines, used)
		if used[e] = true; !h.putOff[e] {
			h.decidedAs[e] = cmp.Or(strings.TrimPrefix(match[1][len(match[2]):], ":"), "0")
			decisions = append(decisions, match[1]+"="+strings.Join(h.itemsOf(e), ","))
		}
	}
	return decisions
}

// recognise returns the entry that an undecided line is. Of equal ones, an admin rules out those that the books have,
// and then compares the line's text.
func (h *history) recognise(name, text string, lines []treasury.Line, used map[*entry]bool) *entry {
	candidates := slices.DeleteFunc(h.equalTo(name), func(e *entry) bool { return h.isNew(e) || used[e] })
	for _, n := range lines {
		at := slices.IndexFunc(candidates, func(e *entry) bool { return h.isBookedBy(e, n) })
		if nameOfLine(n) == name && n.State == treasury.LineDecided && at >= 0 {
			candidates = slices.Delete(candidates, at, at+1)
		}
	}
	if len(candidates) == 0 {
		h.Fatalf("the undecided line %s%s is none of the bank's", name, text)
	}
	likeness := func(e *entry) (n int) {
		for _, cell := range []string{e.reference, e.shown().order, e.shown().name, e.shown().text} {
			if cell != "" && strings.Contains(text, cell) {
				n++
			}
		}
		return n
	}
	return slices.MaxFunc(candidates, func(a, b *entry) int { return cmp.Compare(likeness(a), likeness(b)) })
}

func (h *history) isBookedBy(e *entry, n treasury.Line) bool {
	p := e.payments[0]
	return slices.ContainsFunc(n.Bookings, func(k treasury.Booking) bool {
		switch {
		case referenceOf(p) != "":
			return strings.Contains(strings.ToUpper(k.Reference), referenceOf(p))
		case h.invoiceOf(p) != nil: // only a decision books a hand payment
			return h.decidedAs[e] == fmt.Sprint(n.Number)
		}
		return string(k.Account) == accountOf(p)
	})
}

var listReference = regexp.MustCompile(`TV\w+-\d+`)

// referenceOf returns the reference under which a file or a list has a transfer, or "".
func referenceOf(p *payment) string { return cmp.Or(p.order, listReference.FindString(p.text)) }

// accountOf returns the account of a deposit or a fee.
func accountOf(p *payment) string {
	if payer := strings.ToLower(p.name); slices.Contains(payers, payer) {
		return "payer/" + payer
	}
	return "treasury"
}

func (h *history) invoiceOf(p *payment) *invoice {
	if i := slices.IndexFunc(h.invoices, func(v *invoice) bool { return v.number == invoiceIn(p.text) }); i >= 0 {
		return h.invoices[i]
	}
	return nil
}

// itemsOf returns the correct values of --decide for a bank entry. Bank charges go to the treasury.
func (h *history) itemsOf(e *entry) (items []string) {
	for _, p := range e.payments {
		v := h.invoiceOf(p)
		if v == nil {
			return []string{accountOf(p)}
		}
		if items = append(items, cmp.Or(referenceOf(p), v.id)); p.amount.abs() != v.amount {
			items = append(items, "treasury")
		}
	}
	return items
}

// correct posts a correction once all earlier statements are approved, and has it approved too.
func (h *history) correct(flags string, args ...any) {
	h.approveAll(isStatement)
	h.post(h.anybody(), "treasury record-statement "+fmt.Sprintf(flags, args...), leavesOpen)
	h.approveAll(isStatement)
}
