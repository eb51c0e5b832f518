package matching

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// A link is how well a reversal fits a credit of its amount.
type link int

const (
	contradicted link = iota
	byAmount
	byParty
	byAccount
	byText
	byReference
)

func same(a, b string) bool { return a != "" && strings.EqualFold(a, b) }

func differ(a, b string) bool { return a != "" && b != "" && !strings.EqualFold(a, b) }

// linkOf compares a reversal with a credit in the file. mentioned are the deposits that its texts name.
func linkOf(reversal, c *Result, mentioned []*Record) link {
	switch {
	case differ(reversal.account, c.account):
		return contradicted
	case slices.ContainsFunc(c.References, func(own string) bool {
		return slices.Contains(reversal.References, own) && (reversal.Reversal || len(own) > shortReference || reversal.Date.Equal(c.Date)) || len(own) > shortReference && strings.Contains(reversal.Text, own)
	}):
		return byReference
	case len(c.Records) == 1 && len(c.Records[0].Reference) > shortReference && slices.Contains(mentioned, c.Records[0]):
		return byReference
	case same(reversal.Order, c.Order) || same(reversal.Text, c.Text) && !differ(reversal.Order, c.Order):
		return byText
	case same(reversal.account, c.account):
		return byAccount
	case same(reversal.Party, c.Party):
		return byParty
	case differ(reversal.Order, c.Order):
		return contradicted
	}
	return byAmount
}

// netReversals finds what each reversal takes back, in the order of the file. It returns those that need a decision.
func (m *matcher) netReversals() holds {
	standing := map[string][]*Result{} // earlier movements that nothing has taken back, by amount
	held := holds{}
	for _, r := range m.results {
		opposite := new(big.Int).Neg(r.Amount).String()
		switch {
		case r.Outcome == 0 && r.Amount.Sign() == credit && r.Reversal:
			standing[opposite] = m.takeDebitBack(r, standing[opposite])
		case r.Outcome == 0 && r.Amount.Sign() == debit && r.feeOf == nil:
			if standing[opposite] = m.takeCreditBack(r, standing[opposite], held); r.Outcome == 0 && r.reverses == nil {
				standing[r.Amount.String()] = append(standing[r.Amount.String()], r)
			}
		case r.Outcome == 0 || r.Income:
			standing[r.Amount.String()] = append(standing[r.Amount.String()], r)
		}
	}
	return held
}

// holdCredits keeps credits from being recorded while a reversal that may belong to them needs a decision.
func (m *matcher) holdCredits(held holds) {
	m.findDecidedReversals()
	for _, r := range m.unclear {
		if r.Outcome == 0 && (r.Reversal || r.account != "") {
			m.askAboutReversal(r)
			held.earlier(r)
		}
	}
	for _, r := range m.pending(credit) {
		if reversal := held.on(r); reversal != nil && r.reversed == nil {
			r.Income = true
			r.settle(Open, fmt.Sprintf("it may belong to the reversal of %s on %s, which needs a decision first", m.amount(reversal.Amount), day(reversal.Date)), m.ifOther(r))
		}
	}
}

// askAboutReversal asks for a decision on a debit that takes a credit back, and does not say which.
func (m *matcher) askAboutReversal(r *Result) {
	reason := "the bank took back a credit" + r.because()
	if r.hasNoCredit {
		r.settle(Open, reason+" that is neither in this file nor in the books with this amount",
			"if it is recorded, "+correctIt+"; else download a statement that has both\n"+m.ifAnotherDebit(r))
		return
	}
	r.settle(Open, reason+", and does not say which one of this amount", "ask the bank. If it is recorded, "+correctIt+"\n"+m.ifAnotherDebit(r))
}

// takeDebitBack nets a credit with the last debit of its amount that is no payout, and returns the other debits.
func (m *matcher) takeDebitBack(r *Result, debits []*Result) []*Result {
	if len(debits) == 0 {
		r.settle(Open, fmt.Sprintf("a transfer came back%s, and the bank does not say which one", r.because()),
			"if it is no fee, record it as failed. Find it by its amount: tallyvault treasury withdrawals\n"+m.ifOther(r))
		return nil
	}
	original := debits[len(debits)-1]
	original.settle(Foreign, "the bank took it back on "+day(r.Date), "")
	r.settle(Foreign, "it takes back the debit of "+day(original.Date), "")
	r.cancel(original)
	return debits[:len(debits)-1]
}

