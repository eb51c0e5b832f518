package matching

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/treasury"
)

// is reports whether a payout has a state.
func (r *Record) is(state treasury.WithdrawalState) bool { return r.State == state.String() }

// underWay reports whether a payout waits for its result.
func (r *Record) underWay() bool { return r.is(treasury.Sent) || r.is(treasury.Unknown) }

// story is what a file says of one payout.
type story struct {
	payout    *Record
	events    []*Result // debits, and credits that bring it back
	rejection *Result
	hold      *Result
	disturbed bool // a movement that is or may be about it needs a decision

	debit, back *Result // the last of each, also if it needs a decision
	out         int     // debits less returns
	fees        []*Result
}

func (m *matcher) storyOf(p *Record) *story {
	if m.stories[p] == nil {
		m.stories[p] = &story{payout: p}
		m.taken[p] = true
	}
	return m.stories[p]
}

// add adds a debit or a return.
func (s *story) add(r *Result) {
	r.about = append(r.about, s.payout)
	s.out -= r.Amount.Sign()
	if r.Amount.Sign() == debit {
		s.debit = r
	} else {
		s.back = r
	}
	if r.Outcome == Open {
		s.disturbed = true
	} else {
		s.events = append(s.events, r)
	}
}

// findPayouts finds the movements and rejections that are about payouts, and concludes on each payout.
func (m *matcher) findPayouts() {
	m.findReported()
	unlinked := m.linkByReference()
	m.findReturns(unlinked)
	m.findRepeats(unlinked)
	var list []*story
	for _, p := range m.payouts {
		if s := m.stories[p]; s != nil {
			list = append(list, s)
			m.conclude(s)
		}
	}
	for withheld := true; withheld; { // a sum can join several payouts
		withheld = false
		for _, s := range list {
			withheld = s.withhold() || withheld
		}
	}
	for _, r := range m.results {
		r.finishPayouts()
	}
}

// finishPayouts completes the outcome of a movement, once each of its payouts has added to it.
func (r *Result) finishPayouts() {
	if r.Outcome == Open && r.choices != nil {
		r.Next = strings.Join(r.choices, "\n")
	}
	if r.Outcome == 0 && r.Amount.Sign() == 0 {
		r.settle(Before, "the report names each of its transfers", "")
	}
	isReturnOfSum := r.isReturn && r.rest == nil && r.Records != nil
	if isReturnOfSum && sumOf(r.Records).Cmp(r.Amount) != 0 { // only some of its payouts have a deposit
		r.Records, r.Likely = nil, false
	}
}

// note gives a movement an outcome, unless another of its payouts gave it one that weighs more.
func (r *Result) note(outcome Outcome, reason, next string) {
	if weight := []Outcome{0, Foreign, Before, Now, Open}; slices.Index(weight, outcome) > slices.Index(weight, r.Outcome) {
		r.settle(outcome, reason, next)
	}
}

// conclude decides what to record of a payout. Debits and returns take turns, and the last one counts.
func (m *matcher) conclude(s *story) {
	p := s.payout
	var paid, back *Result // the debit that stands or stood last, and the return after it
	for _, r := range s.events {
		switch {
		case r.Amount.Sign() == credit && back != nil:
			r.note(Open, "the statement has the return of this payout twice", "ask the bank\n"+m.ifOther(r))
		case r.Amount.Sign() == credit:
			back = r
		case paid != nil && back == nil:
			r.note(Open, "the statement has this payout twice", "ask the bank")
		case paid == nil && back != nil && back.Date.Equal(r.Date) && (back.Returned != "" || !p.Booked()):
			if paid = r; back.Returned == "" { // the order within a day is not certain, and only a reversal is booked again
				r.note(Open, "the bank took a debit of this payout back, on the day of this one", "download a statement that begins before the first debit")
			}
		default:
			if back != nil {
				back.note(Foreign, "the bank took its debit back, and booked it again", "")
			}
			if paid != nil {
				paid.note(Foreign, "the bank took this debit back, and booked it again", "")
				paid.cancel(back)
			}
			paid, back = r, nil
		}
	}
	if paid != nil && back != nil && paid.Copies > back.Copies && back.Returned == "" && p.underWay() {
		paid.note(Open, bookedAgain, oneStatement)
	}
	if paid != nil && back == nil && !m.checkRecipient(paid, p) {
		return
	}
	if paid != nil && back == nil && m.bookedDebit(p) != nil {
		m.concludeBooked(paid, m.bookedDebit(p))
		return
	}
	if paid != nil && paid.rest == nil {
		paid.Records = append(paid.Records, p)
	}
	m.concludeReport(s, paid != nil && back == nil)
	switch {
	case back != nil:
		m.concludeReturned(back, p)
		if p.is(treasury.Failed) && back.rest == nil {
			back.Returns = append(back.Returns, p)
		}
		outcome := Before
		if p.underWay() {
			outcome = back.Outcome
		}
		if paid != nil {
			paid.note(outcome, "a payout that came back: see the movement with the return", "")
		}
	case paid != nil:
		m.concludePaid(paid, p)
	}
}

