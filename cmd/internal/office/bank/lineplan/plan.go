package lineplan

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Request has a file, what the cluster knows, and what a person has said.
type Request struct {
	BankAccount string
	Statement   bankstatement.Statement // empty if only the recorded lines are decided
	Book        banklines.Book          // of all bank accounts
	Posted      []banklines.Posted      // the oldest first; their lines count as recorded
	Ledger      matching.Ledger
	HasDelay    bool // debits wait for the admins' delay

	EqualLines   string // [EqualSame], [EqualNew] or ""
	Decisions    []Decision
	Reopen, Void []string // names of lines
}

// A Plan has the commands that record a request, and what becomes of each line.
type Plan struct {
	Rows     []*Row // the lines of the file, the undecided ones and those that the person names, by day
	Commands []fsm.RecordStatement
	Gaps     []banklines.Gap // at the days of the file
	// Surplus are the recorded lines that the file lacks, although it has their whole day.
	Surplus []treasury.Line
	// Notified are the entries that only a notification has. They are not recorded.
	Notified []treasury.Line
	// Reports are the transfers that the bank rejects or holds, and whose results are not recorded.
	Reports []*matching.Result
	// Excess is the number of undecided lines for which the cluster has no room.
	Excess int
}

// A Row is a line with what becomes of it.
type Row struct {
	Line    treasury.Line // as it is after the commands
	InFile  bool
	Changes bool   // the commands have it
	Waits   string // the ID of the posted command that has it, or ""

	// An undecided line has a reason, and the decisions that are likely.
	Reason   string
	Advice   string // for a step outside of this verb, or ""
	Choices  []doubt.Answer
	IsPutOff bool // the person has said that it stays undecided

	stated   fsm.StatementLine
	stored   treasury.Line // zero for a new line
	parts    []bankstatement.Movement
	reopened bool
	isBooked bool // this run has given it bookings
	isUnsure bool // the file does not show which of its equal entries the line is
	decision *Decision
	results  []*matching.Result // of its parts, in the latest comparison
}

// HasParts reports whether the file has the single payments of a line.
func (row *Row) HasParts() bool { return len(row.parts) > 1 }

// Undecided returns the rows of the lines that stay undecided.
func (p Plan) Undecided() []*Row {
	return slices.DeleteFunc(slices.Clone(p.Rows), func(row *Row) bool { return row.Line.State != treasury.LineUndecided })
}

// planner is the state of [Make].
type planner struct {
	Request
	Plan
	book       banklines.Book    // after the posted commands
	pending    []fsm.Booking     // of those commands
	waits      map[string]string // their IDs, by the key of each line
	byKey      map[string]*Row
	names      map[string][]treasury.Line // or nil, until a person names a line
	comparison *matching.Comparison       // nil if a decision has outdated it
}

// Make returns the plan of a request. The error is a [doubt.Question] if the file does not tell equal lines apart.
func Make(r Request) (Plan, error) {
	p := &planner{Request: r, book: r.Book, waits: map[string]string{}, byKey: map[string]*Row{}}
	p.addPosted()
	for _, step := range []func() error{p.addFile, p.addUndecided, p.reopenNamed, p.decideNamed} {
		if err := step(); err != nil {
			return Plan{}, err
		}
	}
	p.decideCertain()
	for _, row := range p.Rows {
		p.finish(row)
	}
	p.addCommands()
	p.countExcess()
	return p.Plan, nil
}

// addPosted counts the lines of the posted commands as recorded, so that no line is posted twice.
func (p *planner) addPosted() {
	lines := p.book.ByKey()
	for _, posted := range p.Posted {
		for _, l := range posted.Lines {
			if n := l.Line(posted.BankAccount); n.Revision == lines[n.Key()].Revision+1 {
				lines[n.Key()], p.waits[n.Key()] = n, posted.ID
				p.pending = append(p.pending, l.Bookings...)
			}
		}
	}
	p.book = p.book.After(words.Each(p.Posted, func(posted banklines.Posted) *fsm.RecordStatement { return posted.RecordStatement })...)
}

// ahead is by how much the day of a line may be after the present time.
const ahead = 47 * time.Hour

// addFile adds a row for each entry of the file.
func (p *planner) addFile() error {
	stored := p.book.Of(p.BankAccount).Lines
	entries := joinNotified(entriesOf(p.Statement, p.BankAccount), stored)
	for _, e := range entries {
		if e.parts[0].Date.After(p.Ledger.Now.Add(ahead)) {
			return fmt.Errorf("the line %s is in the future, so the bank has only planned it: download the booked entries, or check the order of day and month",
				words.BankLine(p.Ledger.Money, e.line))
		}
	}
	if err := number(p.Statement, entries, stored, p.Ledger.Money, p.EqualLines); err != nil {
		return err
	}
	for _, e := range entries {
		var row *Row
		switch {
		case e.stored != nil:
			row = p.rowOf(*e.stored)
		case e.isOnlyNotified():
			p.Notified = append(p.Notified, e.line)
			continue
		default:
			row = p.rowOf(e.line)
		}
		if row.InFile, row.isUnsure = true, e.isUnsure; !e.isUnsure {
			row.parts, row.stated.Text = e.parts, e.line.Evidence.Text
		}
	}
	first, last := p.Statement.From.Format(time.DateOnly), p.Statement.Until.Format(time.DateOnly)
	for _, n := range stored {
		if n.Day > first && n.Day < last && n.State != treasury.LineVoid && p.byKey[n.Key()] == nil {
			p.Surplus = append(p.Surplus, n)
		}
	}
	return nil
}

