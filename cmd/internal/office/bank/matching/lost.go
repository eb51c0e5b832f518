package matching

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// noRecord is the reason for the debit of a lost payout.
const noRecord = "this program made the reference, but the cluster has no record of it"

// payoutOf matches the words of this program before the owner of an account, in the text for a recipient.
var payoutOf = lazyregexp.New(`(?i)\bpayout of `)

// namedOwner returns the account that the text of a payout or the reference of a claim names, or "".
func (m *matcher) namedOwner(r *Result) string {
	if name, known := m.Pairs.ClaimOf(payouts.Mentioned(r.Order + " " + r.Text)); known {
		return string(treasury.Provider(name.Provider))
	}
	at := payoutOf.FindStringIndex(r.Text)
	if at == nil {
		return ""
	}
	payer, _ := m.accounts.in("payer/" + r.Text[at[1]:])
	provider, _ := m.accounts.in("provider/" + r.Text[at[1]:])
	if payer != "" && provider != "" { // the text is cut or broken, since a principal has one role
		return ""
	}
	return payer + provider
}

// ownerOf returns the account for which the bank has paid, or "" if the statement is not clear. The text of an invoice
// can name anybody, so it does not count for the IBAN of a payee.
func (m *matcher) ownerOf(r *Result) string {
	named, owners := m.namedOwner(r), m.owners[r.IBAN]
	switch {
	case named == "" && len(owners) == 1:
		return owners[0]
	case slices.ContainsFunc(owners, func(a string) bool { return treasury.AccountID(a).IsPayee() }) && !slices.Contains(owners, named):
		return ""
	}
	return named
}

// addOwner notes that an account is paid to an address.
func (m *matcher) addOwner(account, address string) {
	if iban := ibanOf(address); iban != "" && !slices.Contains(m.owners[iban], account) {
		m.owners[iban] = append(m.owners[iban], account)
	}
}

func ibanOf(address string) string {
	to, _ := sepa.FindRecipient(address) // other addresses cannot be compared
	return to.IBAN
}

// findLost decides on the debits of transfers whose records a recovery has lost.
func (m *matcher) findLost() {
	for _, r := range m.results {
		if r.lost == "" || r.Amount.Sign() != debit {
			continue
		}
		switch others, back := m.relatedTo(r); {
		case r.Batch || !payouts.IsReference(r.lost):
			r.Next = fromNotification
		case others == 1 && back != nil:
			r.settle(Foreign, "a payout without a record that came back on "+day(back.Date)+", so nothing is to be recorded", "")
			back.settle(Foreign, "it brings back the payout of "+day(r.Date)+", which has no record", "")
			r.cancel(back)
		default:
			m.proposeLost(r, others == 0)
		}
	}
}

// relatedTo counts the movements and rejections that may take a lost payout back or repeat it, and returns the one that
// is its return, or nil. A reversal may have nothing but the bank's reference of its debit.
func (m *matcher) relatedTo(r *Result) (others int, back *Result) {
	for _, o := range m.results {
		opposite := o.Amount.Sign() == credit && o.Amount.CmpAbs(r.Amount) == 0
		mayBringBack := opposite && o.Outcome == 0 && !o.namesPayer()
		if o == r || o.lost != r.lost && !mayBringBack {
			continue
		}
		named := o.lost == r.lost || slices.ContainsFunc(o.References, func(own string) bool { return slices.Contains(r.References, own) })
		if others++; named && opposite {
			back = o
		}
	}
	return others, back
}

// proposeLost finds the record for the debit of a lost payout. alone says that no other movement may take it back.
func (m *matcher) proposeLost(r *Result, alone bool) {
	p := &Record{Reference: r.lost, Account: m.ownerOf(r), Amount: r.Amount, Payee: payeeOf(r)}
	r.Next = m.lostCommand(p, treasury.Paid)
	w := m.doubted(r, p.Account)
	switch {
	case !alone:
		r.Reason += ", and another movement may take it back or repeat it"
		return
	case w == nil || payouts.IsClaim(r.lost): // the payment of a claim has no request
	case w.Reference != "":
		r.Next = fmt.Sprintf("it may repeat the payout %q. If the bank has not paid that, this comes first: %s", w.Reference, resultCommand(w, treasury.Failed))
		return
	default:
		asLost := r.Next
		m.taken[w], p = true, &Record{Reference: r.lost, Account: w.Account, Amount: w.Amount, Payee: w.Payee, Withdrawal: w.Withdrawal}
		if r.Next = resultCommand(p, treasury.Paid); r.IBAN == "" || r.IBAN != ibanOf(w.Payee) {
			r.Next = fmt.Sprintf("if it went to %q: %s\notherwise: %s", w.Payee, r.Next, asLost)
			return
		}
	}
	p.Proposals = m.Proposed[normal(r.lost)]
	if r.Lost = p.Account != ""; r.Lost && (m.RecordLost || p.Proposals != nil) {
		r.Outcome, r.Lost = 0, false
		r.change(p, treasury.Paid, "it was lost in a recovery", r.Next)
	}
}