// concludeBooked lets a debit in the books stand for the line of a failed payout.
func (m *matcher) concludeBooked(r *Result, booked *Record) {
	m.taken[booked] = true
	r.note(Before, "a payout that came back, recorded as a debit of "+booked.Account+owedBy(booked), "")
	if r.rest == nil {
		r.Records = append(r.Records, booked)
	} else {
		r.withRest = booked
	}
}

func (m *matcher) concludePaid(r *Result, p *Record) {
	late := r.Date.After(p.At.Add(24 * time.Hour))
	switch {
	case p.underWay() && (r.Batch || r.Amount.CmpAbs(p.Amount) != 0):
		r.change(p, treasury.Paid, "the results of its payouts are not recorded", fromFile)
	case p.underWay():
		r.change(p, treasury.Paid, "its result is not recorded", resultCommand(p, treasury.Paid))
	case p.isOwed() && p.isDebit():
		r.note(Before, "recorded as a debit"+owedBy(p), "")
	case p.isOwed():
		r.note(Before, "recorded as lost"+owedBy(p), "")
	case p.Booked() && late:
		r.note(Open, fmt.Sprintf("the payout %q was recorded as paid on %s, before this debit", p.Reference, day(p.At)), "ask the bank whether it paid twice")
	case p.Booked():
		r.note(Before, "recorded as paid before", "")
	case p.Repeated != "" && !late:
		r.note(Before, "recorded as failed, and paid again with the reference "+p.Repeated+": it must come back", "")
	default:
		r.note(Open, "a payout that is recorded as failed: it must come back", "download a statement that has its return. If the bank has paid it, record a new reference and the result paid, and make no transfer")
	}
}

const fromFile = "tallyvault treasury record-payout --statement FILE --post"

func (m *matcher) concludeReturned(r *Result, p *Record) {
	next := resultCommand(p, treasury.Failed)
	if r.Amount.CmpAbs(p.Amount) != 0 {
		next = fromFile
	}
	switch {
	case p.isOwed():
		r.note(Open, "the payout came back, but "+p.Account+" owes it", "delete that record: "+m.lostCommand(p, treasury.Failed))
	case p.Booked():
		m.cameBackLate(r, p)
	case !p.underWay() && m.stories[p].debit == nil:
		r.note(Before, fmt.Sprintf("the payout %q that came back, recorded as failed", p.Reference), "")
	case !p.underWay():
		r.note(Before, "a payout that came back, recorded as failed", "")
	case p.is(treasury.Unknown) && !m.RecordLost && slices.ContainsFunc(m.results, func(other *Result) bool { return other.lost != "" && other.Amount.Cmp(p.Amount) == 0 }):
		r.note(Open, "the payout came back, but one of the transfers without a record may have repeated it", "record this, and then that one: "+next)
	case r.Unsigned:
		r.note(Open, "it has the reference and the amount of a payout, but the file does not show whether money came in or went out",
			"if it came back: "+next+"\nif it went out: download a statement with signs or balances")
	case !r.isReturn:
		r.note(Open, "it has the reference and the amount of a payout, but the bank does not say that this is a return",
			"if it came back: "+next+"\n"+m.ifOther(r))
	default:
		r.change(p, treasury.Failed, "the payout came back"+r.because(), next)
	}
}

