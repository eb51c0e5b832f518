package treasury

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/internal/row"
)

// Limits of the bank's lines.
const (
	MaxBookings  = 512     // of one line, and also its accounts
	MaxUndecided = 1 << 10 // lines; a vetoed debit may add its line to them
	KeptLines    = 1 << 18 // that are not undecided; the book forgets the oldest
)

// LineState is the state of a line of the bank.
type LineState string

// The states of a line.
const (
	LineUndecided LineState = "undecided" // the admins have yet to say what it is
	LineDecided   LineState = "decided"
	LineVoid      LineState = "void" // the bank has no such line
)

// BookingKind says what a booking does to the books.
type BookingKind string

// The kinds of bookings. The first three count as money that came in.
const (
	BookDeposit  BookingKind = "deposit"
	BookFailed   BookingKind = "failed"
	BookNotedIn  BookingKind = "noted_in"
	BookDebit    BookingKind = "debit"
	BookPaid     BookingKind = "paid"
	BookNotedOut BookingKind = "noted_out"
)

// IsCredit reports whether a booking counts as money that came in.
func (k BookingKind) IsCredit() bool { return k == BookDeposit || k == BookFailed || k == BookNotedIn }

// IsNoted reports whether a booking changes nothing, because the books have it or need nothing.
func (k BookingKind) IsNoted() bool { return k == BookNotedIn || k == BookNotedOut }

// IsResult reports whether a booking is the result of a payout.
func (k BookingKind) IsResult() bool { return k == BookPaid || k == BookFailed }

func (k BookingKind) isKnown() bool {
	return k.IsNoted() || k.IsResult() || k == BookDeposit || k == BookDebit
}

// A Booking is what the books make of a part of a line.
type Booking struct {
	Kind      BookingKind
	Amount    Amount
	Reference string    // only a noted booking may have none
	Account   AccountID // a noted booking has one only if an earlier revision of its line has made the record
}

// link returns the key under which the book finds the line of a booking. A reference has one line in each direction.
func (k Booking) link() string {
	normal, _ := NormalizeReference(k.Reference)
	return signOf(k.Kind.IsCredit()) + normal
}

func signOf(credit bool) string {
	if credit {
		return "+"
	}
	return "-"
}

// A Line is one entry of a bank account. The first five fields identify it, in whatever format the bank reports it.
// A change replaces a stored value and never modifies it.
type Line struct {
	BankAccount string
	Day         string // of the bank's booking, as 2027-01-31
	Credit      bool
	Amount      Amount
	Number      uint32 // counts the lines in which those four are equal, from 0

	Revision uint32 // counts its changes, from 1
	State    LineState
	Accounts []AccountID // whom a debit may have paid
	Bookings []Booking
	Evidence LineEvidence
}

// LineEvidence is what the bank's file says of a line. No rule uses it. Clients tell equal lines apart by it.
type LineEvidence struct {
	ID      string // the bank's reference
	Format  string // of the file
	Balance string // after the line, in minor units with a sign
	Text    string // kept only while the line is undecided
}

// Key returns the name of a line, such as "2027-01-31 at611904300234573201 -490 0". Keys are in order of days.
func (n *Line) Key() string {
	account, _ := normalizeAddress(n.BankAccount)
	return n.Day + " " + account + " " + signOf(n.Credit) + n.Amount.String() + " " + strconv.FormatUint(uint64(n.Number), 10)
}

// Explains reports whether the bookings of a line add up to its amount. Otherwise they must add up to zero, or the
// line is refused. The amounts are checked to be money, so their sums cannot overflow.
func (n *Line) Explains() (bool, *Refusal) {
	if len(n.Bookings) > MaxBookings || len(n.Accounts) > MaxBookings {
		return false, limitExceeded(LimitBookings, MaxBookings)
	}
	if !isMoney(n.Amount) {
		return false, refuse(InvalidTarget, Field{"reason", ReasonAmount})
	}
	var along, against Amount // the direction of the line, and the other one
	for _, k := range n.Bookings {
		switch {
		case !k.Kind.isKnown():
			return false, malformed("kind", ReasonUnsupported)
		case !isMoney(k.Amount):
			return false, refuse(InvalidTarget, Field{"reason", ReasonAmount})
		case k.Kind.IsCredit() == n.Credit:
			along = along.Add(k.Amount)
		default:
			against = against.Add(k.Amount)
		}
	}
	if along != against && along != against.Add(n.Amount) {
		return false, malformed("bookings", ReasonSum)
	}
	return along != against, nil
}

func isMoney(a Amount) bool { return !a.IsZero() && a.Cmp(maxMoney) <= 0 }

// Line returns the line with a key.
func (b *Book) Line(key string) (Line, bool) {
	if n, ok := b.undecided.Get(key); ok {
		return n, true
	}
	return b.lines.Get(key)
}

// LineOf returns the line that has a reference among its bookings of one direction.
func (b *Book) LineOf(kind BookingKind, reference string) (Line, bool) {
	key, _ := b.links.Get(Booking{Kind: kind, Reference: reference}.link())
	return b.Line(key)
}

