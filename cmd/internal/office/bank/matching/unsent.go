package matching

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// indexOpen indexes the payments that somebody may have made in online banking, without their reference.
func (m *matcher) indexOpen() {
	m.unsent, m.recipients = map[string][]*Record{}, index{records: map[string][]*Record{}}
	underWay := slices.DeleteFunc(slices.Clone(m.payouts), func(p *Record) bool { return !p.underWay() })
	for i, p := range slices.Concat(m.Unsent, underWay) {
		if payouts.IsCorrection(p.Payee) {
			continue
		}
		if i < len(m.Unsent) {
			m.unsent[p.Amount.String()] = append(m.unsent[p.Amount.String()], p)
		}
		name, _, _ := strings.Cut(p.Payee, ",")
		for _, key := range []string{ibanOf(p.Payee), name, strings.TrimPrefix(p.Account, string(treasury.PayeeAccount("")))} {
			m.recipients.add(m.recipients.records, key, p)
		}
	}
}

// openTo returns the open payments whose recipient a debit mentions, by her IBAN or her name.
func (m *matcher) openTo(r *Result) []*Record {
	if r.openTo == nil {
		found, _ := m.recipients.find(append([]string{r.IBAN, r.Party}, r.Texts...))
		r.openTo = new(distinct(found[:min(len(found), compared)]))
	}
	return *r.openTo
}

func distinct(list []*Record) []*Record {
	return words.Each(words.GroupBy(list, func(p *Record) *Record { return p }), func(same []*Record) *Record { return same[0] })
}

// recipientOf returns a text that is equal for debits to one recipient. It is empty if the statement names none.
func (m *matcher) recipientOf(r *Result) string {
	if open := m.openTo(r); len(open) > 0 {
		return open[0].Account
	}
	return cmp.Or(r.IBAN, bare(r.Party))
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
	if slices.Contains(m.owners[r.IBAN], p.Account) {
		return true
	}
	if named := m.openTo(r); len(named) > 0 {
		return slices.ContainsFunc(named, func(open *Record) bool { return open.Account == p.Account })
	}
	return !differ(r.IBAN, ibanOf(p.Payee))
}

// askAboutOpen asks whether a debit pays one of some open payments. Until then, a file for the bank would pay it again.
func (m *matcher) askAboutOpen(r *Result, reason string, choices []string) {
	if owner := m.ownerOf(r); owner != "" && m.RecordLost {
		choices = append(slices.Clone(choices), "if the recovery has lost its record: "+m.lostCommand(r.asLost(owner), treasury.Paid))
	}
	r.choices = choices
	r.settle(Open, reason, strings.Join(choices, "\n")+"\n"+m.ifAnotherDebit(r))
}

// askAboutOtherAmount asks about a debit that mentions the recipient of an open payment with another amount. A name can
// be there by chance, so the payments with its amount are choices too.
func (m *matcher) askAboutOtherAmount(r *Result) {
	if len(m.openTo(r)) == 0 {
		return
	}
	open := m.payableBy(r, m.openTo(r))
	if r.IBAN == "" {
		open = append(open, slices.DeleteFunc(slices.Clone(m.unsent[r.Amount.String()]), func(p *Record) bool { return m.mayReach(r, p) })...)
	}
	if len(open) > 0 {
		m.askAboutOpen(r, "perhaps it pays some or all of "+m.describeOpen(open[0]), m.choicesFor(r, open))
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

// askAboutRest asks what becomes of a payout that the admins have recorded for a smaller debit.
func (m *matcher) askAboutRest(r *Result, p *Record) {
	rest := m.amount(new(big.Int).Sub(r.Amount, p.Amount))
	r.settle(Open, fmt.Sprintf("it pays a part of %s, and %s are missing", m.describeOpen(p), rest), strings.Join([]string{
		"if the rest is owed, transfer it by hand unless that is done, and give one statement with all parts",
		"if it is not owed: " + resultCommand(p, treasury.Failed),
		"and: tallyvault treasury recall " + phrase.Quote(p.Withdrawal) + " --post",
		"and: " + m.debitCommand(holderOf(p.Account), r.Amount, r.feeReference, "paid to "+p.Account),
	}, "\n"))
}
