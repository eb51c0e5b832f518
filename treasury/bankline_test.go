package treasury

import (
	"slices"
	"strings"
	"testing"
)

// debitLine returns a new debit of the bank. It is decided if it has bookings.
func debitLine(amount uint64, bookings ...Booking) Line {
	n := Line{BankAccount: "giro", Day: "2027-01-31", Amount: units(amount), Revision: 1, State: LineUndecided, Bookings: bookings}
	if len(bookings) > 0 {
		n.State = LineDecided
	}
	return n
}

func booking(kind BookingKind, amount uint64, reference string) Booking {
	return Booking{Kind: kind, Amount: units(amount), Reference: reference}
}

// revised returns the next revision of a line.
func revised(n Line, state LineState, bookings ...Booking) Line {
	n.Revision, n.State, n.Bookings = n.Revision+1, state, bookings
	return n
}

// store stores a line that must be accepted.
func (m *committee) store(n Line) Line {
	m.t.Helper()
	if refused := m.b.CheckLine(n); refused != nil {
		m.t.Fatal(refused)
	}
	m.b.PutLine(n)
	return n
}

func TestUnexplainedPartOfADebit(t *testing.T) {
	out := func(amount Amount) Booking { return Booking{Kind: BookNotedOut, Amount: amount} }
	in := func(amount Amount) Booking { return Booking{Kind: BookNotedIn, Amount: amount} }
	greatest := Amount{Lo: 1<<64 - 1, Hi: 1<<64 - 1}
	for name, test := range map[string]struct {
		bookings []Booking
		want     Amount
	}{
		"no bookings":        {nil, units(760)},
		"a part":             {[]Booking{out(units(700))}, units(60)},
		"a reversed part":    {[]Booking{out(units(700)), in(units(700))}, units(760)},
		"only a reversal":    {[]Booking{in(units(14))}, units(774)},
		"all of it":          {[]Booking{out(units(760))}, units(0)},
		"more than the line": {[]Booking{out(units(761))}, units(0)},
		"no money":           {[]Booking{in(greatest)}, units(0)},
	} {
		n := debitLine(760)
		n.Bookings = test.bookings
		if got := n.Unexplained(); got != test.want {
			t.Errorf("%s: %s is unexplained, want %s", name, got, test.want)
		}
	}
}

func TestIdentityOfALine(t *testing.T) {
	n := debitLine(490)
	n.BankAccount = "Our giro, AT61 1904 3002 3457 3201"
	const key = "2027-01-31 at611904300234573201 -490 0"
	for name, test := range map[string]struct {
		change func(*Line)
		same   bool
	}{
		"spelling of the account": {func(n *Line) { n.BankAccount = "at611904300234573201" }, true},
		"evidence":                {func(n *Line) { n.Evidence = LineEvidence{"B1", "camt.053", "5", "fee"} }, true},
		"bank account":            {func(n *Line) { n.BankAccount = "savings" }, false},
		"day":                     {func(n *Line) { n.Day = "2027-02-01" }, false},
		"direction":               {func(n *Line) { n.Credit = true }, false},
		"amount":                  {func(n *Line) { n.Amount = units(49) }, false},
		"number":                  {func(n *Line) { n.Number = 1 }, false},
	} {
		other := n
		if test.change(&other); (other.Key() == key) != test.same {
			t.Errorf("another %s gives the key %q", name, other.Key())
		}
	}
}

