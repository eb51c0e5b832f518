package accounting

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/bankstatement"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// returned matches texts of banks for a transfer that came back.
var returned = regexp.MustCompile(`(?i)return|reject|refund|retour|rück|ruck|rueck|unzustellbar|devolu|storno|payout`)

// explain explains a movement that the books of the period do not have under its reference, and proposes
// the next step. It proposes to record money only if no record can be about the same money. The transfer
// is one that probably is the same, with another reference.
func (m *matching) explain(movement bankstatement.Movement, list []candidate) (reason, next string, same *Transfer) {
	again := false
	for _, c := range list {
		switch t := c.transfers[0]; {
		case c.sum.CmpAbs(movement.Amount) != 0:
		case c.sum.Cmp(movement.Amount) == 0 && t.State == cameIn && m.found[t]:
			again = true
		case c.sum.Cmp(movement.Amount) != 0 && t.recorded() && m.near(movement.Date, movement.Amount, (*Transfer).recorded) != nil: // its return is recorded
		default:
			reason, next = m.explainMentioned(movement, c)
			return reason, next, nil
		}
	}
	if t := m.near(movement.Date, movement.Amount, (*Transfer).recorded); t != nil {
		m.found[t] = true
		return fmt.Sprintf("perhaps it is recorded: receipt %s of %s has the same amount for %s, with the reference %q", t.Receipt, day(t.At), t.Party, t.Reference), t.lookup(), t
	}
	if t := m.payoutLike(movement); t != nil {
		if movement.Amount.Sign() < 0 {
			return fmt.Sprintf("perhaps it is the payout %q to %s, whose result is not recorded", t.Reference, t.Party), m.result(t, treasury.Paid), nil
		}
		m.back[t] = true
		reason, next = m.cameBack(movement, t)
		return fmt.Sprintf("perhaps it is the payout %q: %s", t.Reference, reason), next, nil
	}
	switch {
	case again:
		return "its reference and amount are recorded once, and the statement has them twice", "if it is another payment: " + m.deposit("ACCOUNT", movement, "REFERENCE"), nil
	case len(list) > 0:
		t := list[0].transfers[0]
		return fmt.Sprintf("the books have another amount for %q, %s", t.Reference, m.money.Amount(list[0].sum.String())), t.lookup(), nil
	case movement.Amount.Sign() < 0:
		return "money went out, and no payout has its reference: a fee of the bank, or a payment past the ledger", "", nil
	}
	return "no deposit has its reference or amount", m.deposit("ACCOUNT", movement, "REFERENCE"), nil
}

// payoutLike returns an open payout with the amount of a movement without its reference: one that left the
// account, or came back.
func (m *matching) payoutLike(movement bankstatement.Movement) *Transfer {
	if movement.Amount.Sign() < 0 {
		return m.near(movement.Date, movement.Amount, func(t *Transfer) bool {
			return !m.back[t] && !t.recorded() && t.State != treasury.Failed.String()
		})
	}
	if !movement.Returned && !returned.MatchString(strings.Join(movement.Texts, " ")) {
		return nil
	}
	for _, t := range m.transfers { // also one that was found: it went out before it came back
		if isReturn(movement, candidate{sum: t.minor}) && !m.back[t] && t.At.Sub(movement.Date).Abs() <= nearby {
			return t
		}
	}
	return nil
}

// explainMentioned explains a movement whose reference and amount are known.
func (m *matching) explainMentioned(movement bankstatement.Movement, c candidate) (reason, next string) {
	t := c.transfers[0]
	switch {
	case isReturn(movement, c) && len(c.transfers) > 1:
		return fmt.Sprintf("a file of %d payouts came back", len(c.transfers)), "tallyvault treasury record-payout --camt FILE --post"
	case isReturn(movement, c):
		return m.cameBack(movement, t)
	case c.sum.Cmp(movement.Amount) != 0:
		return fmt.Sprintf("the bank took back the deposit %q of %s", t.Reference, t.Party), "see \"Correct a deposit\" in runbooks/accounting.md"
	case m.found[t]:
		return "the statement has this payout twice", "ask the bank"
	case m.back[t]:
		return "a payout that came back: see the movement with the return", ""
	case t.State == treasury.Failed.String():
		return "a payout that is recorded as failed: it must come back", ""
	case len(c.transfers) > 1 && !t.recorded():
		return fmt.Sprintf("the results of its %d payouts are not recorded", len(c.transfers)), "tallyvault treasury record-payout --camt FILE --post"
	case !t.recorded():
		return "its result is not recorded", m.result(t, treasury.Paid)
	}
	return "it was recorded on " + day(t.At) + ", in another period", ""
}

// cameBack explains a payout that came back. It is never paid.
func (m *matching) cameBack(movement bankstatement.Movement, t *Transfer) (reason, next string) {
	switch t.State {
	case treasury.Failed.String():
		return "a payout that came back, recorded as failed", ""
	case treasury.Paid.String():
		owner := t.account
		if treasury.AccountID(owner).IsPayee() {
			owner = string(treasury.Treasury)
		}
		return "the payout came back after it was recorded as paid, so the money belongs to " + t.Party + " again", m.deposit(owner, movement, returnOf(t))
	}
	return "the payout came back", m.result(t, treasury.Failed)
}

// returnOf returns the reference with which the return of a paid payout is deposited. The cluster accepts it
// once.
func returnOf(t *Transfer) string { return "return of " + t.Reference }

func (m *matching) deposit(account string, movement bankstatement.Movement, reference string) string {
	if movement.BankID != "" {
		reference = movement.BankID
	}
	return fmt.Sprintf("tallyvault deposit --account %s --amount %s --reference %s --post", phrase.Quote(account), phrase.Quote(m.number(movement.Amount)), phrase.Quote(reference))
}

func (m *matching) result(t *Transfer, result treasury.WithdrawalState) string {
	return fmt.Sprintf("tallyvault treasury record-payout %s --reference %s --result %s --post", phrase.Quote(t.payout), phrase.Quote(t.Reference), result)
}
