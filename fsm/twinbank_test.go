package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/treasury"
)

// bankTwin is the slow twin of takes and statements. It predicts which lines count, their revisions, and what they
// book and hold back. It follows the withdrawals in receipts, and gives the debits to the twin of the admins' delay.
type bankTwin struct {
	t         *testing.T
	seen      map[string]int // situations that were reached
	admins    *adminTwin
	lines     map[twinLineID]twinLine
	transfers map[Identity]twinTransfer
	owed      map[string]string // amounts, by reference
	deposited map[string]bool   // references in lower case, as all of the twin's

	notices, booked []string // that the present entry must have
}

// twinLineID identifies a line. The histories have one bank account and one day.
type twinLineID struct {
	credit bool
	amount uint64
	number uint32
}

type twinLine struct {
	revision uint32
	state    string
	accounts []string
	bookings []Booking
}

type twinTransfer struct {
	account, state, reference string
	amount                    uint64
	take                      Take
}

func newBankTwin(t *testing.T, admins *adminTwin) *bankTwin {
	return &bankTwin{
		t: t, seen: admins.seen, admins: admins, lines: map[twinLineID]twinLine{}, transfers: map[Identity]twinTransfer{}, deposited: map[string]bool{},
		owed: map[string]string{},
	}
}

func comesIn(k Booking) bool {
	return slices.Contains([]string{"deposit", "failed", "noted_in"}, k.Kind)
}

func (w *bankTwin) heldBack(account string, amount uint64) bool {
	for id, n := range w.lines {
		rest := int(id.amount)
		for _, k := range n.bookings {
			rest += signedUnits(comesIn(k), k.Amount.Lo)
		}
		isNamed := len(n.accounts) > 0 && len(n.bookings) == 0
		if n.state == "undecided" && !id.credit && (slices.Contains(n.accounts, account) || (!isNamed && (id.amount == amount || rest == int(amount)))) {
			return true
		}
	}
	return false
}

// decide checks the outcome of an admitted threshold command, before the twin of the admins gets it.
func (w *bankTwin) decide(c twinCommand, o Outcome) {
	switch b := c.Body().(type) {
	case *RecordStatement:
		w.record(c, b, o)
	case *Payout:
		account, amount := b.Account, b.Amount.Lo
		if p, known := w.transfers[b.Withdrawal]; known {
			account, amount = p.account, p.amount
		}
		held := w.heldBack(account, amount)
		if (held && o.Refusal == nil) || (!held && summary(o.Refusal) == "InvalidTransition held_back") {
			w.t.Fatalf("a payout of %d of %s: %v; the twin holds it back: %v", amount, account, o.Refusal, held)
		}
	case *Debit:
		for _, old := range w.admins.waiting {
			was, is := old.Body().(*Debit)
			if is && o.Refusal == nil && strings.EqualFold(was.Reference, b.Reference) && (was.Account != b.Account || was.Amount != b.Amount) {
				w.undecide(b.Reference, NoticeReplaced)
			}
		}
	case *RecordPayout:
		if o.Refusal == nil && b.Withdrawal == [32]byte{} && b.Result == "failed" {
			delete(w.owed, strings.ToLower(b.Reference))
			w.undecide(b.Reference, NoticeDropped)
		}
	}
}

