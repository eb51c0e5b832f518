package matching

import (
	"maps"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// Clone returns a ledger that [Ledger.Link] and [Ledger.Book] can change without a change of this one.
func (l Ledger) Clone() Ledger {
	clone := func(r *Record) *Record { return new(*r) }
	l.Records, l.Unsent, l.Balances = words.Each(l.Records, clone), words.Each(l.Unsent, clone), maps.Clone(l.Balances)
	return l
}

// A recordKey finds a deposit, or else a payout or a debit.
type recordKey struct {
	isDeposit bool
	reference string
}

func (l *Ledger) byKey() map[recordKey]*Record {
	records := make(map[recordKey]*Record, len(l.Records))
	for _, r := range l.Records {
		records[recordKey{r.State == Deposited, normal(r.Reference)}] = r
	}
	return records
}

// Delayed is the state of a debit that has its line, and waits for the admins' delay.
const Delayed = "delayed"

// Link tells the records which lines have them.
func (l *Ledger) Link(lines []treasury.Line) {
	records := l.byKey()
	for _, n := range lines {
		name := words.LineName(l.Money, n)
		for _, k := range n.Bookings {
			deposit, payout := records[recordKey{true, normal(k.Reference)}], records[recordKey{false, normal(k.Reference)}]
			switch {
			case k.Reference == "":
			case k.Kind.IsCredit() && deposit != nil:
				deposit.Line = name
			case k.Kind.IsCredit() && payout != nil:
				payout.BackLine, payout.backDay = name, n.Day
			case payout != nil && !k.Kind.IsCredit():
				payout.Line = name
			case k.Kind == treasury.BookDebit:
				l.Records = append(l.Records, l.debitRecord(k.Reference, string(k.Account), k.Amount, Delayed))
				l.Records[len(l.Records)-1].Line = name
			}
		}
	}
}

// MayHaveComeBack reports whether a debit may be that of a transfer of which only the return has a line. A later debit
// pays again, even if it has the old reference.
func (r *Result) MayHaveComeBack(p *Record) bool {
	return r.Amount.Sign() == debit && p.Line == "" && p.BackLine != "" && !p.Booked() && day(r.Date) <= p.backDay
}

func (l *Ledger) debitRecord(reference, account string, amount fsm.Amount, state string) *Record {
	return &Record{
		Reference: reference, Account: account, Party: account, Amount: new(big.Int).Neg(amount.Big()), State: state, At: l.Now,
		Withdrawal: fsm.DebitID(reference).String(),
	}
}

// Book adds the records that some bookings will make, although the cluster does not have them yet.
func (l *Ledger) Book(bookings []fsm.Booking) {
	records := l.byKey()
	for _, k := range bookings {
		kind := treasury.BookingKind(k.Kind)
		known := records[recordKey{kind == treasury.BookDeposit, normal(k.Reference)}]
		switch {
		case kind.IsResult():
			l.bookResult(k, known)
		case known != nil:
		case kind == treasury.BookDeposit:
			l.Records = append(l.Records, &Record{Reference: k.Reference, Account: k.Account, Party: k.Account, Amount: k.Amount.Big(), State: Deposited, At: l.Now})
			l.addBalance(k.Account, k.Amount.Big())
		case kind == treasury.BookDebit:
			l.Records = append(l.Records, l.debitRecord(k.Reference, k.Account, k.Amount, treasury.Paid.String()))
			l.addBalance(k.Account, new(big.Int).Neg(k.Amount.Big()))
		}
	}
}

// bookResult gives a payout its result. A payment without one gets the reference of the booking.
func (l *Ledger) bookResult(k fsm.Booking, p *Record) {
	isIt := func(open *Record) bool { return open.Withdrawal == fsm.Identity(k.Withdrawal).String() }
	if at := slices.IndexFunc(l.Unsent, isIt); at >= 0 && p == nil {
		p = l.Unsent[at]
		p.Reference = k.Reference
		l.Records, l.Unsent = append(l.Records, p), slices.Delete(l.Unsent, at, at+1)
	}
	if p != nil {
		p.State, p.At = k.Kind, l.Now // the two kinds are named after their states
	}
}

func (l *Ledger) addBalance(account string, change *big.Int) {
	if balance := l.Balances[account]; balance != nil {
		l.Balances[account] = new(big.Int).Add(balance, change)
	}
}

// DoubtDecided keeps the older verbs from recording a deposit for a credit whose line the admins have decided otherwise.
// That is so if all credits of its day and amount have a decided line.
func DoubtDecided(results []*Result, lines []treasury.Line) {
	withoutLine := map[string]int{}
	for _, n := range lines {
		if n.Credit && n.State == treasury.LineDecided {
			withoutLine[n.Day+" "+n.Amount.String()]--
		}
	}
	keyOf := func(r *Result) string { return day(r.Date) + " " + r.Amount.String() }
	for _, r := range results {
		withoutLine[keyOf(r)]++
	}
	for _, r := range results {
		if r.Deposit != nil && r.Sum == nil && withoutLine[keyOf(r)] <= 0 {
			r.Deposit = nil
			r.settle(Open, "a line with its day and amount is recorded and decided", "tallyvault treasury record-statement FILE --post")
		}
	}
}

// onItsLine holds the deposits that have a line, as a movement of the file holds those that stand for it.
var onItsLine = new(Result)

// setAsideLined keeps a record that has a line from standing for another movement.
func (m *matcher) setAsideLined(r *Record) {
	if r.Line == "" {
		return
	}
	if m.taken[r] = true; r.State == Deposited {
		m.holders[r] = onItsLine
	}
}

// mayBeTakenBack reports whether a deposit stands for no movement of the file, and no line has its reversal.
func (m *matcher) mayBeTakenBack(d *Record) bool {
	if d.Line == "" {
		return !m.taken[d]
	}
	return d.State == Deposited && !slices.ContainsFunc(m.begun(d), func(back *Record) bool { return back.Line != "" })
}

// cancel notes that two movements add up to nothing, and that the books need neither.
func (r *Result) cancel(other *Result) {
	if other != nil && new(big.Int).Add(r.Amount, other.Amount).Sign() == 0 {
		r.cancels, other.cancels = other, r
	}
}
