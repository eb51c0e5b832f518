package matching

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// findReturns compares the credits that nothing explains with the payouts, by their amounts alone. Such a credit is the
// return of a payout if the admins have recorded that. Until then it needs a decision, and so do those payouts.
func (m *matcher) findReturns(unlinked []*Result) {
	if len(m.payouts) == 0 {
		return
	}
	x := m.outflows()
	for _, r := range unlinked {
		if r.Amount.Sign() == debit {
			m.noteUnnamedDebit(x, r)
		}
		if r.Amount.Sign() != credit || r.namesPayer() && !x.accounts[r.account] {
			continue
		}
		equal := x.withAmount(r)
		beyond := max(0, len(equal)-compared)
		open, decided := m.sortOutflows(r, equal[beyond:])
		if len(open) == 0 && m.decidedFor(r, decided, nil) == nil {
			smaller, decidedSmaller := m.sortOutflows(r, x.above(r))
			open = slices.DeleteFunc(smaller, func(o *outflow) bool { return !o.isUnderWay() && !m.hasFailedSince(r, o) })
			decided = append(decided, decidedSmaller...)
		}
		if len(open)+len(decided) == 0 || m.isMentioned(r) {
			continue
		}
		if o := m.decidedFor(r, decided, open); o != nil {
			m.linkReturn(r, o)
			continue
		}
		decided = slices.DeleteFunc(decided, func(o *outflow) bool { return m.decidedAt(r, o).Before(r.Date.Add(-zones)) })
		if len(open)+len(decided) > 0 {
			m.askAboutReturn(r, open, decided)
			m.doubtEarlier(r, equal[:beyond])
		}
	}
}

// noteUnnamedDebit notes a debit that names nothing, for the outflows with its amount. A paid payout explains it better.
func (m *matcher) noteUnnamedDebit(x outflows, r *Result) {
	list := x.equal[new(big.Int).Neg(r.Amount).String()]
	if len(list) == 0 || r.account != "" {
		return
	}
	if m.near(r, r.Amount, func(p *Record) bool { return !m.taken[p] && p.mayStandFor(r) }) != nil {
		return
	}
	for _, o := range list[max(0, len(list)-compared):] {
		o.hasUnnamedDebit = true
	}
}

// zones is by how much the day of a bank can begin before that of UTC.
const zones = 14 * time.Hour

// hasFailedSince reports whether an outflow without a known debit has failed on the day of a credit, or later.
func (m *matcher) hasFailedSince(r *Result, o *outflow) bool {
	return !o.hasLeft() && !m.decidedAt(r, o).Before(r.Date.Add(-zones))
}

// namesPayer reports whether a credit explains itself: its text names an account, and the bank marks no reversal.
func (r *Result) namesPayer() bool { return !r.Reversal && r.account != "" }

// isMentioned reports whether the text of a credit has the reference of a free deposit with its amount.
func (m *matcher) isMentioned(r *Result) bool {
	mentioned, _ := m.depositIndex.find(r.Texts)
	return !r.Reversal && slices.ContainsFunc(mentioned, func(d *Record) bool {
		return !m.taken[d] && fits(d, r) && len(d.Reference) > shortReference && !isReturnDeposit(d)
	})
}

func isReturnDeposit(d *Record) bool { return strings.HasPrefix(normal(d.name()), returnOf) }

// sortOutflows returns the outflows that a credit may bring back, and those whose return the admins have recorded.
func (m *matcher) sortOutflows(r *Result, list []*outflow) (open, decided []*outflow) {
	namesPayer := r.namesPayer()
	for _, o := range list {
		switch {
		case namesPayer && !slices.Contains(o.accounts(), r.account), !o.isRecent(r):
		case slices.ContainsFunc(o.payouts, m.cameBack): // with an earlier credit
		case o.hasLeft() && !slices.ContainsFunc(o.payouts, func(p *Record) bool { return !m.isBack(r, p) }):
			decided = append(decided, o)
		case namesPayer && o.isPaidTo(r.account):
		default:
			open = append(open, o)
		}
	}
	if len(open) > 0 && m.typedDeposit(r) != nil { // nothing final depends on it, and recording deposits asks
		open = slices.DeleteFunc(open, func(o *outflow) bool { return !o.isUnderWay() })
	}
	return open, decided
}

// typedDeposit returns a deposit that may stand for a credit under a reference that somebody typed, or nil.
func (m *matcher) typedDeposit(r *Result) *Record {
	if r.Reversal {
		return nil
	}
	list := since(m.byAmount[r.Amount.String()], r.Date.Add(-early))
	for _, d := range list[:min(len(list), compared)] {
		if !m.taken[d] && !isReturnDeposit(d) && !derivedForm.MatchString(normal(d.name())) && !m.isReversed(d) {
			return d
		}
	}
	return nil
}