// Lines yields the lines whose keys follow after, in their order.
func (b *Book) Lines(after string, yield func(Line) bool) {
	for {
		key, n, found := b.lines.Ceiling(after + "\x00")
		if other, open, has := b.undecided.Ceiling(after + "\x00"); has && (!found || other < key) {
			key, n, found = other, open, true
		}
		if !found || !yield(n) {
			return
		}
		after = key
	}
}

// UndecidedLines yields the undecided lines, in the order of their keys.
func (b *Book) UndecidedLines(yield func(Line) bool) {
	b.undecided.Scan(func(_ string, n Line) bool { return yield(n) })
}

// CheckLine refuses a line that is not the next revision of the stored one, that shares a reference with another
// line, or for which the book has no room.
func (b *Book) CheckLine(n Line) *Refusal {
	old, known := b.Line(n.Key())
	if n.Revision != old.Revision+1 {
		return refuse(InvalidTransition, Field{"reason", ReasonOtherRevision}, Field{"line", n.Key()})
	}
	if !known && n.Key() <= b.forgottenLine { // it may have been booked
		return limitExceeded(LimitLines, KeptLines)
	}
	if n.State == LineUndecided && old.State != LineUndecided && b.undecided.Len() >= MaxUndecided {
		return limitExceeded(LimitUndecided, MaxUndecided)
	}
	return b.checkLinks(n)
}

// checkLinks refuses a reference that a line has twice, or that another line has, in the same direction.
func (b *Book) checkLinks(n Line) *Refusal {
	key, seen := n.Key(), map[string]bool{}
	for _, k := range n.Bookings {
		if k.Reference == "" {
			continue
		}
		if other, linked := b.links.Get(k.link()); seen[k.link()] || (linked && other != key) {
			return refuse(InvalidTransition, Field{"reason", ReasonHasLine}, Field{"reference", k.Reference}, Field{"line", cmp.Or(other, key)})
		}
		seen[k.link()] = true
	}
	return nil
}

// PutLine stores a line that [Book.CheckLine] accepts, in place of its last revision. It moves no money.
func (b *Book) PutLine(n Line) {
	key := n.Key()
	b.deleteLine(key)
	for _, k := range n.Bookings {
		if k.Reference != "" {
			b.links.Set(k.link(), key)
		}
	}
	if n.State == LineUndecided {
		b.undecided.Set(key, n)
		return
	}
	n.Evidence.Text = ""
	if b.lines.Set(key, n); b.lines.Len() > KeptLines {
		oldest, _, _ := b.lines.Min()
		b.deleteLine(oldest)
		b.forgottenLine = max(b.forgottenLine, oldest)
	}
}

func (b *Book) deleteLine(key string) {
	old, _ := b.Line(key)
	for _, k := range old.Bookings {
		b.links.Delete(k.link())
	}
	b.undecided.Delete(key)
	b.lines.Delete(key)
}

// DropDebit makes the line of a debit undecided again, because that debit will never be booked. The line keeps its
// other bookings. It returns the new revision, unless the debit has no line, or the books have it from another command.
func (b *Book) DropDebit(reference string) (Line, bool) {
	gone := Booking{Kind: BookDebit, Reference: reference}.link()
	n, _ := b.LineOf(BookDebit, reference)
	at := slices.IndexFunc(n.Bookings, func(k Booking) bool { return k.link() == gone && k.Kind != BookPaid })
	if at < 0 || b.hasDebit(reference, n.Bookings[at].Amount) {
		return Line{}, false
	}

	n.Bookings = slices.Concat(n.Bookings[:at], n.Bookings[at+1:])
	// It may be no fee after all, and the treasury's name would keep it from holding anything back.
	n.Accounts = slices.DeleteFunc(slices.Clone(n.Accounts), func(account AccountID) bool { return account == Treasury })
	n.State, n.Revision = LineUndecided, n.Revision+1
	b.PutLine(n)
	return n, true
}

// hasDebit reports whether an amount is paid or owed under a reference.
func (b *Book) hasDebit(reference string, amount Amount) bool {
	if p, owed := b.OwedPayout(reference); owed {
		return p.Amount == amount
	}
	normal, _ := NormalizeReference(reference)
	id, _ := b.references.Get(normal)
	w, known := b.Withdrawal(id)
	return known && w.State == Paid && w.Amount == amount && isReference(w.Reference, reference)
}

// Undecided returns the line without its bookings. It holds back all transfers that they would have paid. It names
// their accounts only where it must, since a line with names no longer holds back those of its amount.
func (n *Line) Undecided() Line {
	open := *n
	open.State, open.Bookings, open.Accounts = LineUndecided, nil, slices.Clone(n.Accounts)
	isFree := func(k Booking) bool { return k.Kind == BookPaid && !open.HoldsBack(k.Account, k.Amount) }
	if !slices.ContainsFunc(n.Bookings, isFree) {
		return open
	}
	for _, k := range n.Bookings {
		if k.Kind == BookPaid && !slices.Contains(open.Accounts, k.Account) {
			open.Accounts = append(open.Accounts, k.Account)
		}
	}
	return open
}