// joinNotified makes the notified entries of one day and direction the parts of an undecided line with their sum.
func joinNotified(entries []*entry, stored []treasury.Line) []*entry {
	notified := slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool { return !e.isOnlyNotified() })
	for _, group := range words.GroupBy(notified, func(e *entry) string { return fmt.Sprint(e.line.Day, e.line.Credit) }) {
		sum := &entry{parts: slices.Concat(words.Each(group, func(e *entry) []bankstatement.Movement { return e.parts })...)}
		sum.describe(group[0].line.BankAccount)
		isIt := func(n treasury.Line) bool {
			return n.State == treasury.LineUndecided && groupOf(n) == groupOf(sum.line)
		}
		if len(group) > 1 && slices.ContainsFunc(stored, isIt) {
			entries = append(slices.DeleteFunc(entries, func(e *entry) bool { return slices.Contains(group, e) }), sum)
		}
	}
	return entries
}

func (p *planner) addUndecided() error {
	for _, n := range p.book.Of(p.BankAccount).Lines {
		if n.State == treasury.LineUndecided {
			p.rowOf(n)
		}
	}
	return nil
}

// rowOf returns the row of a stored or new line, and adds it if there is none.
func (p *planner) rowOf(n treasury.Line) *Row {
	if row := p.byKey[n.Key()]; row != nil {
		return row
	}
	row := &Row{Waits: p.waits[n.Key()], parts: []bankstatement.Movement{movementOf(n)}, stated: fsm.StatementLine{
		Day: n.Day, Credit: n.Credit, Amount: n.Amount, Number: n.Number, Seen: n.Revision, Void: n.State == treasury.LineVoid,
		ID: n.Evidence.ID, Format: n.Evidence.Format, Balance: n.Evidence.Balance, Text: n.Evidence.Text,
	}}
	if n.Revision > 0 {
		row.stored = n
		row.stated.Accounts = words.Each(n.Accounts, func(account treasury.AccountID) string { return string(account) })
		row.stated.Bookings = words.Each(n.Bookings, carried)
	}
	p.byKey[n.Key()] = row
	at, _ := slices.BinarySearchFunc(p.Rows, n.Day, func(other *Row, day string) int { return cmp.Or(strings.Compare(other.stated.Day, day), -1) })
	p.Rows = slices.Insert(p.Rows, at, row)
	return row
}

// carried returns a booking as the next revision of its line states it: noted, and with its account if it has moved money.
func carried(k treasury.Booking) fsm.Booking {
	noted := matching.Noted(signed(k), k.Reference)
	if k.Kind != treasury.BookFailed {
		noted.Account = string(k.Account)
	}
	return noted
}

// signed returns the amount of a booking, below zero if it counts as money that went out.
func signed(k treasury.Booking) *big.Int {
	return banklines.Signed(treasury.Line{Credit: k.Kind.IsCredit(), Amount: k.Amount})
}

func (p *planner) lineOf(row *Row) treasury.Line { return row.stated.Line(p.BankAccount) }

func (p *planner) nameOf(row *Row) string { return words.LineName(p.Ledger.Money, p.lineOf(row)) }

// rest returns the part of a line that its bookings do not explain.
func (row *Row) rest() *big.Int {
	whole := banklines.Signed(treasury.Line{Credit: row.stated.Credit, Amount: row.stated.Amount})
	return whole.Sub(whole, matching.Net(row.stated.Bookings))
}

// isOpen reports whether a line still needs a decision. After a veto that may be so although its bookings add up.
func (row *Row) isOpen() bool {
	if row.isBooked || row.reopened {
		return !row.stated.Void && row.rest().Sign() != 0
	}
	return row.stored.Revision == 0 || row.stored.State == treasury.LineUndecided
}

// compare compares the open lines with the ledger as it is after all bookings so far.
func (p *planner) compare() matching.Comparison {
	if p.comparison != nil {
		return *p.comparison
	}
	ledger, file := p.Ledger.Clone(), bankstatement.Statement{Rejections: p.Statement.Rejections}
	lines, bookings := p.book.ByKey(), slices.Clone(p.pending)
	var open []*Row
	for _, row := range p.Rows {
		if row.Changes {
			n := p.lineOf(row)
			lines[n.Key()], bookings = n, append(bookings, row.stated.Bookings...)
		}
		if row.isOpen() {
			open, file.Movements = append(open, row), append(file.Movements, row.parts...)
		}
	}
	ledger.Book(bookings)
	ledger.Link(slices.Collect(maps.Values(lines)))
	p.comparison = new(matching.Compare(file, ledger))
	results := p.comparison.Results()
	for _, row := range open {
		row.results, results = results[:len(row.parts)], results[len(row.parts):]
	}
	p.Reports = slices.DeleteFunc(slices.Clone(results), func(r *matching.Result) bool { return r.Outcome != matching.Now && r.Outcome != matching.Open })
	return *p.comparison
}

// finish gives a row its result. A new line is recorded also if it is undecided.
func (p *planner) finish(row *Row) {
	if row.isOpen() {
		p.explain(row)
	}
	if row.stored.Revision == 0 {
		row.Changes = true
	}
	// A debit that comes before the deposits of its line could find its account empty.
	isDebit := func(k fsm.Booking) bool { return k.Kind == string(treasury.BookDebit) }
	debits := slices.DeleteFunc(slices.Clone(row.stated.Bookings), func(k fsm.Booking) bool { return !isDebit(k) })
	row.stated.Bookings = append(slices.DeleteFunc(row.stated.Bookings, isDebit), debits...)
	row.stated = trimmed(row.stated)
	row.Line = row.stored
	if row.Changes {
		row.Line = p.lineOf(row)
	}
	row.Line.Evidence.Text = row.stated.Text
}