// isBack reports whether the admins have recorded or proposed what follows from the return of a payout.
func (m *matcher) isBack(r *Result, p *Record) bool {
	switch {
	case p.underWay():
		return slices.ContainsFunc(p.Proposals, func(w Proposal) bool { return w.State == treasury.Failed.String() })
	case p.Booked():
		return m.isDebitedTwice(p) || m.returnDeposit(r, p) != nil
	}
	return true
}

// cameBack reports whether the file has a return for each debit of a payout.
func (m *matcher) cameBack(p *Record) bool {
	s := m.stories[p]
	return s != nil && s.back != nil && s.out <= 0
}

func (m *matcher) isDebitedTwice(p *Record) bool { return m.stories[p] != nil && m.stories[p].out > 1 }

// returnDeposit returns the free deposit that gives a paid payout back with the amount of a credit, or nil.
func (m *matcher) returnDeposit(r *Result, p *Record) *Record {
	for _, d := range m.byReference[normal(returnOf+p.Reference)] {
		if !m.taken[d] && d.Amount.Cmp(returned(r, p)) == 0 {
			return d
		}
	}
	return nil
}

// returned returns the part of a credit that belongs to a payout.
func returned(r *Result, p *Record) *big.Int {
	if r.Amount.CmpAbs(p.Amount) > 0 {
		return new(big.Int).Abs(p.Amount)
	}
	return r.Amount
}

// decidedFor returns the outflow whose recorded return is a credit, or nil. A debit in the file proves that. Without
// one, the record may be about an earlier credit, so it must be later than this one and than the results of its rivals.
func (m *matcher) decidedFor(r *Result, decided, rivals []*outflow) *outflow {
	if i := slices.IndexFunc(decided, func(o *outflow) bool { return o.debit != nil }); i >= 0 {
		return decided[i]
	}
	earliest := m.firstDecision(r)
	for _, rival := range rivals {
		if rival.debit != nil && rival.isUnderWay() {
			return nil // it would be recorded as paid, which is final
		}
		if rival.debit == nil {
			earliest = later(earliest, rival.payouts[0].At.Add(time.Millisecond))
		}
	}
	for _, o := range decided {
		hasItsAmount := o.amount.Cmp(r.Amount) == 0 || o.payouts[0].Booked() // the deposit for a paid one has that
		if hasItsAmount && !m.decidedAt(r, o).Before(earliest) {
			return o
		}
	}
	return nil
}