func TestSumOfBookings(t *testing.T) {
	largest := Booking{Kind: BookNotedOut, Amount: maxMoney}
	for name, test := range map[string]struct {
		line     Line
		explains bool
		want     string
	}{
		"no bookings":            {debitLine(700), false, "accepted"},
		"a charge":               {debitLine(715, booking(BookPaid, 700, "a"), booking(BookDebit, 15, "b")), true, "accepted"},
		"a discount":             {debitLine(686, booking(BookPaid, 700, "a"), booking(BookDeposit, 14, "b")), true, "accepted"},
		"a reversal":             {debitLine(9, booking(BookNotedOut, 9, "a"), booking(BookDeposit, 9, "b")), false, "accepted"},
		"too little":             {debitLine(700, booking(BookPaid, 699, "a")), false, "MalformedPayload other_sum"},
		"too much":               {debitLine(700, booking(BookPaid, 701, "a")), false, "MalformedPayload other_sum"},
		"the other direction":    {debitLine(700, booking(BookFailed, 700, "a")), false, "MalformedPayload other_sum"},
		"an unknown kind":        {debitLine(700, booking("gift", 700, "a")), false, "MalformedPayload unsupported"},
		"a line of nothing":      {debitLine(0), false, "InvalidTarget " + ReasonAmount},
		"a booking of nothing":   {debitLine(700, booking(BookPaid, 0, "a")), false, "InvalidTarget " + ReasonAmount},
		"a line beyond money":    {Line{Amount: maxMoney.Add64(1)}, false, "InvalidTarget " + ReasonAmount},
		"a booking beyond money": {debitLine(1, Booking{Kind: BookDebit, Amount: maxMoney.Add64(1)}), false, "InvalidTarget " + ReasonAmount},
		"the most bookings":      {debitLine(MaxBookings, slices.Repeat([]Booking{booking(BookNotedOut, 1, "")}, MaxBookings)...), true, "accepted"},
		"the largest sum":        {debitLine(1, slices.Repeat([]Booking{largest}, MaxBookings)...), false, "MalformedPayload other_sum"},
		"a booking too many":     {debitLine(1, slices.Repeat([]Booking{largest}, MaxBookings+1)...), false, "LimitExceeded bookings"},
	} {
		t.Run(name, func(t *testing.T) {
			explains, refused := test.line.Explains()
			if found(t, 0).refused(refused, test.want); explains != test.explains {
				t.Errorf("the bookings explain the line: %v", explains)
			}
		})
	}
}

func TestRevisionReplacesTheOneBefore(t *testing.T) {
	m := found(t, 0)
	first := debitLine(5)
	first.Evidence = LineEvidence{ID: "B1", Text: "a fee"}
	second := revised(first, LineDecided, booking(BookDebit, 5, "fee"))
	m.refused(m.b.CheckLine(second), "InvalidTransition other_revision")
	m.store(first)
	m.refused(m.b.CheckLine(first), "InvalidTransition other_revision")
	if n, _ := restored(t, m.b).Line(first.Key()); n.Evidence != first.Evidence {
		t.Errorf("the undecided line has the evidence %+v", n.Evidence)
	}
	m.store(second)
	m.refused(m.b.CheckLine(second), "InvalidTransition other_revision")
	if n, _ := restored(t, m.b).Line(first.Key()); n.Revision != 2 || n.Evidence != (LineEvidence{ID: "B1"}) {
		t.Errorf("the decided line is %+v", n)
	}
}

func TestReferenceHasOneLineInEachDirection(t *testing.T) {
	m := found(t, 0)
	first := m.store(debitLine(5, booking(BookPaid, 5, "wire 1")))
	second := debitLine(6, booking(BookNotedOut, 6, "WIRE  1"))
	m.refused(m.b.CheckLine(second), "InvalidTransition has_line")
	m.refused(m.b.CheckLine(debitLine(2, booking(BookPaid, 1, "a"), booking(BookDebit, 1, "A"))), "InvalidTransition has_line")
	m.store(debitLine(2, booking(BookNotedOut, 1, ""), booking(BookNotedOut, 1, "")))
	m.store(debitLine(3, booking(BookNotedOut, 8, ""), booking(BookFailed, 5, "wire 1")))

	m.b = restored(t, m.b)
	m.refused(m.b.CheckLine(second), "InvalidTransition has_line")
	m.store(revised(first, LineVoid))
	m.store(second)
	if n, _ := m.b.LineOf(BookPaid, "wire 1"); n.Key() != second.Key() {
		t.Errorf("the freed reference has the line %q", n.Key())
	}
}

func TestUndecidedDebitHoldsBackPayouts(t *testing.T) {
	const held = "InvalidTransition held_back"
	for name, test := range map[string]struct {
		change func(*Line)
		want   string
	}{
		"its amount":      {func(*Line) {}, held},
		"its account":     {func(n *Line) { n.Accounts, n.Amount = []AccountID{Payer("city"), Provider("sun")}, units(11) }, held},
		"another amount":  {func(n *Line) { n.Amount = units(11) }, "accepted"},
		"another account": {func(n *Line) { n.Accounts = []AccountID{Treasury} }, "accepted"},
		"a credit":        {func(n *Line) { n.Credit = true }, "accepted"},
		"a void line":     {func(n *Line) { n.State = LineVoid }, "accepted"},
	} {
		t.Run(name, func(t *testing.T) {
			m := found(t, 0)
			id, n := m.request("w", 10), debitLine(10)
			m.earn(10)
			m.refused(m.b.SetPayoutAddress(Provider("sun"), "IBAN"), "accepted")
			test.change(&n)
			m.store(n)
			m.refused(refusalOf(m.b.Copy().Recall(m.l.Copy(), m.c, "sun", id, Provider("sun"))), test.want)
			m.refused(refusalOf(m.b.Payout(m.c, "ann,ben", id, "wire 1")), test.want)
			m.refused(refusalOf(m.b.PayOutAtOnce(m.l, m.c, "ann,ben", idOf("at once"), Provider("sun"), units(10), "IBAN", "wire 2")), test.want)
			m.checkInvariants()
		})
	}
}

