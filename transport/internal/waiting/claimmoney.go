package waiting

import (
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

func (s claimStage) account() treasury.AccountID { return treasury.Provider(s.name.Provider) }

// nextPart returns the part after the highest one whose reference the rules would refuse. A debit or a lost payout can
// have used one without being a payment of the claim.
func (s claimStage) nextPart() int {
	highest := 0
	for _, p := range s.money.Payments {
		highest = max(highest, p.Part)
	}
	s.v.Book().References(s.name.ReferencePrefix(), func(reference string, _ *treasury.Withdrawal) bool {
		_, part := claim.PaidBy(s.name.Payer, s.name.Provider, reference)
		highest = max(highest, part)
		return true
	})
	return highest + 1
}

// afterRelease sets the stage of a claim whose money is all released.
func (s claimStage) afterRelease() {
	c := s.c
	failed, hasFailed := s.payment(treasury.Failed)
	sent, isSent := s.payment(treasury.Sent, treasury.Unknown, treasury.Requested)
	switch {
	case hasFailed:
		s.failed(failed)
	case !s.money.Payable.IsZero():
		s.payable()
		if isSent {
			s.add("The bank has not confirmed the transfer %s yet.", sent.Reference)
		}
	case isSent:
		s.set(api.ClaimSent, Admins, RecordStatement(s.v.Rules()), "The bank has not confirmed the transfer %s yet.", sent.Reference)
	case c.Amounts.Paid != "0":
		s.set(api.ClaimPaid, "", "", "The bank has paid %s.", s.amount(c.Amounts.Paid))
	case c.Rehearsal:
		s.set(api.ClaimClosed, "", "", "It was a rehearsal, so no money moved.")
	default:
		s.set(api.ClaimClosed, "", "", "Nothing is to be paid.")
	}
}

// payment returns the claim's first payment in one of some states.
func (s claimStage) payment(states ...treasury.WithdrawalState) (claim.Payment, bool) {
	for _, p := range s.money.Payments {
		if slices.ContainsFunc(states, func(state treasury.WithdrawalState) bool { return state.String() == p.State }) {
			return p, true
		}
	}
	return claim.Payment{}, false
}

// failed sets the stage of a claim with a failed transfer. That is repeated only while it would pay the right amount to
// the right account. Otherwise its recall makes the money payable again.
func (s claimStage) failed(p claim.Payment) {
	provider := s.v.Called(s.name.Provider)
	address := s.v.Book().PayoutAddress(s.account())
	recall := advice.Command("treasury recall", p.Withdrawal.String()).With("post").String()
	s.set(api.ClaimSent, Admins, recall, "The transfer %s has failed.", p.Reference)
	w, known := s.v.Book().Withdrawal(treasury.ID(p.Withdrawal)) // the index can be ahead of the state
	switch {
	case !known:
	case address != "" && !s.account().IsPaidTo(w.Payee, address):
		s.add("%s has another account now, so recall the transfer, and then pay part %d.", provider, s.c.NextPart)
	case !s.v.Book().Owed(s.account()).IsZero() || !s.money.Overpaid().IsZero():
		s.add("%s owes money, so recall the transfer, and then pay what is left.", provider)
	case s.isHeldBack(w.Amount, fsm.Amount{}, w.Payee):
	default:
		s.c.Command = "tallyvault treasury payouts --retry --post"
		if len(treasury.IBANs(w.Payee)) == 0 {
			s.c.Command = "tallyvault treasury payouts --retry --by-hand --post"
		}
		s.add("If the account is wrong, register the right one first.")
	}
}

// payable sets the stage of a claim with payable money.
func (s claimStage) payable() {
	c := s.c
	address := s.v.Book().PayoutAddress(s.account())
	s.set(api.ClaimHeld, Admins, "", "The payment of %s must wait.", s.amount(c.Payable))
	if s.isHeldBack(s.money.Payable, s.money.Payable, address) {
		return
	}
	pay := advice.Command("claim pay", c.Name()).With("post")
	if c.NextPart > 1 {
		pay = advice.Command("claim pay", c.Name()).With("part", strconv.Itoa(c.NextPart)).With("post")
	}
	s.set(api.ClaimPayable, Admins, pay.String(), "The admins can pay %s.", s.amount(c.Payable))
	switch {
	case address == "":
		c.Command = advice.Command("account set", c.Provider, "ADDRESS").With("post").String()
		s.add("First they must register the account of %s.", s.v.Called(c.Provider))
	case slices.Contains(s.v.Book().PausedScopes(), treasury.ScopeAll):
		c.Command = "tallyvault status"
		s.add("First they must end the pause of all payments.")
	case c.NextPart > claim.MaxParts:
		c.Command = advice.Command("treasury payout").With("to", c.Provider).With("amount", "AMOUNT").With("reference", "TEXT").With("post").String()
		s.add("All %d parts of the claim are used, so the transfer needs another reference.", claim.MaxParts)
	}
}

// isHeldBack reports whether signers would stop the transfer of an amount, which needs some of the provider's balance. It
// then adds the cause and the next step.
func (s claimStage) isHeldBack(amount, needed fsm.Amount, address string) bool {
	delayed := delayedCommands(s.v)
	provider := s.v.Called(s.name.Provider)
	owes := s.v.Book().Owed(s.account())
	left, taker := claim.AfterDebits(string(s.account()), Balance(s.v, s.account()).Big(), delayed)
	switch _, undecided := s.v.Book().HeldBackBy(s.account(), amount); {
	case undecided:
		s.c.Command = DecideLine
		s.add("An undecided debit of the bank may have paid it.")
	case !owes.IsZero():
		s.c.Command = advice.Command("explain", string(s.account())).String()
		s.add("%s owes money, and is paid nothing until its balance has covered that.", provider) // a payer may not read how much
	case taker != nil && left.Cmp(needed.Big()) < 0:
		s.c.Command = "tallyvault admin rules"
		s.add("A %s of %s waits for the admins' delay, and takes some of this money.", claim.DebitNoun(taker), provider)
	case claim.Replacement(string(s.account()), address, delayed) != nil:
		s.c.Command = "tallyvault admin rules"
		s.add("A change of the account of %s waits for the admins' delay.", provider)
	default:
		return false
	}
	return true
}

// addMoneyNotes names the money that has not taken the usual way.
func (s claimStage) addMoneyNotes() {
	c := s.c
	for _, p := range c.Returns {
		s.add("The transfer %s came back.", p.Reference)
	}
	if len(c.SetOffs) > 0 {
		var causes []string
		for _, one := range c.SetOffs {
			causes = append(causes, one.Words())
		}
		s.add("%s of its money went another way: %s.", s.amount(c.Amounts.SetOff), phrase.List(causes, "and"))
	}
	if !s.money.Correcting.IsZero() {
		s.add("%s still owes %s for a correction.", s.v.Called(c.Provider), s.amount(s.money.Correcting.String()))
	}
	if covered := s.money.Overpaid().Sub(s.money.Correcting); !covered.IsZero() {
		s.add("It is overpaid by %s, which other money of %s has covered.", s.amount(covered.String()), s.v.Called(c.Provider))
	}
}