// cameBackLate finds the deposit of a payout that came back after it was recorded as paid, or asks for one.
func (m *matcher) cameBackLate(r *Result, p *Record) {
	if d := m.returnDeposit(r, p); d != nil {
		m.taken[d] = true
		m.holders[d] = r
		r.Records = append(r.Records, d)
		if d.Waits != "" {
			r.note(Before, "waits for signatures", "tallyvault command approve "+phrase.Quote(d.Waits))
		}
		r.note(Before, fmt.Sprintf("recorded before, for %s, as the return of %q", d.Account, p.Reference), "")
		return
	}
	command := m.returnCommand(r, p)
	for _, d := range m.byAmount[r.Amount.String()] {
		if !m.taken[d] && d.Account == holderOf(p.Account) && !d.At.Before(p.At) && !m.returnsOther(d, p) {
			m.taken[d], r.Records, r.Likely = true, []*Record{d}, true
			r.note(Open, d.perhaps(), "if it is other money: "+command)
			return
		}
	}
	owner := p.Party
	if holderOf(p.Account) != p.Account {
		owner = "the treasury"
	}
	reason := "the payout came back" + r.because() + " after it was recorded as paid, so the money belongs to " + owner + " again"
	r.choices = append(r.choices, command)
	if charge := new(big.Int).Sub(new(big.Int).Abs(p.Amount), r.Amount); charge.Sign() > 0 {
		reason += "; it is " + m.amount(charge) + " less than was paid"
		r.choices = append(r.choices, m.ifOther(r))
	}
	r.note(Open, reason, "")
}

// returnsOther reports whether a deposit names another payout than p as the one that came back.
func (m *matcher) returnsOther(d, p *Record) bool {
	reference, returns := claim.TakenBack(d.Reference)
	named := m.named[debit][reference]
	return returns && named != nil && named != p
}

// change notes a result that is to be recorded, unless a command with a result of that payout waits for signatures.
func (r *Result) change(p *Record, state treasury.WithdrawalState, reason, next string) {
	if i := slices.IndexFunc(p.Proposals, func(w Proposal) bool { return w.State != state.String() }); i >= 0 {
		r.note(Open, fmt.Sprintf("the payout %q is %s, but ANOTHER result waits for signatures: %s", p.Reference, state, p.Proposals[i].State),
			"its author takes it back: tallyvault command decline "+phrase.Quote(p.Proposals[i].Command)+" --reason TEXT")
		return
	}
	if len(p.Proposals) > 0 {
		r.note(Before, "its result waits for signatures", "tallyvault command approve "+phrase.Quote(p.Proposals[0].Command))
		return
	}
	r.Changes = append(r.Changes, Change{p, state})
	r.note(Now, reason, next)
}

// withhold keeps everything about a payout from being recorded while one of its movements needs a decision. It reports
// whether that changes an outcome.
func (s *story) withhold() (changed bool) {
	all := slices.Clone(s.events)
	if s.rejection != nil {
		all = append(all, s.rejection)
	}
	if !s.disturbed && !slices.ContainsFunc(all, func(r *Result) bool { return r.Outcome == Open }) {
		return false
	}
	for _, r := range all {
		if r.Changes = nil; r.Outcome == Now {
			r.settle(Open, fmt.Sprintf("another movement of the payout %q needs a decision first", s.payout.Reference), "")
			changed = true
		}
	}
	return changed
}

func resultCommand(p *Record, state treasury.WithdrawalState) string {
	return fmt.Sprintf("tallyvault treasury record-payout %s --reference %s --result %s --post", phrase.Quote(cmp.Or(p.Withdrawal, "WITHDRAWAL")), phrase.Quote(p.Reference), phrase.Quote(state.String()))
}
