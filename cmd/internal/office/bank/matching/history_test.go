package matching

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
)

// A line is a movement of a bank that marks no reversal, with the truth about it.
type line struct {
	day            int
	cents          int64
	text           string
	receipt, clock string
	choice         []string // words of the right choice, if it needs a decision
	payout         *Record  // that it pays or brings back
	decided        int      // a download without its original may ask again
}

// A history is an account at such a bank. It has few amounts, so equal ones are frequent.
type history struct {
	*rand.Rand
	lines   []*line
	money   map[string]int64 // of each payer in the end
	amounts int64
}

func newHistory(seed uint64) *history {
	h := &history{Rand: rand.New(rand.NewPCG(seed, 1)), money: map[string]int64{}}
	h.amounts = []int64{2, 5, 1000}[seed%3]
	for day := 1; day <= days; day++ {
		for range h.IntN(3) {
			h.book(day)
		}
	}
	slices.SortStableFunc(h.lines, func(a, b *line) int { return a.day - b.day })
	return h
}

func (h *history) add(day int, cents int64, text string, choice ...string) *line {
	l := &line{day: day, cents: cents, text: text, choice: choice}
	l.receipt = fmt.Sprintf("R%07dX", h.IntN(1e7))
	l.clock = fmt.Sprintf("%02d:%02d:%02d", h.IntN(24), h.IntN(60), h.IntN(60))
	h.lines = append(h.lines, l)
	return l
}

// wording returns random letters of some script.
func (h *history) wording() string {
	first := []rune("Aаب冲")[h.IntN(4)]
	word := make([]rune, 4+h.IntN(6))
	for i := range word {
		word[i] = first + h.Int32N(20)
	}
	return wordings[h.IntN(len(wordings))] + " " + string(word)
}

func (h *history) book(day int) {
	cents, later := 10_000*(1+h.Int64N(h.amounts)), min(days, day+h.IntN(4))
	payer := []string{"payer/city", "payer/town"}[h.IntN(2)]
	switch kind := h.IntN(10); kind {
	case 0:
		h.add(day, cents, h.wording(), "--account ACCOUNT")
	case 1:
		h.add(day, -cents, h.wording(), "another payment")
	case 2:
		h.add(day, cents, "Pay Bill "+payer)
		h.add(later, -cents, h.wording(), "takes back", payer)
	case 3, 4, 5:
		h.add(day, cents, "Pay Bill "+payer)
		h.money[payer] += cents
	default:
		h.pay(day, later, cents, kind == 6)
	}
}

func (h *history) pay(day, later int, cents int64, comesBack bool) {
	p := payout(payouts.Reference(fmt.Sprintf("TV-202612%02d-080000-%04X", day, len(h.lines)), 0), "sent", cents/100)
	p.At = december(day)
	text := "TRF/" + p.Reference + "/SUN"
	h.add(day, -cents, text).payout = p
	for range h.IntN(3) {
		h.add(day, -50, h.wording()+" "+text, "another payment")
	}
	if comesBack {
		h.add(later, cents, h.wording(), "brings back", p.Reference).payout = p
	}
}

// download returns some days as a table. Its columns have any order, and it may number its rows.
func (h *history) download(t *testing.T, from, to int) bankstatement.Statement {
	t.Helper()
	rows, order := [][]string{{"Date", "Beleg", "Details", "Amount", "Pos."}}, h.Perm(4+h.IntN(2))
	for _, l := range h.lines {
		if l.day >= from && l.day <= to {
			amount := sign(l.cents, "+", "-") + cents(l.cents)
			rows = append(rows, []string{day(december(l.day)) + " " + l.clock, l.receipt, l.text, amount, fmt.Sprint(len(rows))})
		}
	}
	if len(rows) == 1 {
		return bankstatement.Statement{}
	}
	var file strings.Builder
	for _, row := range rows {
		for _, column := range order {
			file.WriteString(row[column] + ";")
		}
		file.WriteString("\n")
	}
	s, err := bankstatement.Parse([]byte(file.String()), bankstatement.Options{Money: euros})
	if err := cmp.Or(err, s.Check()); err != nil {
		t.Fatalf("%v\n%s", err, file.String())
	}
	return s
}

