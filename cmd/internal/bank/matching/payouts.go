package matching

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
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
	disturbed bool // a movement with its reference needs a decision
}

// findPayouts finds the movements and rejections that are about payouts, and concludes on each payout.
func (m *matcher) findPayouts() {
	stories, linked, debited := map[*Record]*story{}, map[*Result]bool{}, map[string][]*Record{}
	of := func(p *Record) *story {
		if stories[p] == nil {
			stories[p], m.taken[p] = &story{payout: p}, true
		}
		return stories[p]
	}
	for _, r := range m.pending(0) {
		for _, p := range m.rejected(r) {
			if s := of(p); s.rejection == nil {
				s.rejection = r
			}
		}
	}
	unpaid := func(p *Record) bool {
		return !p.Booked() && !p.underWay() || stories[p] != nil && stories[p].rejection != nil
	}
	for _, r := range m.results {
		if r.Outcome != 0 || r.Amount.Sign() == 0 {
			continue
		}
		list := m.payoutsOf(r, unpaid)
		for _, reference := range r.References { // a reversal may have nothing but the reference of its debit
			if key := reference + " " + new(big.Int).Abs(r.Amount).String(); r.Amount.Sign() == debit {
				debited[key] = list
			} else if list == nil && r.Outcome == 0 && r.account == "" {
				list = debited[key]
			}
		}
		for _, p := range list {
			if s := of(p); r.Outcome == Open {
				s.disturbed = true
			} else {
				s.events, linked[r] = append(s.events, r), true
			}
		}
	}
	for _, r := range m.pending(credit) {
		if linked[r] {
			continue
		}
		if p := m.guessReturn(r, stories); p != nil {
			of(p).disturbed = true
		}
	}
	var list []*story
	for _, p := range m.payouts {
		if s := stories[p]; s != nil {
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
	for _, r := range m.pending(0) {
		r.settle(Before, "the report names each of its transfers", "")
	}
}

// rejected returns the payouts that a rejection names.
func (m *matcher) rejected(r *Result) []*Record {
	list := m.payoutIndex.records[bare(r.Order)]
	if r.Batch {
		list = m.payoutIndex.files[bare(r.File)]
	}
	switch {
	case len(list) > 0:
	case payouts.Mentioned(r.Order+" "+r.File) != "":
		r.lost = payouts.Mentioned(r.Order)
		r.settle(Open, "the bank has rejected a transfer of this program"+r.because()+", and no payout has its reference",
			"ask the bank which transfers it means, and record each result: tallyvault treasury record-payout --help")
	default:
		r.settle(Foreign, "the bank has rejected a transfer, and no payout has its reference", "")
	}
	return list
}

// payoutsOf returns the payouts that a movement names: one, or those of a file that the bank books as one sum. If
// the amounts differ, the movement needs a decision.
func (m *matcher) payoutsOf(r *Result, unpaid func(*Record) bool) []*Record {
	named, files := m.payoutIndex.find(r.Texts)
	if exact := m.payoutIndex.records[bare(r.Order)]; exact != nil {
		named = exact
	}
	own := payouts.Mentioned(r.Order + " " + strings.Join(r.Texts, " "))
	single, cut := payouts.IsReference(own), false
	if len(named) == 0 && !single {
		var cutFiles [][]*Record
		named, cutFiles = m.payoutIndex.findCut(r, own)
		files, cut = append(files, cutFiles...), len(named)+len(cutFiles) > 0
	}
	var candidates [][]*Record
	for _, p := range named {
		candidates = append(candidates, []*Record{p})
	}
	if r.Batch || cut || len(named) == 0 && !single { // a lost transfer is not the sum of the others in its file
		for _, file := range files {
			candidates = append(candidates, file, slices.DeleteFunc(slices.Clone(file), unpaid))
		}
	}
	fitting := slices.DeleteFunc(slices.Clone(candidates), func(list []*Record) bool { return sumOf(list).CmpAbs(r.Amount) != 0 })
	if cut && slices.ContainsFunc(fitting, func(list []*Record) bool { return !slices.Equal(list, fitting[0]) }) {
		return r.ambiguous(slices.Concat(fitting...))
	}
	if len(fitting) > 0 {
		return fitting[0]
	}
	switch {
	case cut && len(named) > 1:
		return r.ambiguous(named)
	case len(candidates) > 0 && (own != "" || r.Amount.Sign() == debit && len(candidates[0][0].Reference) > shortReference || r.Reversal && r.Amount.Sign() == credit):
		return m.otherAmount(r, candidates[0])
	case own != "" && r.Amount.Sign() == credit:
		r.lost = own
		r.settle(Open, "it may be the transfer "+own+" that came back, and the cluster has no record of that", "ask the bank; it is no deposit")
	case own != "":
		r.lost = own
		r.settle(Open, noRecord, "")
	}
	return nil
}

// ambiguous asks for a decision on a movement whose cut reference fits several payouts.
func (r *Result) ambiguous(list []*Record) []*Record {
	r.settle(Open, fmt.Sprintf("its reference is cut, and fits several payouts, such as %q and %q", list[0].Reference, list[len(list)-1].Reference),
		"download a statement with the whole references, such as camt.053, or record each result: tallyvault treasury record-payout --help")
	return list
}

// otherAmount asks for a decision on a movement with the reference of payouts and another amount, unless the
// admins have recorded its result. The rest is then a fee.
func (m *matcher) otherAmount(r *Result, list []*Record) []*Record {
	p, name, result := list[0], list[0].Reference, treasury.Paid
	if len(list) > 1 {
		name = m.fileOf(p)
	}
	if r.Amount.Sign() == credit {
		result = treasury.Failed
	}
	rest := new(big.Int).Sub(r.Amount, new(big.Int).Mul(p.Amount, big.NewInt(int64(-r.Amount.Sign()))))
	switch fee := len(list) == 1 && rest.Sign() < 0; {
	case fee && p.is(result):
		r.rest, r.withRest = rest, p
	case fee && p.Booked() && r.Amount.Sign() == credit: // a return less a charge, which gets a deposit like any other
	case fee && p.underWay():
		r.settle(Open, fmt.Sprintf("the books have another amount for %q, %s", name, m.amount(p.Amount)), "if the bank took the difference as a fee: "+resultCommand(p, result))
	default:
		r.settle(Open, fmt.Sprintf("the books have another amount for %q, %s", name, m.amount(sumOf(list))), p.Lookup())
	}
	return list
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
			r.note(Open, "the statement has the return of this payout twice", "ask the bank")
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
	if paid != nil && paid.rest == nil {
		paid.Records = append(paid.Records, p)
	}
	switch {
	case s.rejection != nil && (paid == nil || back != nil):
		m.concludeRejected(s.rejection, p)
	case s.rejection != nil:
		s.rejection.note(Open, "the bank has rejected the payout "+p.Reference+", and has debited it too", "ask the bank")
	}
	switch {
	case back != nil:
		m.concludeReturned(back, p)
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
		if m.claim(r, returnOf+p.Reference, sameAmount) {
			r.Income = false
			return
		}
		if r.Amount.CmpAbs(p.Amount) > 0 {
			r.note(Open, "a file of payouts came back after they were recorded as paid", "record a deposit for each of them")
			return
		}
		m.cameBackLate(r, p)
	case !p.underWay():
		r.note(Before, "a payout that came back, recorded as failed", "")
	case p.is(treasury.Unknown) && !m.RecordLost && slices.ContainsFunc(m.results, func(other *Result) bool { return other.lost != "" && other.Amount.Cmp(p.Amount) == 0 }):
		r.note(Open, "the payout came back, but one of the transfers without a record may have repeated it", "record this, and then that one: "+next)
	case !r.saysBack():
		r.note(Open, "it has the reference and the amount of a payout, but the bank does not say that this is a return", next)
	default:
		r.change(p, treasury.Failed, "the payout came back"+r.because(), next)
	}
}

// cameBackLate asks for a deposit of a payout that came back after it was recorded as paid, unless there may be one.
func (m *matcher) cameBackLate(r *Result, p *Record) {
	owner := holderOf(p.Account)
	command := m.depositCommand(owner, r.Amount, returnOf+p.Reference)
	for _, d := range m.byAmount[r.Amount.String()] {
		if !m.taken[d] && d.Account == owner && !d.At.Before(p.At) {
			m.taken[d], r.Records, r.Likely = true, []*Record{d}, true
			r.note(Open, d.perhaps(), "if it is other money: "+command)
			return
		}
	}
	reason := "the payout came back" + r.because() + " after it was recorded as paid, so the money belongs to " + p.Party + " again"
	if charge := new(big.Int).Sub(new(big.Int).Abs(p.Amount), r.Amount); charge.Sign() > 0 {
		reason += "; it is " + m.amount(charge) + " less than was paid"
	}
	r.note(Open, reason, command)
}

func (m *matcher) concludeRejected(r *Result, p *Record) {
	switch {
	case !p.Booked() && !p.underWay():
		r.note(Before, "a rejected payout, recorded as failed", "")
	case r.Problem != "":
		r.note(Open, r.Problem+r.because(), "ask the bank, or wait for the statement")
	case p.Booked():
		r.note(Open, "the bank has rejected the payout "+p.Reference+", which is recorded as paid", "ask the bank")
	default:
		r.change(p, treasury.Failed, "the bank has rejected it"+r.because(), fromFile)
	}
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