func (r *Result) because() string {
	if r.Returned == "" {
		return ""
	}
	return " (" + r.Returned + ")"
}

// takeCreditBack finds the credit or the deposit that a debit takes back, and returns the other credits.
func (m *matcher) takeCreditBack(r *Result, credits []*Result, held holds) []*Result {
	mentioned, _ := m.depositIndex.find(r.Texts)
	if m.correctedInPart(r, mentioned) {
		return credits
	}
	best, at, rivals := contradicted, -1, 0
	for i := len(credits) - 1; i >= max(0, len(credits)-compared) && best != byReference; i-- {
		switch l := linkOf(r, credits[i], mentioned); {
		case l > best:
			best, at, rivals = l, i, 0
		case l == best && l > contradicted && credits[i].account != credits[at].account:
			rivals++
		}
	}
	d, known := m.depositTakenBack(r, mentioned)
	// Netting a part of a sum would record the other parts alone, so it takes more than an equal amount and account.
	weak := best < byText && at >= 0 && credits[at].Sum != nil && credits[at].Outcome == 0
	switch sure := max(best, known); {
	case sure < byAccount && !r.Reversal && r.account == "":
		m.unclear = append(m.unclear, r)
	case known > best && known >= byAccount:
		m.taken[d] = true
		m.depositReversed(r, d, held)
	case !weak && (best >= byAccount || best > contradicted && rivals == 0 && known == contradicted && (r.Reversal || best == byParty)):
		c := credits[at]
		if c.reversed, r.reverses = r, c; c.Outcome != 0 && !m.handOver(c) {
			m.closePair(r)
			if r.Outcome == Open {
				held.again(r, c.Records[0])
			}
		}
		return slices.Delete(credits, at, at+1)
	default:
		r.hasNoCredit = sure == contradicted
		m.unclear = append(m.unclear, r)
	}
	return credits
}

// correctedInPart reports whether a debit takes back a part of a deposit that it names, and that is recorded.
func (m *matcher) correctedInPart(r *Result, mentioned []*Record) bool {
	for _, d := range mentioned {
		if list := m.corrected(d); len(list) > 0 && !m.taken[list[0]] && sumOf(list).Cmp(r.Amount) == 0 && d.Amount.CmpAbs(r.Amount) != 0 {
			m.depositReversed(r, d, holds{})
			return true
		}
	}
	return false
}

// handOver lets the deposit of a credit that was taken back stand for another one with the same reference. It reports
// whether there is one.
func (m *matcher) handOver(c *Result) bool {
	if len(c.Records) != 1 {
		return false
	}
	d := c.Records[0]
	for _, heir := range m.results {
		if heir.Outcome != 0 || heir.reversed != nil || !fits(d, heir) {
			continue
		}
		m.taken[d] = false
		m.claimDated(heir)
		if m.claimPlain(heir); m.taken[d] {
			c.Outcome, c.Records = 0, nil
			return true
		}
		m.taken[d] = true
	}
	return false
}

// depositTakenBack returns the deposit that fits a reversal best, among those that stand for no movement of the file.
func (m *matcher) depositTakenBack(r *Result, mentioned []*Record) (found *Record, best link) {
	candidates, corrected := m.byAmount[new(big.Int).Neg(r.Amount).String()], false
	for _, d := range slices.Concat(mentioned, candidates[max(0, len(candidates)-compared):]) {
		if !m.mayBeTakenBack(d) || d.Amount.CmpAbs(r.Amount) != 0 || differ(r.account, d.Account) {
			continue
		}
		correction, l := append(m.corrected(d), nil)[0], byAmount
		switch {
		case correction != nil && !inTime(correction, r) && !slices.Contains(mentioned, d):
			continue
		case slices.Contains(mentioned, d) && (r.Reversal || len(d.Reference) > shortReference):
			l = byReference
		case r.account != "" || correction != nil && r.Reversal:
			l = byAccount
		case d.At.Before(r.Date.Add(-nearby)):
			continue
		}
		if l > best || l == best && (correction != nil || !corrected) {
			found, best, corrected = d, l, correction != nil
		}
	}
	return found, best
}

