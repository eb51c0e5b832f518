package lineplan

import (
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/treasury"
)

// room is the part of a command that is for its lines. The rest is for the header, the balances and the signatures of many admins.
const room = fsm.MaxCommandBytes - 4<<10

const tooLarge = "it has more payments than one command can book. Record them with deposit --statement or " +
	"treasury record-payout --statement, and then run this again"

func sizeOf(l fsm.StatementLine) int { return len(strict.Encode(new(trimmed(l)))) + len(",") }

// trimmed returns a line that is too large for a command without the accounts that it pays. If the cluster refuses such
// a sum, it adds them itself. A smaller line keeps them, since the cluster adds none where the amount has a hold.
func trimmed(l fsm.StatementLine) fsm.StatementLine {
	if len(l.Accounts) <= treasury.MaxBookings && len(strict.Encode(&l)) < room {
		return l
	}
	paid := map[string]bool{}
	for _, k := range l.Bookings {
		paid[k.Account] = paid[k.Account] || k.Kind == string(treasury.BookPaid)
	}
	l.Accounts = slices.DeleteFunc(slices.Clone(l.Accounts), func(account string) bool { return paid[account] })
	return l
}

func (p *planner) fits(l fsm.StatementLine) bool {
	return len(l.Bookings) <= treasury.MaxBookings && sizeOf(l) <= room
}

// addCommands divides the changed lines among commands. The last one has the balances.
func (p *planner) addCommands() {
	size, bookings := 0, 0
	for _, row := range p.Rows {
		if !row.Changes {
			continue
		}
		size, bookings = size+sizeOf(row.stated), bookings+len(row.stated.Bookings)
		if n := len(p.Commands); n == 0 || size > room || bookings > treasury.MaxBookings || len(p.Commands[n-1].Lines) == fsm.MaxLines {
			p.Commands = append(p.Commands, fsm.RecordStatement{BankAccount: p.BankAccount})
			size, bookings = sizeOf(row.stated), len(row.stated.Bookings)
		}
		last := &p.Commands[len(p.Commands)-1]
		last.Lines = append(last.Lines, row.stated)
	}
	if p.Statement.Opening != nil && !p.Statement.Until.IsZero() {
		p.addBalances()
	}
}

// addBalances adds the balances of the file, unless it has no new line and they say nothing new.
func (p *planner) addBalances() {
	s := p.Statement
	until := s.Until
	if until.After(p.Ledger.Now.Add(ahead)) { // a report for the month may name its last day before that has come
		until = p.Ledger.Now.UTC()
	}
	ends := fsm.RecordStatement{
		BankAccount: p.BankAccount,
		Opening:     &fsm.BankBalance{Day: until.Format(time.DateOnly), Amount: s.Opening.String()},
		Closing:     &fsm.BankBalance{Day: until.Format(time.DateOnly), Amount: s.Closing.String()},
	}
	if n := len(s.Movements); n > 0 {
		ends.Opening.Day = s.Movements[0].Date.Format(time.DateOnly)
		ends.Closing.Day = max(ends.Closing.Day, s.Movements[n-1].Date.Format(time.DateOnly))
	}
	var commands []*fsm.RecordStatement
	for i := range p.Commands {
		commands = append(commands, &p.Commands[i])
	}
	without := p.book.After(commands...).Of(p.BankAccount)
	with := without.After(&ends)
	p.Gaps = with.GapsAt(ends.Opening.Day, ends.Closing.Day)
	hasNewLine := slices.ContainsFunc(p.Rows, func(row *Row) bool { return row.stored.Revision == 0 })
	if !hasNewLine && fmt.Sprint(with.Runs()) == fmt.Sprint(without.Runs()) {
		return
	}
	if len(p.Commands) == 0 {
		p.Commands = append(p.Commands, ends)
	}
	last := &p.Commands[len(p.Commands)-1]
	last.Opening, last.Closing = ends.Opening, ends.Closing
}

// countExcess compares the undecided lines of all bank accounts with their limit.
func (p *planner) countExcess() {
	undecided := len(p.Undecided())
	for _, n := range p.book.Lines {
		if n.State == treasury.LineUndecided && p.byKey[n.Key()] == nil {
			undecided++
		}
	}
	p.Excess = max(0, undecided-treasury.MaxUndecided)
}