func (w *bankTwin) record(c twinCommand, b *RecordStatement, o Outcome) {
	if held := o.Height < w.admins.heldUntil; held != (o.Refusal != nil) {
		w.t.Fatalf("a statement at height %d, with a hold until %d: %v", o.Height, w.admins.heldUntil, o.Refusal)
	}
	if o.Refusal != nil {
		return
	}
	var got, want []int
	for _, refused := range o.RefusedLines() {
		got = append(got, refused.Positions...)
	}
	for i, l := range b.Lines {
		if !w.recordLine(c, l, o) {
			want = append(want, i)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		w.t.Fatalf("of %+v, refused are %+v, want the positions %v", b.Lines, o.RefusedLines(), want)
	}
}

// recordLine reports whether a line counts.
func (w *bankTwin) recordLine(c twinCommand, l StatementLine, o Outcome) bool {
	id := twinLineID{l.Credit, l.Amount.Lo, l.Number}
	if l.Seen != w.lines[id].revision {
		w.seen["a line has another revision"]++
		return false
	}
	if slices.ContainsFunc(l.Bookings, func(k Booking) bool { return w.hasOtherLine(id, k) || !w.accepts(k) }) {
		if l.Seen == 0 && !l.Void {
			w.seen["a refused line is stored"]++
			accounts := slices.Clone(l.Accounts)
			amountIsEnough := len(accounts) == 0 && !id.credit &&
				!slices.ContainsFunc(l.Bookings, func(k Booking) bool { return k.Kind == "paid" && k.Amount.Lo != id.amount })
			for _, k := range l.Bookings {
				if k.Kind == "paid" && !amountIsEnough && !slices.Contains(accounts, k.Account) {
					accounts = append(accounts, k.Account)
				}
			}
			w.revise(id, twinLine{state: "undecided", accounts: accounts})
		}
		return false
	}
	n, sum := twinLine{state: "undecided", accounts: l.Accounts, bookings: l.Bookings}, 0
	for _, k := range l.Bookings {
		w.book(c, l, k, o)
		sum += signedUnits(comesIn(k), k.Amount.Lo)
	}
	if l.Void {
		n.state = "void"
	} else if sum != 0 {
		n.state = "decided"
	}
	w.seen["a line is "+n.state]++
	w.revise(id, n)
	return true
}

func (w *bankTwin) revise(id twinLineID, n twinLine) {
	n.revision = w.lines[id].revision + 1
	w.lines[id] = n
	w.notices = append(w.notices, fmt.Sprintln(NoticeLine, id.credit, id.amount, id.number, n.revision))
}

func (w *bankTwin) hasOtherLine(id twinLineID, k Booking) bool {
	same := func(other Booking) bool {
		return k.Reference != "" && comesIn(other) == comesIn(k) && strings.EqualFold(other.Reference, k.Reference)
	}
	for other, n := range w.lines {
		if other != id && slices.ContainsFunc(n.bookings, same) {
			w.seen["a reference has another line"]++
			return true
		}
	}
	return false
}

// accepts reports whether a booking is possible. Those of one line of the histories do not depend on each other.
func (w *bankTwin) accepts(k Booking) bool {
	reference, p := strings.ToLower(k.Reference), w.transfers[k.Withdrawal]
	switch {
	case strings.HasPrefix(k.Kind, "noted"):
		return true
	case k.Kind == "deposit":
		return !w.deposited[reference]
	case k.Kind == "debit":
		return !w.admins.taken[reference]
	case p.account != k.Account || p.amount != k.Amount.Lo || p.state == "recalled":
		return false
	case p.state == "requested" || p.state == "failed":
		return k.Kind == "paid" && !w.admins.taken[reference]
	case p.reference == "": // a recovery may have lost its payout
		return k.Kind == "failed" || !w.admins.taken[reference]
	}
	return p.reference == reference && (k.Kind == "paid" || p.state != "paid")
}

func (w *bankTwin) book(c twinCommand, l StatementLine, k Booking, o Outcome) {
	reference, p := strings.ToLower(k.Reference), w.transfers[k.Withdrawal]
	switch k.Kind {
	case "deposit":
		w.deposited[reference] = true
		w.booked = append(w.booked, fmt.Sprintln("deposit", k.Amount, k.Account))
	case "debit":
		note := l.Text
		if len(l.Bookings) > 1 { // the text may name others than the owner of this debit
			note = k.Reference
		}
		payload := strict.Encode(&Debit{*c.ThresholdHeader(), k.Account, k.Amount, k.Reference, note})
		w.admins.decide(unsigned(TypeDebit, payload), c.signers, o.Height, o.At)
		if w.admins.delay == 0 {
			w.booked = append(w.booked, fmt.Sprintln("debit", k.Amount, k.Account))
		}
	case "paid", "failed":
		if w.seen[k.Kind+" by a line after "+p.state]++; p.state != "paid" {
			w.booked = append(w.booked, fmt.Sprintln(k.Kind, k.Amount, k.Account))
		}
		if p.state = k.Kind; k.Kind == "paid" {
			w.admins.taken[reference] = true
			p = p.under(reference)
		}
		w.transfers[k.Withdrawal] = p
	}
}

// under returns a transfer with its latest reference. Nobody has taken a new one.
func (p twinTransfer) under(reference string) twinTransfer {
	if p.reference != reference {
		p.reference, p.take = reference, Take{}
	}
	return p
}

// undecide takes a debit that will never be booked from its line.
func (w *bankTwin) undecide(reference, why string) {
	for id, n := range w.lines {
		rest := slices.DeleteFunc(slices.Clone(n.bookings), func(k Booking) bool {
			return (k.Kind == "debit" || k.Kind == "noted_out") && strings.EqualFold(k.Reference, reference) && !w.isBooked(k)
		})
		if len(rest) < len(n.bookings) {
			w.seen["the debit of a line is "+why]++
			accounts := slices.DeleteFunc(slices.Clone(n.accounts), func(account string) bool { return account == "treasury" })
			w.revise(id, twinLine{state: "undecided", accounts: accounts, bookings: rest})
		}
	}
}

// isBooked reports whether the amount of a booking is paid or owed under its reference.
func (w *bankTwin) isBooked(k Booking) bool {
	for _, p := range w.transfers {
		if p.state == "paid" && strings.EqualFold(p.reference, k.Reference) {
			return p.amount == k.Amount.Lo
		}
	}
	return w.owed[strings.ToLower(k.Reference)] == k.Amount.String()
}

// take reports whether a take is accepted. Stopped reports whether the money of an account may not leave.
func (w *bankTwin) take(who string, b *TakeTransfers, stopped func(account string) bool) bool {
	take, changed := Take{who, b.Document}, map[Identity]twinTransfer{}
	for _, reference := range b.References {
		id, p := w.sentUnder(strings.ToLower(reference))
		free := p.take == Take{} || p.take == take || (b.Replaces != nil && p.take == *b.Replaces)
		if p.state != "sent" || !free || stopped(p.account) || w.heldBack(p.account, p.amount) || w.hasOtherLine(twinLineID{}, Booking{Reference: reference}) {
			return false
		}
		if p.take != take {
			changed[id] = p
		}
	}
	for id, p := range changed {
		if p.take != (Take{}) {
			w.seen["a transfer is taken over"]++
		}
		w.notices = append(w.notices, fmt.Sprintln(NoticeTaken, id, who, b.Document, p.take.By, p.take.Document))
		p.take = take
		w.transfers[id] = p
	}
	return true
}

func (w *bankTwin) sentUnder(reference string) (Identity, twinTransfer) {
	for id, p := range w.transfers {
		if p.state == "sent" && p.reference == reference {
			return id, p
		}
	}
	return Identity{}, twinTransfer{}
}

// follow reads what other commands and the time have changed. The twin of the admins predicts the ends of delays.
func (w *bankTwin) follow(result *Result) {
	for _, receipt := range result.Receipts {
		switch r := receipt.Body.(type) {
		case *WithdrawalReceipt:
			p := w.transfers[r.Withdrawal].under(strings.ToLower(r.Reference))
			p.account, p.amount, p.state = r.Account, r.Amount.Lo, r.State
			w.transfers[r.Withdrawal] = p
		case *ThresholdReceipt:
			if r.Command == "deposit" {
				w.deposited[strings.ToLower(r.Fact("reference"))] = true
			}
		case *NoticeReceipt:
			if reference := strings.ToLower(r.Fact("reference")); r.Event == NoticeOwed {
				w.owed[reference] = r.Fact("amount")
			} else if r.Event == NoticeDropped {
				delete(w.owed, reference)
			}
			if r.Fact("command") == "debit" && (r.Event == NoticeVetoed || r.Event == NoticeLapsed) {
				w.undecide(r.Fact("reference"), r.Event)
			}
		}
	}
}

func (w *bankTwin) compare(v *View, result *Result) {
	w.t.Helper()
	notices, booked := bankEvents(result)
	if len(result.Outcomes) == 0 || result.Outcomes[0].Type != TypeRecordStatement {
		booked = nil
	}
	if slices.Sort(w.notices); !slices.Equal(notices, w.notices) || !slices.Equal(booked, w.booked) {
		w.t.Fatalf("notices %q and bookings %q, want %q and %q", notices, booked, w.notices, w.booked)
	}
	w.notices, w.booked = nil, nil

	listed := 0
	v.Book().Lines("", func(got treasury.Line) bool {
		listed++
		want := w.lines[twinLineID{got.Credit, got.Amount.Lo, got.Number}]
		same := slices.EqualFunc(got.Bookings, want.bookings, func(a treasury.Booking, b Booking) bool {
			return string(a.Kind) == b.Kind && a.Amount == b.Amount && a.Reference == b.Reference && string(a.Account) == b.Account
		})
		if !same || got.Revision != want.revision || string(got.State) != want.state || fmt.Sprint(got.Accounts) != fmt.Sprint(want.accounts) {
			w.t.Fatalf("line %+v, want %+v", got, want)
		}
		return true
	})
	if listed != len(w.lines) {
		w.t.Fatalf("%d lines, want %d", listed, len(w.lines))
	}
	v.Book().Withdrawals(treasury.ID{}, func(got *treasury.Withdrawal) bool {
		if want := w.transfers[Identity(got.ID)]; Take(got.Taken) != want.take {
			w.t.Fatalf("withdrawal %+v, want %+v", got, want)
		}
		return true
	})
}

// bankEvents returns the sorted notices of rules 4 in an entry, and in their order the deposits, debits and results.
func bankEvents(result *Result) (notices, booked []string) {
	for _, receipt := range result.Receipts {
		switch r := receipt.Body.(type) {
		case *NoticeReceipt:
			if r.Event == NoticeLine {
				notices = append(notices, fmt.Sprintln(r.Event, r.Fact("credit"), r.Fact("amount"), r.Fact("number"), r.Fact("revision")))
			} else if r.Event == NoticeTaken {
				notices = append(notices, fmt.Sprintln(r.Event, r.Fact("withdrawal"), r.Fact("by"), r.Fact("document"), r.Fact("replaces_by"), r.Fact("replaces")))
			}
		case *ThresholdReceipt:
			if r.Command == "deposit" || r.Command == "debit" {
				booked = append(booked, fmt.Sprintln(r.Command, r.Fact("amount"), r.Fact("account")))
			}
		case *WithdrawalReceipt:
			made := r.Withdrawal == DebitID(r.Reference) || r.Withdrawal == LostPayoutID(r.Reference)
			if !made && (r.State == "paid" || r.State == "failed") {
				booked = append(booked, fmt.Sprintln(r.State, r.Amount, r.Account))
			}
		}
	}
	slices.Sort(notices)
	return notices, booked
}