// A movement that files have more often than its reversal is a copy, or was booked again with its reference.
const (
	bookedAgain  = "the files have it more often than its reversal, so the bank may have booked it again"
	oneStatement = "download the statement (camt.053) of that day"
)

// closePair gives a reversal its outcome, once it is known whether its credit is recorded.
func (m *matcher) closePair(r *Result) {
	switch c := r.reverses; {
	case len(c.Records) > 0:
		m.depositReversed(r, c.Records[0], holds{})
	case c.Outcome == 0 && c.Copies > r.Copies:
		c.settle(Open, bookedAgain, oneStatement)
		r.settle(Open, "it takes back the credit of "+day(c.Date)+", which needs a decision", "")
	case c.Outcome == 0:
		c.settle(Foreign, "the bank took it back on "+day(r.Date), "")
		r.settle(Foreign, "it takes back the credit of "+day(c.Date)+", which is not recorded", "")
		r.cancel(c)
	default:
		r.settle(Open, "it takes back the credit of "+day(c.Date)+", which needs a decision", "if that is recorded, "+correctIt)
	}
}

// depositReversed gives its outcome to the reversal of a deposit.
func (m *matcher) depositReversed(r *Result, d *Record, held holds) {
	r.takesBack = d
	done := m.corrected(d)
	if sumOf(done).Cmp(r.Amount) == 0 {
		for _, correction := range done {
			m.taken[correction] = true
		}
		r.Records = done
		r.settle(Before, fmt.Sprintf("it takes back the deposit %q, which is corrected%s", d.Reference, owedBy(done[0])), "")
		return
	}
	r.settle(Open, fmt.Sprintf("the bank took back the deposit %q of %s", d.Reference, d.Party), reverseCommand(d.Reference))
	begun := m.begun(d)
	if len(done) > 0 {
		r.Reason, r.Next = r.Reason+", of which "+m.amount(new(big.Int).Neg(sumOf(done)))+" are corrected", correctIt
	}
	if i := slices.IndexFunc(begun, (*Record).underWay); i >= 0 {
		r.Next = resultCommand(begun[i], treasury.Paid)
	}
	if d.Waits != "" {
		r.Next = "do not approve it: tallyvault command decline " + phrase.Quote(d.Waits) + " --reason TEXT"
	}
	held.again(r, d)
}

// holds are reversals that need a decision, by what they have in common with the credits that must wait for it.
type holds map[string]*Result

// again holds the credits that may repeat a deposit which the books still have.
func (h holds) again(reversal *Result, d *Record) {
	h["again "+d.Account+" "+d.Amount.String()] = reversal
}

// earlier holds the credits that a reversal may take back, as a whole or in part.
func (h holds) earlier(reversal *Result) {
	for _, key := range append(traits(reversal), "amount "+new(big.Int).Neg(reversal.Amount).String()) {
		h[key] = reversal
	}
}

func traits(r *Result) []string {
	keys := []string{"account " + r.account, "order " + r.Order}
	for _, reference := range slices.Concat(r.References, r.SumReferences()) {
		keys = append(keys, "reference "+reference)
	}
	return slices.DeleteFunc(keys, func(key string) bool { return strings.HasSuffix(key, " ") })
}

// on returns the reversal for which a credit must wait, or nil.
func (h holds) on(c *Result) *Result {
	if reversal := h["again "+c.account+" "+c.Amount.String()]; reversal != nil {
		return reversal
	}
	keys := append(traits(c), "amount "+c.Amount.String())
	if c.Sum != nil {
		keys = append(keys, "amount "+c.Sum.Amount.String())
	}
	for _, key := range keys {
		reversal := h[key]
		if reversal != nil && !c.Date.After(reversal.Date) && !differ(reversal.account, c.account) {
			return reversal
		}
	}
	return nil
}
