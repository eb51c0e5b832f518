package matching

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// openPayments has the payments that somebody may have made in online banking, without their reference.
type openPayments struct {
	unsent      map[string][]*Record // by amount
	byRecipient map[string][]*Record // by the keys of [recipientKeys]; these include payouts under way
}

func (m *matcher) indexOpen() openPayments {
	x := openPayments{unsent: map[string][]*Record{}, byRecipient: map[string][]*Record{}}
	underWay := slices.DeleteFunc(slices.Clone(m.payouts), func(p *Record) bool { return !p.underWay() })
	for i, p := range slices.Concat(m.Unsent, underWay) {
		if payouts.IsCorrection(p.Payee) {
			continue
		}
		if i < len(m.Unsent) {
			x.unsent[p.Amount.String()] = append(x.unsent[p.Amount.String()], p)
		}
		for _, key := range recipientKeys(p) {
			x.byRecipient[key] = append(x.byRecipient[key], p)
		}
	}
	return x
}

// recipientKeys returns the IBAN and the name in the address of a payment, as far as it has them.
func recipientKeys(p *Record) []string {
	name, _, _ := strings.Cut(p.Payee, ",")
	return slices.DeleteFunc([]string{ibanOf(p.Payee), bare(name)}, func(key string) bool { return key == "" })
}

// recipientKey returns the IBAN to which a debit went, or else the name, or "".
func (r *Result) recipientKey() string {
	if r.IBAN != "" {
		return r.IBAN
	}
	return bare(r.Party)
}

// payableBy returns those of some open payments that the day and the recipient of a debit do not rule out.
func (m *matcher) payableBy(r *Result, list []*Record) (possible []*Record) {
	for _, p := range list[:min(len(list), compared)] {
		if !m.taken[p] && !r.Date.Before(p.At.Add(-nearby)) && m.mayReach(r, p) {
			possible = append(possible, p)
		}
	}
	return possible
}

// mayReach reports whether a debit can have gone to the recipient of a payment, who may have several bank accounts.
func (m *matcher) mayReach(r *Result, p *Record) bool {
	if !differ(r.IBAN, ibanOf(p.Payee)) || slices.Contains(m.owners[r.IBAN], p.Account) {
		return true
	}
	return slices.Contains(recipientKeys(p), bare(r.Party))
}

// askAboutOpen asks whether a debit pays one of some open payments. Until then, a file for the bank would pay it again.
func (m *matcher) askAboutOpen(r *Result, reason string, choices []string) {
	if owner := m.ownerOf(r); owner != "" && m.RecordLost {
		choices = append(slices.Clone(choices), "if the recovery has lost its record: "+m.lostCommand(r.asLost(owner), treasury.Paid))
	}
	r.choices = choices
	r.settle(Open, reason, strings.Join(choices, "\n")+"\n"+m.ifAnotherDebit(r))
}

// askAboutOtherAmount asks about a debit to the recipient of an open payment with another amount.
func (m *matcher) askAboutOtherAmount(r *Result) {
	if open := m.payableBy(r, m.open.byRecipient[r.recipientKey()]); len(open) > 0 {
		reason := "it went to the recipient of " + m.describeOpen(open[0]) + ": it may be a part of that, or include it"
		m.askAboutOpen(r, reason, m.choicesFor(r, open))
	}
}

func (m *matcher) describeOpen(p *Record) string {
	if p.underWay() && p.Reference != "" {
		return fmt.Sprintf("the payout %q to %s, whose result is not recorded", p.Reference, p.Party)
	}
	return fmt.Sprintf("the payment %.12s of %s to %s, which still waits for its transfer", p.Withdrawal, m.amount(new(big.Int).Abs(p.Amount)), p.Party)
}

// choicesFor returns, for each of some open payments, the step that records a debit as its transfer.
func (m *matcher) choicesFor(r *Result, open []*Record) (choices []string) {
	for _, p := range open[:min(len(open), listed)] {
		choices = append(choices, m.ifItPays(r, p))
	}
	if more := len(open) - listed; more > 0 {
		choices = append(choices, fmt.Sprintf("for the other %d, take the ID from: tallyvault treasury withdrawals", more))
	}
	return choices
}

func (m *matcher) ifItPays(r *Result, p *Record) string {
	if p.underWay() && p.Reference != "" {
		return fmt.Sprintf("if all of %q is paid: %s", p.Reference, resultCommand(p, treasury.Paid))
	}
	made := Record{Withdrawal: p.Withdrawal, Reference: m.newDebitReference(r.identified(m.transferFamily(r)))}
	choice := fmt.Sprintf("if it pays %.12s to %s", p.Withdrawal, p.Party)
	payout := fmt.Sprintf("tallyvault treasury payout %s --reference %s --post", phrase.Quote(p.Withdrawal), phrase.Quote(made.Reference))
	switch {
	case p.underWay():
		return choice + ": " + resultCommand(&made, treasury.Paid)
	case !p.is(treasury.Requested) && !p.is(treasury.Failed):
		return choice + ", run this as soon as that is final, and record the statement again: " + payout
	}
	return choice + ", run this before the next file for the bank, and record the statement again: " + payout
}

// transferFamily returns the beginning of the reference for a payout that is recorded after its debit.
func (m *matcher) transferFamily(r *Result) string {
	return payouts.MadeOn + day(r.Date) + " " + m.unsigned(r.Amount)
}

// findMade gives each debit the payouts that the admins have recorded for it afterwards. It then counts as naming them.
func (m *matcher) findMade() {
	for _, find := range []func(*Result, string) *Record{m.exactRecord, m.likeRecord} {
		for _, r := range m.pending(debit) {
			for sumOf(r.made).CmpAbs(r.Amount) < 0 {
				p := find(r, m.transferFamily(r))
				if p == nil {
					break
				}
				m.taken[p] = true
				r.made = append(r.made, p)
			}
		}
	}
}
