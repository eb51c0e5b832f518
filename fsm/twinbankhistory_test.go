package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// Seeded histories with takes and statements among all older commands agree with the slow twins after every entry.
func TestRules4AgreeWithTwins(t *testing.T) {
	seen, ran := map[string]int{}, 0
	for _, seed := range testrun.Histories(t, *histories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			ran++
			h := newHistory(t, seed, seen)
			h.raise()
			h.activate(rules4)
			h.decide(&Deposit{Account: "provider/sunny", Asset: "BLOCK", Amount: amount(1_000), Reference: "advance"})
			for range 250 {
				h.step()
			}
			h.checkReplay()
		})
	}
	for _, situation := range []string{
		"notice taken", "a transfer is taken over", "InvalidTransition taken", "InvalidTransition held_back", "a line is undecided", "a line is decided",
		"a line is void", "a line has another revision", "a reference has another line", "a refused line is stored",
		"the debit of a line is vetoed", "the debit of a line is lapsed", "the debit of a line is replaced", "the debit of a line is dropped",
		"paid by a line after requested", "paid by a line after sent", "paid by a line after unknown", "paid by a line after failed",
		"paid by a line after paid", "failed by a line after sent", "failed by a line after unknown",
	} {
		if seen[situation] == 0 && ran >= fullHistories {
			t.Errorf("no history reached this: %s", situation)
		}
	}
	t.Log(seen)
}

// bankActs returns the acts of rules 4, and more of the payouts that they are about.
func (h *history) bankActs() []func() {
	return []func(){h.take, h.take, h.take, h.take, h.record, h.record, h.record, h.record, h.record, h.record, h.replaceDebit, h.payOut, h.payOut, h.payOut}
}

// transfer draws a withdrawal in one of the states, or the zero value.
func (h *history) transfer(states ...string) (Identity, twinTransfer) {
	ids := slices.SortedFunc(maps.Keys(h.bank.transfers), func(a, b Identity) int { return bytes.Compare(a[:], b[:]) })
	id := pick(h, slices.DeleteFunc(ids, func(id Identity) bool { return !slices.Contains(states, h.bank.transfers[id].state) })...)
	return id, h.bank.transfers[id]
}

// payOut sends a withdrawal that waits, or else requests one.
func (h *history) payOut() {
	id, p := h.transfer("requested", "failed")
	if p.state == "" {
		h.withdraw()
		return
	}
	reference := h.reference()
	h.submit(h.signed(&Payout{Withdrawal: id, Reference: reference}), func(Outcome) { h.admins.taken[strings.ToLower(reference)] = true })
}

func (h *history) take() {
	who, b := pick(h, h.admins.able(twinAdmins)...), &TakeTransfers{Document: pick(h, "file 1", "file 2")}
	for range 1 + h.IntN(2) {
		_, p := h.transfer("sent", pick(h, "sent", "sent", "sent", "failed", "unknown"))
		b.References = append(b.References, strings.ToUpper(cmp.Or(p.reference, "none")))
		b.Replaces = pick(h, nil, &p.take, &Take{"alice", "file 1"})
	}
	want := h.bank.take(who, b, func(account string) bool {
		owes := slices.ContainsFunc(slices.Collect(maps.Values(h.receipts.owed)), func(debt string) bool { return strings.HasPrefix(debt, account+" ") })
		return h.m.View().RecoveryPaused() || (owes && !strings.HasPrefix(account, "payee/"))
	})
	if o := h.single(who, b); want != (o.Refusal == nil) {
		h.t.Fatalf("%+v by %s: %v; the twin accepts it: %v", b, who, o.Refusal, want)
	}
}

// record sends a statement with up to three lines. Some have the amounts of the history's withdrawals.
func (h *history) record() {
	b := &RecordStatement{BankAccount: giro}
	for _, i := range h.Perm(3)[h.IntN(3):] {
		b.Lines = append(b.Lines, h.line([]uint64{7, 11, 31}[i]))
	}
	h.decide(b)
}

// line draws a line that mostly has the next revision. Its bookings share neither a reference nor a withdrawal.
func (h *history) line(units uint64) StatementLine {
	l := StatementLine{
		Day: bankDay, Credit: h.IntN(3) == 0, Amount: amount(units), Number: pick[uint32](h, 0, 0, 1), Void: h.IntN(8) == 0, Text: "a line",
		Accounts: strings.Fields(pick(h, "", "treasury", "treasury", "treasury", "treasury", "provider/sunny", "treasury payer/city")),
	}
	if l.Credit {
		l.Number = h.Uint32N(20) // these hold nothing back, so many may stay undecided
	}
	l.Seen = h.bank.lines[twinLineID{l.Credit, units, l.Number}].revision + pick[uint32](h, 0, 0, 0, 0, 0, 0, 0, 1)
	for _, draw := range []func() Booking{h.resultBooking, h.moneyBooking, h.moneyBooking} {
		k := draw()
		if h.IntN(2) == 0 && !slices.ContainsFunc(l.Bookings, func(other Booking) bool { return strings.EqualFold(other.Reference, k.Reference) }) {
			l.Bookings = append(l.Bookings, k)
		}
	}
	return withRest(l, !l.Void && h.IntN(8) > 0)
}

// moneyBooking draws a deposit, a debit or a noted booking. Each account has an amount of its own that no other act
// has, so no debit replaces an owed one. The payer owes hers for a long time.
func (h *history) moneyBooking() Booking {
	k := booking(pick(h, "deposit", "debit", "debit", "noted_in", "noted_out"), 3, h.reference())
	if k.Kind != "deposit" && h.IntN(3) == 0 { // a noted booking may name an account too, and changes nothing there
		k.Account, k.Amount = "payer/village", amount(505)
	}
	return k
}

// resultBooking draws the result of a withdrawal, mostly with its terms.
func (h *history) resultBooking() Booking {
	id, p := h.transfer(pick(h, "requested", "sent", "sent", "failed", "paid"), "unknown")
	if p.state == "" {
		return h.moneyBooking()
	}
	k := Booking{Kind: pick(h, "paid", "failed"), Amount: amount(p.amount), Reference: h.reference(), Account: p.account, Withdrawal: id}
	if p.reference != "" && p.state != "failed" {
		k.Reference = strings.ToUpper(p.reference)
	}
	switch h.IntN(16) {
	case 0:
		k.Amount = k.Amount.Add64(1)
	case 1:
		k.Account = "payer/village"
	case 2:
		k.Reference = h.reference()
	}
	return k
}

// replaceDebit sends the command debit for one that waits, with its amount or another one.
func (h *history) replaceDebit() {
	if c := pick(h, h.admins.waiting...); c.Command != nil && c.Type == TypeDebit {
		b := *c.Body().(*Debit)
		b.Amount = b.Amount.Add64(pick[uint64](h, 0, 1_000))
		h.decide(&b)
	}
}
