package treasury

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// Seeded histories with takes and lines agree with the slow twin after every operation.
func TestRules4AgreeWithTwin(t *testing.T) {
	seen, ran := map[string]int{}, 0
	for _, seed := range testrun.Histories(t, *histories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			ran++
			h := newHistory(t, seed, seen)
			h.w.rules2 = true
			for step, activation := 0, h.IntN(40); step < 250; step++ {
				h.w.rules4 = step >= activation
				h.step()
			}
		})
	}
	for _, situation := range []string{
		"a transfer is taken", "a take is repeated", "a transfer is taken over", "a taken transfer is refused", "held back for its account",
		"held back for its amount", "another revision is refused", "a reference has a line", "a debit is dropped", "a line is undecided",
		"a line is decided", "a line is void", "a line pays what is requested", "a line pays what is sent", "a line pays what is failed",
		"a line pays what is unknown", "a line pays what is paid",
	} {
		if seen[situation] == 0 && ran >= fullHistories {
			t.Errorf("no history reached this: %s", situation)
		}
	}
	t.Log(seen)
}

// twinLineID identifies a line. The histories have one day.
type twinLineID struct {
	bank   string
	credit bool
	amount int64
	number uint32
}

type twinLine struct {
	revision uint32
	state    LineState
	accounts []AccountID
	bookings []Booking
}

// banks names the account behind each spelling of the histories.
var banks = map[string]string{"Giro 1": "giro1", "giro-1": "giro1", "Giro 2": "giro2"}

// comesIn has the kinds of bookings that count as money that came in.
var comesIn = map[BookingKind]bool{BookDeposit: true, BookFailed: true, BookNotedIn: true}

func (w *twin) heldBack(p *twinPayment) bool {
	var byAccount, byAmount bool
	for id, n := range w.lines {
		if n.state == LineUndecided && !id.credit {
			byAccount = byAccount || slices.Contains(n.accounts, p.account)
			rest := id.amount
			for _, k := range n.bookings {
				if k.Kind.IsCredit() {
					rest += int64(k.Amount.Lo)
				} else {
					rest -= int64(k.Amount.Lo)
				}
			}
			byAmount = byAmount || ((len(n.accounts) == 0 || len(n.bookings) > 0) && (id.amount == p.amount || rest == p.amount))
		}
	}
	if byAccount {
		w.seen["held back for its account"]++
	} else if byAmount {
		w.seen["held back for its amount"]++
	}
	return byAccount || byAmount
}

// sentUnder returns the sent withdrawal whose latest payout has a reference, or nil.
func (w *twin) sentUnder(reference string) *twinPayment {
	for _, p := range w.withdrawals {
		if p.state == Sent && p.reference == strings.ToLower(reference) {
			return p
		}
	}
	return nil
}

func (w *twin) take(take, replaces Take, references []string) bool {
	for _, reference := range references {
		p := w.sentUnder(reference)
		if p == nil || w.paused || w.owes(p.account) || w.heldBack(p) {
			return false
		}
		if !slices.Contains([]Take{{}, take, replaces}, p.taken) {
			w.seen["a taken transfer is refused"]++
			return false
		}
	}
	for _, reference := range references {
		p := w.sentUnder(reference)
		switch p.taken {
		case Take{}:
			w.seen["a transfer is taken"]++
		case take:
			w.seen["a take is repeated"]++
		default:
			w.seen["a transfer is taken over"]++
		}
		p.taken = take
	}
	return true
}

func (w *twin) putLine(id twinLineID, n twinLine) bool {
	if n.revision != w.lines[id].revision+1 {
		w.seen["another revision is refused"]++
		return false
	}
	next := maps.Clone(w.lines)
	next[id] = n
	linked := map[string]bool{}
	for _, line := range next {
		for _, k := range line.bookings {
			link := fmt.Sprint(comesIn[k.Kind], strings.ToLower(k.Reference))
			if linked[link] {
				w.seen["a reference has a line"]++
				return false
			}
			linked[link] = k.Reference != ""
		}
	}
	w.seen["a line is "+string(n.state)]++
	w.lines = next
	return true
}

// dropDebit takes a debit from its line, also if the line only notes it.
func (w *twin) dropDebit(reference string) bool {
	for id, n := range w.lines {
		rest := slices.DeleteFunc(slices.Clone(n.bookings), func(k Booking) bool {
			return (k.Kind == BookDebit || k.Kind == BookNotedOut) && strings.EqualFold(k.Reference, reference)
		})
		if len(rest) < len(n.bookings) {
			w.seen["a debit is dropped"]++
			w.lines[id] = twinLine{n.revision + 1, LineUndecided, slices.DeleteFunc(slices.Clone(n.accounts), func(a AccountID) bool { return a == Treasury }), rest}
			return true
		}
	}
	return false
}