// asLost returns the lost payout for a debit without a reference of this program.
func (r *Result) asLost(owner string) *Record {
	return &Record{Reference: payouts.Encode(cmp.Or(r.Order, r.feeReference)), Account: owner, Amount: r.Amount, Payee: payeeOf(r)}
}

// payeeOf returns the recipient of a debit as an address.
func payeeOf(r *Result) string {
	return cmp.Or(strings.Trim(fmt.Sprintf("%.100s, %s", words.Line(r.Party), r.IBAN), ", "), "not on the statement")
}

// doubted returns a withdrawal that was open at the recovery and that a lost payout may have paid, or nil. It prefers
// one without a reference.
func (m *matcher) doubted(r *Result, account string) *Record {
	for _, w := range slices.Concat(m.Unsent, m.byAmount[r.Amount.String()]) {
		like := w.is(treasury.Unknown) && w.Amount.Cmp(r.Amount) == 0 && !differ(account, w.Account) && !differ(r.IBAN, ibanOf(w.Payee))
		if like && (!m.taken[w] || w.Reference != "" && !m.decided(w)) {
			return w
		}
	}
	return nil
}

// decided reports whether the result of a payout is to be recorded now.
func (m *matcher) decided(p *Record) bool {
	return slices.ContainsFunc(m.results, func(r *Result) bool {
		return slices.ContainsFunc(r.Changes, func(c Change) bool { return c.Payout == p })
	})
}

func (m *matcher) lostCommand(p *Record, state treasury.WithdrawalState) string {
	return fmt.Sprintf("tallyvault treasury record-payout --lost %s --amount %s --payee %s --reference %s --result %s --post",
		phrase.Quote(cmp.Or(p.Account, "ACCOUNT")), phrase.Quote(m.unsigned(p.Amount)), phrase.Quote(p.Payee), phrase.Quote(p.Reference), phrase.Quote(state.String()))
}

// checkRecipient compares the recipient of a debit with that of its payout, and reports whether the books are right.
// A paid record is final, so a deposit and a debit correct it.
func (m *matcher) checkRecipient(r *Result, p *Record) bool {
	var reason string
	switch named := m.namedOwner(r); {
	case p.isDebit() || r.made != nil || r.Batch || r.Amount.CmpAbs(p.Amount) != 0:
		return true
	case differ(r.IBAN, ibanOf(p.Payee)):
		reason = fmt.Sprintf("the bank has paid it to %s, but the record of %s has %s", r.IBAN, p.Account, ibanOf(p.Payee))
	case differ(named, p.Account) && treasury.AccountID(p.Account).Spendable():
		reason = fmt.Sprintf("its text names %s, but the record has %s", named, p.Account)
	default:
		return true
	}
	back, right := m.named[credit][normal(returnOf+p.Reference)], m.named[debit][normal(payouts.CorrectionOf+p.Reference)]
	switch {
	case p.underWay():
		r.note(Open, reason, "ask the bank. If the money has reached its owner: "+resultCommand(p, treasury.Paid))
	case p.isOwed():
		r.note(Open, reason, "delete that record: "+m.lostCommand(p, treasury.Failed))
	case !p.Booked():
		return true
	case back != nil && right != nil && back.Amount.CmpAbs(p.Amount) == 0 && right.Amount.Cmp(p.Amount) == 0:
		m.taken[back], m.taken[right], m.holders[back], r.Records = true, true, r, append(r.Records, back, right)
		return true
	default:
		r.note(Open, reason, "give the money back: "+m.depositCommand(holderOf(p.Account), p.Amount, returnOf+p.Reference)+"\nand debit the account that must bear it: "+
			m.debitCommand(holderOf(cmp.Or(m.ownerOf(r), "ACCOUNT")), p.Amount, payouts.CorrectionOf+p.Reference, "paid to "+cmp.Or(r.IBAN, "its owner")))
	}
	return false
}

func holderOf(account string) string { return string(treasury.AccountID(account).Holder()) }
