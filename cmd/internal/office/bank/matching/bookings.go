package matching

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Finding says what a movement is, as far as that needs no decision.
type Finding struct {
	Bookings []fsm.Booking // none if a person must decide
	Reason   string        // why she must
	// Needs are the movements without whose bookings these would be wrong, such as the return of a debit.
	Needs []*Result
}

func undecided(format string, args ...any) Finding {
	return Finding{Reason: fmt.Sprintf(format, args...)}
}

// Booking returns a booking for an amount of either sign, in minor units.
func Booking(kind treasury.BookingKind, amount *big.Int, reference, account string) fsm.Booking {
	unsigned := new(big.Int).Abs(amount)
	if unsigned.BitLen() > 128 { // the cluster refuses the largest amount too
		return fsm.Booking{Kind: string(kind), Amount: uint128.Max, Reference: payouts.Encode(reference), Account: account}
	}
	return fsm.Booking{Kind: string(kind), Amount: uint128.FromBig(unsigned), Reference: payouts.Encode(reference), Account: account}
}

// Noted returns the booking that changes nothing, for an amount with its sign.
func Noted(amount *big.Int, reference string) fsm.Booking {
	if amount.Sign() == credit {
		return Booking(treasury.BookNotedIn, amount, reference, "")
	}
	return Booking(treasury.BookNotedOut, amount, reference, "")
}

// result returns the booking of a result of the payout, under a reference.
func (r *Record) result(kind treasury.BookingKind, reference string) fsm.Booking {
	k := Booking(kind, r.Amount, reference, r.Account)
	k.Withdrawal, _ = envelope.ParseIdentity(r.Withdrawal) // the form of a booking without one is refused
	return k
}

// Find returns the bookings of a movement that are certain.
func (c Comparison) Find(r *Result) Finding {
	switch {
	case r.cancels != nil && r.Outcome == Foreign && r.cancels.Outcome == Foreign:
		return Finding{Bookings: []fsm.Booking{Noted(r.Amount, "")}, Needs: []*Result{r.cancels}}
	case r.about != nil:
		return c.m.findingOfPayouts(r)
	case r.Outcome == Now && r.Deposit != nil:
		return Finding{Bookings: []fsm.Booking{Booking(treasury.BookDeposit, r.Amount, r.Deposit.Reference, r.Deposit.Account)}}
	case r.Outcome == Before && r.Records != nil:
		return notedRecords(r)
	case c.m.isFee(r):
		return Finding{Bookings: []fsm.Booking{Booking(treasury.BookDebit, r.Amount, r.feeReference, string(treasury.Treasury))}}
	case c.m.isInterest(r):
		return Finding{Bookings: []fsm.Booking{Booking(treasury.BookDeposit, r.Amount, c.m.referenceOf(r), string(treasury.Treasury))}}
	}
	return Finding{Reason: r.Reason}
}

// notedRecords notes the records that an older verb has made for a movement. The parts of a sum may share one.
func notedRecords(r *Result) (f Finding) {
	for _, record := range r.Records {
		switch {
		case record.Waits != "":
			return undecided("its deposit waits for signatures in the command %s", record.Waits)
		case record.Line != "":
			return undecided("its record %q has the line %s", record.Reference, record.Line)
		}
		f.Bookings = append(f.Bookings, Noted(record.Amount, record.Reference))
	}
	return f
}

// findingOfPayouts returns the bookings of a movement that names payouts, or that brings them back.
func (m *matcher) findingOfPayouts(r *Result) (f Finding) {
	for _, p := range r.about {
		part := m.findingOfReturn(r, p)
		if r.Amount.Sign() == debit {
			part = m.findingOfDebit(r, p)
		}
		if part.Bookings == nil {
			return part
		}
		f.Bookings, f.Needs = append(f.Bookings, part.Bookings...), append(f.Needs, part.Needs...)
	}
	if rest := new(big.Int).Sub(r.Amount, Net(f.Bookings)); rest.Sign() != 0 { // an older verb may have recorded a fee
		at := slices.IndexFunc(r.Records, func(other *Record) bool { return other.Amount.Cmp(rest) == 0 && other.Line == "" })
		if at < 0 || r.Outcome != Before {
			return undecided("%s", m.hasOtherAmount(r.about))
		}
		f.Bookings = append(f.Bookings, Noted(rest, r.Records[at].Reference))
	}
	return f
}

