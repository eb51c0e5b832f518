package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/treasury"
)

// numbered returns equal lines without bookings.
func numbered(l StatementLine, first, count int) []StatementLine {
	lines := slices.Repeat([]StatementLine{l}, count)
	for i := range lines {
		lines[i].Number = uint32(first + i)
	}
	return lines
}

// manyBookings returns a line with so many bookings of 1, whose references have at least a length.
func manyBookings(kind string, count, length int) StatementLine {
	l := debitLine(uint64(count))
	for i := range count {
		l.Bookings = append(l.Bookings, booking(kind, 1, fmt.Sprintf("%0*d", length, i)))
	}
	return l
}

// checkRecords checks that the journal can hold all leaves and outcomes of the last entry, and that a snapshot loads.
func (r *rig) checkRecords() {
	r.t.Helper()
	records := slices.Clone(r.last.Leaves)
	for _, o := range r.last.Outcomes {
		records = append(records, o.Record())
	}
	for _, record := range records {
		if len(record) > proof.MaxLeaf {
			r.t.Errorf("a record of %d bytes: %.60q", len(record), record)
		}
	}
	restore(r.t, r, r.m.View())
}

// Each debit has four receipts, which is the most. The outcome lists them all.
func TestLongestStatement(t *testing.T) {
	r := newTreasurer(t)
	lines := numbered(debitLine(1), 0, MaxLines)
	lines[0] = manyBookings("debit", treasury.MaxBookings, 1)
	c := r.statement(lines...)
	o := r.must(c)[0]
	r.checkRecords()
	prints(t, "2449 2049 [] 99488", c.Work(), len(o.Receipts), o.RefusedLines(), r.bankBalance())
}

// A frame holds more short lines and bookings than the limits allow. Such a command must not cost the leader its entry.
func TestOverlongListsOfRules4FitAnEntry(t *testing.T) {
	r := bankWorld(t)
	noted := func(count int) StatementLine {
		return debitLine(uint64(count), slices.Repeat([]Booking{booking("noted_out", 1, "")}, count)...)
	}
	r.refusesWhole("LimitExceeded statement_lines", r.statement(numbered(debitLine(1), 0, MaxLines+1)...))
	r.refusesWhole("LimitExceeded bookings", r.statement(noted(treasury.MaxBookings), noted(1)))
	r.refusesWhole("LimitExceeded bookings", r.statement(noted(MaxEntryWork/bookingWork+1)))
	r.refusesWhole("LimitExceeded references", r.sign("alice", &TakeTransfers{Document: "file", References: slices.Repeat([]string{"a"}, MaxEntryWork)}))
}

func TestEntryHasRoomForOneLongStatement(t *testing.T) {
	r := bankWorld(t)
	long := manyBookings("noted_out", treasury.MaxBookings, 1)
	e := &Entry{Number: r.m.Number() + 1, At: r.now, Commands: []*Command{r.statement(long), r.statement(long)}}
	r.mustRefuseEntry(entryTooLarge, e.Encode(), e)
}

// The notice of a line repeats its references. It is longest if they fill a frame, in the character that JSON escapes.
func TestLargestNoticeOfALineFits(t *testing.T) {
	r := bankWorld(t)
	b := &RecordStatement{BankAccount: "a" + strings.Repeat(`"`, treasury.MaxAddress-1), Lines: []StatementLine{debitLine(1)}}
	l := &b.Lines[0]
	l.ID, l.Text, l.Accounts = strings.Repeat(`"`, maxReference), strings.Repeat(`"`, maxReason), []string{strings.Repeat(`"`, maxReference)}
	room := MaxCommandBytes - r.threshold(b).frameLen() - len(`,"bookings":[]99`)
	for {
		k := booking("noted_out", 1, fmt.Sprintf("%s%03d", strings.Repeat(`"`, maxReference-3), len(l.Bookings)))
		if room -= len(strict.Encode(&k)) + 1; room < 0 {
			break
		}
		l.Bookings = append(l.Bookings, k)
	}
	l.Amount = amount(uint64(len(l.Bookings)))
	r.must(r.threshold(b))
	r.checkRecords()
	if notice := r.last.Leaves[2]; len(notice) < 56<<10 {
		t.Errorf("the notice has only %d bytes", len(notice))
	}
}