// decide makes one true decision, and reports whether one is asked.
func (h *history) decide(a *admins, results []*Result) bool {
	for _, r := range results {
		l := h.lines[slices.IndexFunc(h.lines, func(l *line) bool { return slices.Contains(r.Texts, l.receipt) })]
		isAsked := r.Outcome == Open || r.Likely
		if isAsked && l.choice != nil && l.decided < 3 && h.choose(a, r, l) {
			l.decided++
			return true
		}
	}
	return false
}

// choose makes the choice for a line. The books may have taken an equal return for it, whose choice is then left.
func (h *history) choose(a *admins, r *Result, l *line) bool {
	if a.choose(r, l.choice...) {
		return true
	}
	for _, equal := range append([]*line{l}, h.lines...) {
		if l.payout == nil || equal.payout == nil || equal.cents != l.cents || equal.decided == 0 {
			continue
		}
		if a.choose(r, equal.payout.Reference) {
			return true
		}
	}
	return false
}

// follow gives a download until nothing is left to decide. It returns the decisions, and whether the status is 0 then.
func (h *history) follow(a *admins, s bankstatement.Statement) (decisions int, done bool) {
	for {
		results := a.give(s)
		if !h.decide(a, results) {
			a.bookFees(results)
			return decisions, !slices.ContainsFunc(results, func(r *Result) bool { return r.Outcome == Open })
		}
		decisions++
	}
}

// balance returns that at the end of a day.
func (h *history) balance(day int) (cents int64) {
	for _, l := range h.lines {
		if l.day <= day {
			cents += l.cents
		}
	}
	return cents
}

// TestHistories gives overlapping downloads to admins who know the truth. After status 0 the books have the bank's
// money. Only a line that takes another back, names nobody, or has the amount of a deposit needs a decision.
func TestHistories(t *testing.T) {
	lines, decisions := 0, 0
	for seed := *firstBank; seed < *firstBank+*banks; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := newHistory(seed)
			lines += len(h.lines)
			decisions += h.live(t)
		})
	}
	if decisions == 0 || decisions > lines/4 {
		t.Errorf("%d of %d lines needed a decision", decisions, lines)
	}
}

// addMistakes adds records that the bank has never seen: a payout that it rejected, and a deposit that was mistyped.
func (h *history) addMistakes(a *admins, day int) {
	euros := 100 * (1 + h.Int64N(h.amounts))
	onDay := func(r *Record) { r.At = december(day).Add(19 * time.Hour) }
	switch typo := fmt.Sprint("mistyped ", day); h.IntN(4) {
	case 0:
		a.Records = append(a.Records, with(payout(fmt.Sprint("rejected ", day), "failed", euros), onDay))
	case 1:
		a.Records = append(a.Records, with(deposit(typo, "provider/sun", euros), onDay), with(debited(returnOf+typo, "paid", "provider/sun", euros), onDay))
	}
}

func (h *history) live(t *testing.T) (decisions int) {
	t.Helper()
	a := &admins{t, ledgerOf(nil)}
	for last := 0; last < days; {
		from, to := last+1-h.IntN(3), min(days, last+1+h.IntN(4))
		for _, l := range h.lines {
			if l.day > last && l.day <= to && l.cents < 0 && l.payout != nil {
				a.Records = append(a.Records, l.payout)
			}
		}
		h.addMistakes(a, to)
		a.Now, last = december(to).Add(20*time.Hour), to
		s := h.download(t, from, to)
		made, done := h.follow(a, s)
		decisions += made
		if !done || a.money("") != h.balance(to) {
			t.Fatalf("day %d: the books have %d, the bank %d\n%s", to, a.money(""), h.balance(to), listing(a.Ledger, a.give(s)))
		}
	}
	a.finish(h.download(t, 1, days))
	for payer, want := range h.money {
		if got := a.money(payer); got != want {
			t.Errorf("%s has %d, want %d\n%s", payer, got, want, listing(a.Ledger, nil))
		}
	}
	return decisions
}
