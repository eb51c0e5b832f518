package lineplan

import (
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// A proposal has the certain bookings of a line, and the movements of other lines on which they rest.
type proposal struct {
	bookings []fsm.Booking
	needs    []*matching.Result
}

// decideCertain books the open lines that need no decision, and gives the others their reasons. A booking can make
// another line certain, as interest does for a fee that the treasury lacked. A second run must not find that left to do.
func (p *planner) decideCertain() {
	p.compare()
	for _, row := range p.Rows {
		if row.isOpen() {
			p.suspect(row)
		}
	}
	for p.bookCertain() && slices.ContainsFunc(p.Rows, (*Row).isOpen) {
		p.comparison = nil
	}
}

// bookCertain books the lines that are certain by one comparison, and reports whether that has decided any.
func (p *planner) bookCertain() (decided bool) {
	proposals, rowWith := map[*Row]proposal{}, map[*matching.Result]*Row{}
	p.compare()
	used := map[string]bool{}
	for _, row := range p.Rows {
		if !row.isOpen() {
			continue
		}
		for _, r := range row.results {
			rowWith[r] = row
		}
		if found, certain := p.propose(row, used); certain {
			proposals[row] = found
		}
	}
	for dropped := true; dropped; {
		dropped = false
		for row, found := range proposals {
			if slices.ContainsFunc(found.needs, func(r *matching.Result) bool { return proposals[rowWith[r]].bookings == nil }) {
				row.Reason, dropped = "it belongs to another line that needs a decision first", true
				delete(proposals, row)
			}
		}
	}
	for row, found := range proposals {
		row.stated.Bookings, row.Changes, row.isBooked = found.bookings, true, true
		decided = decided || !row.isOpen()
	}
	return decided
}

// suspect names the accounts whose transfers a debit holds back while it is undecided. A better file may show the
// recipient of a line that is recorded without one, or with a wrong guess.
func (p *planner) suspect(row *Row) {
	if row.isUnsure || (!row.InFile && !row.reopened) {
		return
	}
	var accounts, nameless []string
	for _, r := range row.results {
		if suspects := p.compare().Suspects(r); suspects != nil {
			accounts = append(accounts, suspects...)
		} else if r.Amount.Sign() < 0 && row.HasParts() { // the line has another amount than this part
			nameless = append(nameless, p.compare().WithAmountOf(r)...)
		}
	}
	isFee := slices.Equal(accounts, []string{string(treasury.Treasury)})
	if isFee && row.stored.Revision > 0 { // somebody has doubted that
		return
	}
	row.holdBack(append(accounts, nameless...)...)
}

// holdBack lets a debit hold back all transfers of some more accounts, while it is undecided.
// After a veto its other bookings may stay. The cluster accepts no revision that leaves such a line undecided.
func (row *Row) holdBack(accounts ...string) {
	if row.stored.State == treasury.LineUndecided && !row.reopened && matching.Net(row.stated.Bookings).Sign() != 0 {
		return
	}
	for _, account := range accounts {
		if !row.stated.Credit && !slices.Contains(row.stated.Accounts, account) && len(row.stated.Accounts) < treasury.MaxBookings {
			row.stated.Accounts, row.Changes = append(row.stated.Accounts, account), true
		}
	}
}

// propose returns the bookings of a line if those of all its parts are certain. used has the references of earlier proposals.
func (p *planner) propose(row *Row, used map[string]bool) (found proposal, certain bool) {
	if row.isUnsure {
		row.Reason = "the file has several lines with this day and amount, and does not show which of them are recorded"
		return found, false
	}
	own := map[string]bool{}
	if row.reopened || row.stored.Revision > 1 { // somebody has disagreed, or waits
		row.Reason = "an admin has left it for a decision"
		return found, false
	}
	for _, r := range row.results {
		f := p.compare().Find(r)
		if f.Bookings == nil {
			row.Reason = f.Reason
			return found, false
		}
		for _, k := range f.Bookings {
			if k.Reference == "" || !own[linkOf(k)] { // the parts of a sum can share one record
				found.bookings, own[linkOf(k)] = append(found.bookings, k), true
			}
		}
		found.needs = append(found.needs, f.Needs...)
	}
	stated := row.stated
	stated.Bookings = found.bookings
	onlyNotes := !slices.ContainsFunc(found.bookings, func(k fsm.Booking) bool { return !treasury.BookingKind(k.Kind).IsNoted() })
	switch {
	case row.IsPutOff:
		row.Reason = "an admin has left it for a decision"
	case !row.InFile && slices.ContainsFunc(found.bookings, movesMoneyByText):
		row.Reason = "only its file shows enough to book it without a decision"
	case stated.Line(p.BankAccount).State != treasury.LineDecided && len(found.bookings) <= treasury.MaxBookings:
		row.Reason = "its records have another amount"
	case slices.ContainsFunc(found.bookings, func(k fsm.Booking) bool { return k.Reference != "" && used[linkOf(k)] }):
		row.Reason = "another line has its record"
	case !p.fits(stated) && onlyNotes:
		found.bookings = []fsm.Booking{matching.Noted(row.rest(), "")}
		return found, true
	case !p.fits(stated):
		row.Reason = tooLarge
	default:
		maps.Copy(used, own)
		return found, true
	}
	return found, false
}

// movesMoneyByText reports whether a booking rests on more than a stored line keeps, such as the mark of a reversal.
func movesMoneyByText(k fsm.Booking) bool {
	kind := treasury.BookingKind(k.Kind)
	return !kind.IsNoted() && kind != treasury.BookPaid
}

// linkOf returns a text that is equal for bookings that only one line can have.
func linkOf(k fsm.Booking) string {
	if treasury.BookingKind(k.Kind).IsCredit() {
		return "+" + payouts.Normal(k.Reference)
	}
	return "-" + payouts.Normal(k.Reference)
}