func TestPayByLine(t *testing.T) {
	m := found(t, 0)
	pay := func(id ID, reference, want string) {
		t.Helper()
		m.refused(refusalOf(m.b.PayByLine(m.l, m.c, "ann,ben", id, reference)), want)
	}
	sent, failed, requested := m.send("wire 1", 1), m.send("wire 2", 20), m.request("by hand", 300)
	m.must(m.b.RecordPayout(m.l, m.c, "ann,ben", failed, "wire 2", Failed))
	m.store(debitLine(300))
	m.refused(m.b.Pause(ScopeAll), "accepted")

	pay(idOf("nothing"), "wire 3", "NotFound withdrawal")
	pay(sent, "wire 3", "InvalidTransition other_reference")
	pay(failed, "wire 2", "InvalidTransition used")
	pay(requested, "wire 1", "InvalidTransition used")
	m.holds(map[AccountID]uint64{Leaving: 321})
	for range 2 { // the second time changes nothing
		pay(sent, "WIRE 1", "accepted")
		pay(failed, "wire 3", "accepted")
		pay(requested, "wire 4", "accepted")
		m.holds(map[AccountID]uint64{Leaving: 0, External(Asset): 0})
	}
	pay(failed, "wire 2", "InvalidTransition paid")
	m.checkInvariants()
}

func TestDropDebitKeepsTheOtherBookings(t *testing.T) {
	m := found(t, 0)
	paid, deposit := booking(BookPaid, 700, "wire 1"), booking(BookDeposit, 5, "rest")
	n := m.store(debitLine(710, paid, booking(BookDebit, 15, "fee"), deposit))
	before := m.b.Copy()
	for _, reference := range []string{"wire 1", "rest", "unknown", ""} {
		if _, dropped := m.b.DropDebit(reference); dropped {
			t.Errorf("%q is dropped, and is no debit", reference)
		}
	}
	m.b.DropDebit("FEE")
	got, _ := restored(t, m.b).Line(n.Key())
	if got.State != LineUndecided || got.Revision != 2 || !slices.Equal(got.Bookings, []Booking{paid, deposit}) {
		t.Errorf("the line is %+v", got)
	}
	if _, linked := m.b.LineOf(BookDebit, "fee"); linked {
		t.Error("the dropped reference still has a line")
	}
	if old, _ := before.Line(n.Key()); old.Bookings[1].Reference != "fee" {
		t.Errorf("a copy of the book has changed to %+v", old)
	}
}

func TestLinesAreListedInOrder(t *testing.T) {
	m := found(t, 0)
	var keys []string
	for _, n := range []Line{debitLine(1), debitLine(2, booking(BookNotedOut, 2, "")), debitLine(3), debitLine(4, booking(BookNotedOut, 4, ""))} {
		m.store(n)
		keys = append(keys, n.Key())
	}
	for i, after := range append([]string{""}, keys...) {
		var page []string
		m.b.Lines(after, func(n Line) bool {
			page = append(page, n.Key())
			return len(page) < 3
		})
		if want := keys[i:min(i+3, len(keys))]; !slices.Equal(page, want) {
			t.Errorf("after %q: %q, want %q", after, page, want)
		}
	}
}

// A full table still lets the admins change and decide lines, and a vetoed debit is never lost.
func TestUndecidedLinesAreLimited(t *testing.T) {
	m := found(t, 0)
	for amount := range uint64(MaxUndecided) {
		m.store(debitLine(1 + amount))
	}
	const full = "LimitExceeded undecided_lines"
	fee := m.store(debitLine(5_000, booking(BookDebit, 5_000, "fee")))
	m.refused(m.b.CheckLine(debitLine(6_000)), full)
	m.refused(m.b.CheckLine(revised(fee, LineUndecided)), full)
	m.store(revised(debitLine(1), LineUndecided))

	m.b.DropDebit("fee")
	if m.b = restored(t, m.b); m.b.undecided.Len() != MaxUndecided+1 {
		t.Errorf("%d lines are undecided", m.b.undecided.Len())
	}
	m.store(revised(debitLine(2), LineVoid))
	m.refused(m.b.CheckLine(debitLine(6_000)), full)
	m.store(revised(debitLine(3), LineVoid))
	m.store(debitLine(6_000))
}