func (w *twin) payByLine(id ID, reference string) bool {
	p := w.withdrawals[id]
	if p == nil || p.state == Recalled {
		return false
	}
	// After a recovery, the payout of an unknown withdrawal may be lost.
	if needsNew := w.waits(id) || !p.sent; (needsNew && !w.isNew(reference)) || (!needsNew && p.reference != strings.ToLower(reference)) {
		return false
	}
	if w.seen["a line pays what is "+p.state.String()]++; p.state != Paid {
		w.paid(p, reference)
	}
	return true
}

func (w *twin) compareLines(b *Book) {
	w.t.Helper()
	listed := 0
	b.Lines("", func(got Line) bool {
		listed++
		want := w.lines[twinLineID{banks[got.BankAccount], got.Credit, int64(got.Amount.Lo), got.Number}]
		if got.Revision != want.revision || got.State != want.state || !slices.Equal(got.Accounts, want.accounts) || !slices.Equal(got.Bookings, want.bookings) {
			w.t.Fatalf("line %+v, want %+v", got, want)
		}
		return true
	})
	if listed != len(w.lines) {
		w.t.Fatalf("%d lines, want %d", listed, len(w.lines))
	}
}

// take draws few admins and documents, so that takes meet.
func (h *history) take() (bool, *Refusal) {
	takes := []Take{{"ann", "file 1"}, {"ann", "file 2"}, {"ben", "file 1"}}
	take, replaces := oneOf(h, takes...), oneOf(h, append(takes, Take{})...)
	sent := slices.DeleteFunc(h.w.ids(), func(id ID) bool { return h.w.withdrawals[id].state != Sent })
	var references []string
	for range 1 + h.IntN(2) {
		_, reference := h.payment()
		if p := h.w.withdrawals[oneOf(h, sent...)]; p != nil && h.IntN(8) > 0 {
			reference = strings.ToUpper(p.reference)
		}
		references = append(references, reference)
	}
	_, refused := h.b.Take(take, replaces, references)
	return h.w.take(take, replaces, references), refused
}

// lineReference draws one of few references, so that lines share them.
func (h *history) lineReference() string { return fmt.Sprint(oneOf(h, "Part ", "PART "), h.IntN(12)) }

// bookings draws the bookings of a line in a state.
func (h *history) bookings(n Line) []Booking {
	along, against := []BookingKind{BookDebit, BookPaid, BookNotedOut}, []BookingKind{BookDeposit, BookFailed, BookNotedIn}
	if n.Credit {
		along, against = against, along
	}
	extra := oneOf[uint64](h, 0, 0, 3)
	list := []Booking{booking(oneOf(h, along...), extra, h.lineReference()), booking(oneOf(h, against...), extra, h.lineReference())}
	if n.State == LineDecided {
		list[0].Amount = n.Amount.Add64(extra)
	}
	if list[0].Kind.IsNoted() && h.IntN(2) == 0 {
		list[0].Reference = ""
	}
	return slices.DeleteFunc(list, func(k Booking) bool { return k.Amount.IsZero() })
}

// putLine stores a line, without making its bookings. It mostly has the next revision.
func (h *history) putLine() (bool, *Refusal) {
	p, _ := h.payment("", "", Treasury, Provider("sun"), PayeeAccount("acme"))
	n := Line{
		BankAccount: oneOf(h, "Giro 1", "Giro 1", "giro-1", "giro-1", "Giro 2"), Day: "2027-01-31", Credit: h.IntN(4) == 0, Amount: p.units(),
		Number: oneOf[uint32](h, 0, 0, 0, 1), State: oneOf(h, LineUndecided, LineDecided, LineDecided, LineDecided, LineVoid),
	}
	if p.account != "" {
		n.Accounts = []AccountID{p.account, Payer("city")}[:1+h.IntN(2)]
	}
	id := twinLineID{banks[n.BankAccount], n.Credit, p.amount, n.Number}
	n.Revision, n.Bookings = h.w.lines[id].revision+oneOf[uint32](h, 1, 1, 1, 1, 1, 1, 0, 2), h.bookings(n)
	refused := h.b.CheckLine(n)
	if refused == nil {
		h.b.PutLine(n)
	}
	return h.w.putLine(id, twinLine{n.Revision, n.State, n.Accounts, n.Bookings}), refused
}

func (h *history) dropDebit() (bool, *Refusal) {
	reference := h.lineReference()
	_, dropped := h.b.DropDebit(reference)
	return h.w.dropDebit(reference) == dropped, nil
}

func (h *history) payByLine() (bool, *Refusal) {
	id := oneOf(h, h.openWithdrawal(), oneOf(h, h.w.ids()...))
	_, reference := h.payment()
	if p := h.w.withdrawals[id]; p != nil && p.sent && h.IntN(3) > 0 {
		reference = strings.ToUpper(p.reference)
	}
	return h.w.payByLine(id, reference), refusalOf(h.b.PayByLine(h.l, h.c, "ann,ben", id, reference))
}