// Refusals that alternate make the longest lists of positions.
func TestEveryLineOfAStatementIsRefused(t *testing.T) {
	r := bankWorld(t)
	lines := numbered(debitLine(1), 0, MaxLines)
	for i := range lines {
		lines[i].Seen = uint32(i % 2)
		lines[i].Bookings = []Booking{{Kind: "debit", Amount: amount(1), Reference: fmt.Sprint(i), Account: "payer/nobody"}}
	}
	refused := r.must(r.statement(lines...))[0].RefusedLines()
	r.checkRecords()
	if len(refused) != 2 || len(refused[0].Positions) != MaxLines/2 || refused[1].Positions[MaxLines/2-1] != MaxLines-1 {
		t.Errorf("refused are %+v", refused)
	}
}

// A full table of undecided lines refuses only further undecided ones.
func TestDecidedLinesCountBehindTooManyUndecidedOnes(t *testing.T) {
	r := newTreasurer(t)
	const part = treasury.MaxUndecided / 4
	for first := 0; first < treasury.MaxUndecided; first += part {
		prints(t, "[]", r.must(r.statement(numbered(creditLine(5), first, part)...))[0].RefusedLines())
	}
	refusedBooking := creditLine(7, booking("deposit", 7, "gift"))
	o := r.must(r.statement(creditLine(6), refusedBooking, creditLine(8, booking("deposit", 8, "B8"))))[0]
	prints(t, "[{LimitExceeded undecided_lines [0 1]}]", o.RefusedLines())
	r.hasLine("", refusedBooking)
	r.hasAtTheBank(100_008)
}

// A line whose debits do not all fit among the waiting commands leaves none of them there. A recovery ends the others
// in one step, and each end is a revision of its line.
func TestWaitingDebitsOfLinesAreLimited(t *testing.T) {
	const each = 8
	r := newTreasurer(t)
	r.delayDebits()
	r.must(r.debit("treasury", 1, "old command"))
	lines := numbered(debitLine(each), 0, MaxDelayed/each)
	for i := range MaxDelayed {
		lines[i/each].Bookings = append(lines[i/each].Bookings, booking("debit", 1, fmt.Sprint(i)))
	}
	half := len(lines) / 2
	r.must(r.statement(lines[:half]...))
	o := r.must(r.statement(lines[half:]...))[0]
	prints(t, "[{LimitExceeded waiting_commands [63]}] 1017", o.RefusedLines(), len(r.m.View().Delayed()))

	r.pass(1)
	r.begin(r.nextEra())
	r.checkRecords()
	n := r.storedLine(lines[0])
	prints(t, "undecided 9 [] 100000", n.State, n.Revision, n.Bookings, r.bankBalance())
}

// One notice for all transfers would not fit a leaf, so each has its own.
func TestLongestTake(t *testing.T) {
	r := world(t)
	r.activate(rules4)
	take := func(who string, replaces *Take) *TakeTransfers {
		return &TakeTransfers{Document: strings.Repeat(`"`, maxReference-len(who)) + who, Replaces: replaces}
	}
	first, payouts := take("alice", nil), new(Payout)
	for i := range MaxPayouts {
		payer := fmt.Sprint("payer-", i/treasury.MaxOpenWithdrawals)
		if i%treasury.MaxOpenWithdrawals == 0 {
			r.must(r.threshold(r.registration(payer, "payer")), r.threshold(&SetAccount{Principal: payer, Address: "IBAN"}),
				r.threshold(&Deposit{Account: "payer/" + payer, Asset: treasury.Asset, Amount: amount(100), Reference: payer}))
		}
		reference := fmt.Sprintf("%0*d", maxReference, i)
		first.References = append(first.References, reference)
		payouts.Payouts = append(payouts.Payouts, PayoutRow{Reference: reference, PaymentTerms: PaymentTerms{"payer/" + payer, amount(1), "IBAN"}})
	}
	for rows := range slices.Chunk(payouts.Payouts, MaxPayouts/2) {
		r.must(r.threshold(&Payout{Payouts: rows}))
	}
	second := take("bob", &Take{"alice", first.Document})
	second.References = first.References
	for _, c := range []*Command{r.sign("alice", first), r.sign("bob", second)} {
		o := r.must(c)[0]
		r.checkRecords()
		prints(t, "401 400 400 []", c.Work(), fieldNamed(o.Result, "taken"), len(r.last.Receipts), o.Receipts)
	}
}