// A line that the book has forgotten would be booked a second time. So it stays refused, whichever lines are the
// oldest later on.
func TestForgottenLinesAreRefused(t *testing.T) {
	m := found(t, 0)
	lineOf := func(day string, bookings ...Booking) Line {
		n := debitLine(5, bookings...)
		n.Day = day
		return n
	}
	noted := booking(BookNotedOut, 5, "")
	late := m.store(lineOf("2020-01-01"))
	oldest := m.store(lineOf("2020-01-02", booking(BookDebit, 5, "fee")))
	n := lineOf("2020-01-04", noted)
	for ; m.b.lines.Len() < KeptLines; n.Number++ {
		m.b.PutLine(n)
	}
	if err := m.b.Copy().Load(lineRow(tagLine, n)); err == nil || !strings.Contains(err.Error(), "keeps no such line") {
		t.Errorf("a row too many: %v", err)
	}
	m.store(n)
	_, known := m.b.Line(oldest.Key())
	if _, linked := m.b.links.Get(oldest.Bookings[0].link()); known || linked || m.b.lines.Len() != KeptLines {
		t.Fatalf("the book has %d lines, the oldest one: %v, and its reference: %v", m.b.lines.Len(), known, linked)
	}
	m.refused(m.b.CheckLine(oldest), "LimitExceeded lines")

	m.store(revised(n, LineUndecided))
	m.store(revised(late, LineDecided, noted))
	m.refused(m.b.CheckLine(oldest), "LimitExceeded lines")
	m.store(lineOf("2020-01-03", noted)) // the book now forgets the line that was decided late
	m.refused(m.b.CheckLine(oldest), "LimitExceeded lines")

	m.b.lines = EmptyBook().lines // loading all of them would take a second
	m.refused(restored(t, m.b).CheckLine(oldest), "LimitExceeded lines")
}

func lineRow(tag uint8, n Line) []byte {
	c := new(coder)
	c.Begin(tag)
	c.line(&n)
	return c.Row()
}

// Each row follows a valid one, and is one that no history could write.
func TestDamagedLinesAreRefused(t *testing.T) {
	first, fee := debitLine(5, booking(BookDebit, 5, "fee 1")), booking(BookDebit, 6, "fee 2")
	for name, test := range map[string]struct {
		tag    uint8
		damage func(*Line)
		want   string
	}{
		"nothing":                     {tagLine, func(*Line) {}, ""},
		"decided among the undecided": {tagUndecided, func(*Line) {}, "is not undecided"},
		"undecided among the others":  {tagLine, func(n *Line) { n.State, n.Bookings = LineUndecided, nil }, "do not fit its state"},
		"an unknown state":            {tagLine, func(n *Line) { n.State = "closed" }, "do not fit its state"},
		"decided without bookings":    {tagLine, func(n *Line) { n.Bookings = nil }, "do not fit its state"},
		"void with money":             {tagLine, func(n *Line) { n.State = LineVoid }, "do not fit its state"},
		"another sum":                 {tagLine, func(n *Line) { n.Amount = units(7) }, "do not fit its state"},
		"decided with a text":         {tagLine, func(n *Line) { n.Evidence.Text = "a fee" }, "keeps no such line"},
		"no revision":                 {tagLine, func(n *Line) { n.Revision = 0 }, "there twice"},
		"in both tables":              {tagUndecided, func(n *Line) { *n = debitLine(5) }, "there twice"},
		"a reference of another line": {tagLine, func(n *Line) { n.Bookings[0].Reference = "FEE 1" }, "there twice"},
		"an earlier day":              {tagLine, func(n *Line) { n.Day = "2027-01-30" }, "out of order"},
	} {
		b, n := EmptyBook(), debitLine(6, fee)
		if err := b.Load(lineRow(tagLine, first)); err != nil {
			t.Fatal(err)
		}
		test.damage(&n)
		got := ""
		if err := b.Load(lineRow(test.tag, n)); err != nil {
			got = err.Error()
		}
		if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
	if EmptyBook().Load([]byte{tagForgottenLine, 0, 0}) == nil {
		t.Error("the book has forgotten a line without a key")
	}
	whole := lineRow(tagLine, first)
	for length := range whole {
		if EmptyBook().Load(whole[:length]) == nil {
			t.Errorf("the first %d of %d bytes are a line", length, len(whole))
		}
	}
}