func (m *matcher) findingOfDebit(r *Result, p *Record) Finding {
	s, noted := m.stories[p], []fsm.Booking{Noted(p.Amount, p.Reference)}
	switch {
	case p.Line != "":
		return undecided("the payout %q has the line %s already: ask the bank whether it has paid twice", p.Reference, p.Line)
	case r.MayHaveComeBack(p) && s.debit == r && s.out == 1: // its return was recorded first
		return Finding{Bookings: noted}
	case p.BackLine != "" && !p.Booked() && !r.MayHaveComeBack(p):
		return undecided("the payout %q came back before this debit, in the line %s: perhaps somebody has paid it again", p.Reference, p.BackLine)
	case r.changes(p, treasury.Paid):
		return Finding{Bookings: []fsm.Booking{p.result(treasury.BookPaid, p.Reference)}}
	case r.Outcome == Before && m.bookedDebit(p) != nil:
		return notedRecords(&Result{Records: []*Record{m.bookedDebit(p)}})
	case r.Outcome == Before:
		return Finding{Bookings: noted}
	case r.Outcome == Now && s.back != nil:
		return Finding{Bookings: noted, Needs: []*Result{s.back}}
	}
	return Finding{Reason: r.Reason}
}

func (m *matcher) findingOfReturn(r *Result, p *Record) Finding {
	deposit := m.named[credit][normal(returnOf+p.Reference)]
	switch {
	case p.BackLine != "":
		return undecided("the payout %q came back in the line %s already", p.Reference, p.BackLine)
	case deposit != nil && deposit.Line != "":
		return undecided("the payout %q came back in the line %s already", p.Reference, deposit.Line)
	case r.changes(p, treasury.Failed):
		return Finding{Bookings: []fsm.Booking{p.result(treasury.BookFailed, p.Reference)}}
	case r.Outcome == Before && deposit != nil:
		return notedRecords(&Result{Records: []*Record{deposit}})
	case r.Outcome == Before && p.is(treasury.Failed):
		return Finding{Bookings: []fsm.Booking{Noted(new(big.Int).Neg(p.Amount), p.Reference)}}
	case deposit == nil && m.isCertainReturn(r, p):
		return Finding{Bookings: []fsm.Booking{Booking(treasury.BookDeposit, returned(r, p), returnOf+p.Reference, holderOf(p.Account))}}
	}
	return Finding{Reason: r.Reason}
}

// isCertainReturn reports whether a credit brings a paid payout back. After a second debit, it brings that one back.
func (m *matcher) isCertainReturn(r *Result, p *Record) bool {
	s := m.stories[p]
	isOnlyReturn := s.back == r && !s.disturbed && (s.out == -1 || (s.out == 0 && p.Line == ""))
	return p.Booked() && !p.isDebit() && r.isReturn && !r.Likely && !r.Unsigned && isOnlyReturn
}

func (r *Result) changes(p *Record, state treasury.WithdrawalState) bool {
	return r.Outcome == Now && slices.Contains(r.Changes, Change{p, state})
}

// Net returns the money that some bookings bring in, less that which they take out.
func Net(bookings []fsm.Booking) *big.Int {
	sum := new(big.Int)
	for _, k := range bookings {
		if treasury.BookingKind(k.Kind).IsCredit() {
			sum.Add(sum, k.Amount.Big())
		} else {
			sum.Sub(sum, k.Amount.Big())
		}
	}
	return sum
}

var (
	feeWords      = lazyregexp.New(`(?i)\b(fees?|charges?|frais|commissions?|comisi[oó]n|commissioni|spese|kosten|spesen)\b|geb(ü|ue)hr|entgelt|kontof(ü|ue)hrung|abschluss`)
	interestWords = lazyregexp.New(`(?i)\b(interest|int[eé]r[eê]ts|intereses|interessi|rente)\b|zinsen`)
	invoiceWords  = lazyregexp.New(`(?i)invoice|rechnung\b|factu|fattura|reminder|mahn`)
)

// mostFee bounds a fee that needs no decision, in whole units of the currency.
const mostFee = "100"

// looksLikeFee reports whether a debit is probably a fee of the bank: it has no recipient, and no open payment fits it.
// Any other debit may pay an invoice that is proposed later, so it must stay undecided until a person has read it.
func (m *matcher) looksLikeFee(r *Result) bool {
	if r.Outcome != Foreign || r.Amount.Sign() != debit || r.Likely || r.feeReference == "" {
		return false
	}
	if r.feeOf != nil {
		return true
	}
	minor, _ := m.Money.Parse(mostFee) // it is a number
	most, _ := new(big.Int).SetString(minor, 10)
	return r.isOfBank(feeWords) && r.Amount.CmpAbs(most) <= 0
}

// isFee reports whether the treasury pays a fee without a question. If it lacks the money, the admins choose who does.
func (m *matcher) isFee(r *Result) bool {
	return m.looksLikeFee(r) && m.payers[r] == string(treasury.Treasury)
}

// isInterest reports whether the bank itself pays a credit, which nothing else explains.
func (m *matcher) isInterest(r *Result) bool { return r.isUnclaimed && r.isOfBank(interestWords) }

// isOfBank reports whether a movement has no other party, and one of the words that banks use for their own bookings.
func (r *Result) isOfBank(words *lazyregexp.Regexp) bool {
	text := strings.Join(r.Texts, " ")
	return r.IBAN == "" && r.Party == "" && !r.Unsigned && words.MatchString(text) && !invoiceWords.MatchString(text)
}