// firstDecision returns the earliest time of a decision on a movement: its day, unless that has not begun in UTC.
func (m *matcher) firstDecision(r *Result) time.Time {
	if r.Date.After(m.Now) {
		return r.Date.Add(-early)
	}
	return r.Date
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// decidedAt returns when the admins recorded the return of an outflow.
func (m *matcher) decidedAt(r *Result, o *outflow) (at time.Time) {
	for _, p := range o.payouts {
		at = later(at, p.At)
		if p.underWay() { // it is proposed
			at = later(at, m.Now)
		}
		if d := m.returnDeposit(r, p); d != nil {
			at = later(at, d.At)
		}
	}
	return at
}

// linkReturn makes a credit the return of an outflow.
func (m *matcher) linkReturn(r *Result, o *outflow) {
	r.isReturn = true
	r.takeRest(o.payouts)
	for _, p := range o.payouts {
		s := m.storyOf(p)
		s.add(r)
		if last := len(s.events) - 1; s.out > 0 && last > 0 { // the bank booked it again after this
			s.events[last-1], s.events[last] = r, s.events[last-1]
		}
	}
}

// listed bounds the payouts or credits that one decision lists with their commands.
const listed = 10

// askAboutReturn asks whether a credit brings one of some outflows back, and keeps these from being recorded as paid.
func (m *matcher) askAboutReturn(r *Result, open, decided []*outflow) {
	slices.Reverse(open) // the latest first
	slices.SortStableFunc(open, func(a, b *outflow) int { return a.rank() - b.rank() })
	for _, o := range open[:min(len(open), listed)] {
		r.choices = append(r.choices, "if it brings back "+m.nameOf(o)+": "+m.outflowCommands(r, o))
	}
	if more := len(open) - listed; more > 0 {
		r.choices = append(r.choices, fmt.Sprintf("for the other %d, take the ID and the reference from: tallyvault treasury withdrawals", more))
	}
	r.choices = append(r.choices, m.ifOther(r))
	if d := m.typedDeposit(r); d != nil && len(open) > 0 && open[0].isUnderWay() {
		r.choices = append(r.choices, fmt.Sprintf("if it is the deposit %q, record each of these payouts as paid: %s", d.Reference, resultCommand(open[0].payouts[0], treasury.Paid)))
	}
	for _, o := range decided[:min(len(decided), listed)] {
		r.choices = append(r.choices, "if it is the recorded return of "+m.nameOf(o)+": "+m.ifRecordedReturn(r, o))
	}
	reason := "perhaps it is " + m.nameOf(slices.Concat(open, decided)[0])
	if len(open) > 1 {
		reason += " or " + phrase.Count(uint64(len(open)-1), "other")
	}
	r.settle(Open, reason+", which came back"+r.because()+": nothing else explains its amount", "")
	for _, o := range open {
		m.doubtOutflow(r, o)
	}
}

// ifRecordedReturn returns the advice for a credit whose decision the file cannot tell from that on an equal one.
// A deposit with the reference of the credit replaces the one that names only the payout.
func (m *matcher) ifRecordedReturn(r *Result, o *outflow) string {
	d := m.returnDeposit(r, o.payouts[0])
	if len(o.payouts) > 1 || d == nil || !sameAmount(d, r) {
		return "give a statement that also has its debit"
	}
	return m.depositCommand(d.Account, r.Amount, m.referenceOf(r)) + "\nand: " + reverseCommand(d.Reference)
}

// rank orders outflows by how likely they are to come back in this file.
func (o *outflow) rank() int {
	switch {
	case o.debit != nil && o.isUnderWay():
		return 0
	case o.debit != nil || o.isUnderWay():
		return 1
	}
	return 2
}

func (m *matcher) nameOf(o *outflow) string {
	p := o.payouts[0]
	if len(o.payouts) > 1 {
		return fmt.Sprintf("the %d payouts of %s", len(o.payouts), m.fileOf(p))
	}
	return "the payout " + p.withRecipient()
}

// withRecipient returns the reference of a payout, its account and its address.
func (r *Record) withRecipient() string {
	text := fmt.Sprintf("%q to %s", r.Reference, r.Party)
	if r.Payee != "" {
		text += fmt.Sprintf(" (%q)", r.Payee)
	}
	return text
}

// doubtEarlier doubts outflows beyond those that a credit was compared with. An earlier credit has doubted a beginning of them.
func (m *matcher) doubtEarlier(r *Result, list []*outflow) {
	for i := len(list) - 1; i >= 0 && !list[i].doubted; i-- {
		m.doubtOutflow(r, list[i])
	}
}

// doubtOutflow keeps the payouts of an outflow from being recorded as paid while a credit needs a decision.
func (m *matcher) doubtOutflow(r *Result, o *outflow) {
	if o.doubted {
		return
	}
	o.doubted = true
	for _, p := range o.payouts {
		s := m.stories[p]
		if s == nil || s.debit == nil || !p.underWay() {
			continue
		}
		s.disturbed = true
		s.debit.settle(Open, fmt.Sprintf("the credit of %s on %s may bring it back, and needs a decision first", m.amount(r.Amount), day(r.Date)), "")
		if len(o.payouts) == 1 && !s.debit.Batch {
			s.debit.Next = "if it came back: " + m.returnCommands(r, o.payouts)
		}
	}
}

// outflowCommands returns the commands that record a credit as the return of an outflow. If the file lacks the debit,
// a result of failed cannot stand for the credit, so one account gets both lines of the bank, which cancel each other.
func (m *matcher) outflowCommands(r *Result, o *outflow) string {
	if o.hasLeft() {
		return m.returnCommands(r, o.payouts)
	}
	var results, debits []string
	own := cmp.Or(r.account, string(treasury.Treasury))
	for _, p := range o.payouts {
		if !m.isBack(r, p) {
			results = append(results, resultCommand(p, treasury.Failed))
		}
		debits = append(debits, m.debitCommand(own, p.Amount, debitOfFailed+p.Reference, "a transfer that came back"))
	}
	back := m.depositCommand(own, r.Amount, m.referenceOf(r))
	return strings.Join(slices.Concat(results, []string{back}, debits), "\nand: ")
}

// returnCommands returns the commands that record a credit as the return of some payouts, one on each line.
func (m *matcher) returnCommands(r *Result, list []*Record) string {
	var commands []string
	for _, p := range list {
		if !m.isBack(r, p) {
			commands = append(commands, m.returnCommand(r, p))
		}
	}
	if refund := new(big.Int).Add(r.Amount, sumOf(list)); refund.Sign() > 0 {
		commands = append(commands, m.refundCommand(list[0], refund))
	}
	return strings.Join(commands, "\nand: ")
}

func (m *matcher) returnCommand(r *Result, p *Record) string {
	switch {
	case p.Booked():
		return m.depositCommand(holderOf(p.Account), returned(r, p), returnOf+p.Reference)
	case m.isDebitedTwice(p): // the second debit stands
		return resultCommand(p, treasury.Paid)
	}
	return resultCommand(p, treasury.Failed)
}