// HoldsBack reports whether a line is an undecided debit that may have paid a transfer. It names the account, or its
// recipient is in doubt, and the transfer has its whole amount or the unexplained part.
func (n *Line) HoldsBack(account AccountID, amount Amount) bool {
	if n.State != LineUndecided || n.Credit {
		return false
	}
	if slices.Contains(n.Accounts, account) {
		return true
	}
	return n.HoldsBackByAmount() && isMoney(amount) && (amount == n.Amount || amount == n.Unexplained())
}

// HoldsBackByAmount reports whether the recipient of an undecided debit is in doubt. It names none, or it has
// bookings, which remain of a decision that was wrong.
func (n *Line) HoldsBackByAmount() bool { return len(n.Accounts) == 0 || len(n.Bookings) > 0 }

// Unexplained returns the part of a debit that its bookings do not cover. It is zero if they cover all or more, and for
// a line that [Line.Explains] refuses because of an amount.
func (n *Line) Unexplained() Amount {
	if !isMoney(n.Amount) {
		return Amount{}
	}
	whole, covered := n.Amount, Amount{}
	for _, k := range n.Bookings {
		switch {
		case !isMoney(k.Amount):
			return Amount{}
		case k.Kind.IsCredit():
			whole = whole.Add(k.Amount)
		default:
			covered = covered.Add(k.Amount)
		}
	}
	if covered.Cmp(whole) > 0 {
		return Amount{}
	}
	return whole.Sub(covered)
}

// HeldBackBy returns the oldest line that holds back a transfer.
func (b *Book) HeldBackBy(account AccountID, amount Amount) (Line, bool) {
	for n := range b.UndecidedLines {
		if n.HoldsBack(account, amount) {
			return n, true
		}
	}
	return Line{}, false
}

func (b *Book) checkHeldBack(account AccountID, amount Amount) *Refusal {
	if n, held := b.HeldBackBy(account, amount); held {
		return refuse(InvalidTransition, Field{"reason", ReasonHeldBack}, Field{"line", n.Key()})
	}
	return nil
}

// PayByLine records that the bank has paid a withdrawal. One that is requested or failed gets the reference, also if
// it is held back or paused: the money is gone. One that is paid under that reference stays as it is.
func (b *Book) PayByLine(l *Ledger, c Clock, by string, id ID, reference string) ([]Effect, *Refusal) {
	w, known := b.Withdrawal(id)
	if known && w.State == Paid && isReference(w.Reference, reference) {
		return nil, nil
	}
	if !known || (w.State != Requested && w.State != Failed) {
		return b.RecordPayout(l, c, by, id, reference, Paid)
	}
	p := LostPayout{Account: w.Account, Amount: w.Amount, Reference: reference, By: by}
	_, used := b.newReference(reference)
	if refused := cmp.Or(used, l.Check(p.legs()[1:])); refused != nil {
		return nil, refused
	}

	r := &operation{b: b, l: l, c: c}
	r.markPaid(w, p)
	return r.effects, nil
}

func isReference(a, b string) bool {
	first, _ := NormalizeReference(a)
	second, _ := NormalizeReference(b)
	return first == second
}

func (c *coder) line(n *Line) {
	c.Text(&n.BankAccount, &n.Day)
	c.Flag(&n.Credit)
	c.Amount(&n.Amount)
	c.U32(&n.Number)
	c.U32(&n.Revision)
	c.Text((*string)(&n.State))
	// A refused line adds the accounts of its bookings to its own.
	row.Each(&c.Coder, row.Long, &n.Accounts, 2*MaxBookings, func(account *AccountID) { c.Text((*string)(account)) })
	row.Each(&c.Coder, row.Long, &n.Bookings, MaxBookings, func(k *Booking) {
		c.Text((*string)(&k.Kind), &k.Reference, (*string)(&k.Account))
		c.Amount(&k.Amount)
	})
	c.Text(&n.Evidence.ID, &n.Evidence.Format, &n.Evidence.Balance, &n.Evidence.Text)
}

// loadLine reads a row of the table of undecided lines, or of the other one.
func (b *Book) loadLine(c *coder, undecided bool) (key string) {
	var n Line
	c.line(&n)
	_, twice := b.Line(n.Key())
	explains, wrong := n.Explains()
	if undecided { // its bookings have any sum after a veto
		c.Require(n.State == LineUndecided, "the line is not undecided")
	} else {
		c.Require(wrong == nil && n.State == stateOfLine[explains], "the bookings of the line do not fit its state")
		c.Require(n.Evidence.Text == "" && b.lines.Len() < KeptLines, "the book keeps no such line")
	}
	c.Require(!twice && n.Revision > 0 && b.checkLinks(n) == nil, "the line or one of its references is there twice")
	b.PutLine(n)
	return n.Key()
}

// stateOfLine has the state of a line that is not undecided, by whether its bookings explain it.
var stateOfLine = map[bool]LineState{true: LineDecided, false: LineVoid}
