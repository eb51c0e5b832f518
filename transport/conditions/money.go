package conditions

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	payoutWait = 2 * day
	maxListed  = 1_000 // disbursements of one status that a check looks at
)

// emptyPayers finds the payers who owe settlements. A dispute about a small part of one does not hide that
// the money for the rest is missing.
func (s *Sight) emptyPayers() (found []Finding) {
	s.eachPayer(func(payer string, _ *big.Int) {
		debt := waiting.PayerDebt(s.View, payer)
		if debt.Short.Sign() == 0 {
			return
		}
		f := Finding{Object: payer, Records: Records{Payer: payer}}
		f.Sentence = fmt.Sprintf("Payer %s lacks %s for %s. Providers wait for their money.",
			s.Called(payer), s.money(debt.Short), phrase.Count(debt.Settlements, "settlement"))
		if debt.InQueue > 0 {
			f.Since = s.since(debt.Since)
		}
		found = append(found, f)
	})
	return found
}

// poorPayers finds the payers whose money ends within one dispute window.
func (s *Sight) poorPayers() (found []Finding) {
	rates := spendings(s.View, func(string) bool { return true })
	s.memory.spendings = rates
	s.eachPayer(func(payer string, balance *big.Int) {
		r := rates[payer]
		left, known := r.lasts(balance, int64(s.Genesis().BlockMs))
		if !known || left >= r.window || s.hasReceivable(payer) {
			return
		}
		found = append(found, Finding{Object: payer, Records: Records{Payer: payer}, Sentence: fmt.Sprintf(
			"The money of payer %s lasts for %s at the present rate.", s.Called(payer), phrase.Duration(waiting.BlocksMs(s.View, left)))})
	})
	return found
}

func (s *Sight) hasReceivable(payer string) (has bool) {
	s.Receivables(payer, func(string, uint64) bool { has = true; return false })
	return has
}

// money writes an amount as people do.
func (s *Sight) money(minor *big.Int) string { return s.Money().Phrase().Amount(minor.String()) }

// eachPayer yields all payers with their balances.
func (s *Sight) eachPayer(yield func(payer string, balance *big.Int)) {
	s.Principals("", func(p fsm.Principal) bool {
		if p.Role == genesis.RolePayer {
			yield(p.Name, waiting.Balance(s.View, treasury.Payer(p.Name)).Big())
		}
		return true
	})
}

// treasuryObject is the object of conditions of the treasury.
const treasuryObject = "treasury"

func (s *Sight) stalledTreasury() []Finding {
	h := s.Book().Health()
	if !h.Stalled {
		return nil
	}
	f := Finding{Object: treasuryObject, Sentence: fmt.Sprintf("Payments are overdue: %s should have been executed.", phrase.Count(uint64(h.Overdue), "disbursement"))}
	if oldest, any := s.Book().OldestOverdue(); any {
		f.Since = oldest.Queued.At
	}
	return []Finding{f}
}

// unfundedTreasury finds approved disbursements that wait for money.
func (s *Sight) unfundedTreasury() []Finding {
	count, since, short := uint64(0), int64(0), new(big.Int)
	for _, d := range s.listed(treasury.Queued) {
		if s.Book().Waits(d).For != treasury.WaitFunds {
			continue
		}
		count++
		short.Add(short, d.Body.Amount.Big())
		since = d.Queued.At // the oldest comes last
	}
	if count == 0 {
		return nil
	}
	balance := s.Book().Balance()
	detail := fmt.Sprintf("%s for money, %s in all; %s are free.", counted(count, "approved payment", "waits", "wait"), s.money(short), s.money(balance.Free.Big()))
	if !balance.SetAside.IsZero() {
		detail += fmt.Sprintf(" The first %s are set aside for owed payouts and debits.", s.money(balance.SetAside.Big()))
	}
	return []Finding{{Object: treasuryObject, Since: since, Sentence: "Approved payments wait, because the treasury has too little money.", Detail: detail}}
}

// overduePayments finds approved disbursements that are due and fail for a reason that time alone does
// not remove.
func (s *Sight) overduePayments() (found []Finding) {
	for _, d := range s.listed(treasury.Timelocked) {
		remedy := d.Failure.Remedy()
		if s.Book().Paused() || waiting.ForBudget(d) || remedy.Actor == "" || remedy.Actor == "nobody" {
			continue
		}
		found = append(found, Finding{Object: d.ID.String(), Since: d.Failure.First, Sentence: "An approved payment is due and cannot be made.", Detail: fmt.Sprintf(
			"The payment %+q is due and cannot be made. %s", d.Body.Title, remedy.Recovery)})
	}
	return found
}

// paymentsOverBudget finds approved disbursements that are due and do not fit a budget.
func (s *Sight) paymentsOverBudget() (found []Finding) {
	for _, d := range s.listed(treasury.Timelocked) {
		if waiting.ForBudget(d) && !s.Book().Paused() {
			found = append(found, Finding{Object: d.ID.String(), Since: d.Failure.First, Sentence: "An approved payment waits for a budget.", Detail: fmt.Sprintf(
				"The payment %+q of %s waits: %s.", d.Body.Title, s.money(d.Body.Amount.Big()), waiting.BudgetClause(s.View, d))})
		}
	}
	return found
}

func (s *Sight) listed(status treasury.Status) []*treasury.Disbursement {
	page, _ := s.Book().List(treasury.Filter{Statuses: []treasury.Status{status}}, maxListed)
	return page
}

// lapsingVotes finds votes whose time is almost over without a quorum.
func (s *Sight) lapsingVotes() (found []Finding) {
	for _, d := range s.listed(treasury.Voting) {
		length := d.Effective.VoteEpochs * s.Genesis().EpochBlocks
		left := d.Due - min(d.Due, s.Book().Height())
		if s.Book().Paused() || left*4 > length || passes(d) {
			continue
		}
		found = append(found, Finding{Object: d.ID.String(), Since: s.since(s.Height() - min(s.Height(), length/4-left)), Sentence: "A vote on a payment ends soon without a quorum.", Detail: fmt.Sprintf(
			"The vote on %+q ends in %s, and votes are missing.", d.Body.Title, phrase.Duration(waiting.BlocksMs(s.View, left)))})
	}
	return found
}

// passes reports whether every house of a disbursement has enough approvals.
func passes(d *treasury.Disbursement) bool {
	return !slices.ContainsFunc(d.Tallies, func(t treasury.Tally) bool { return t.Approve < t.Required() })
}

// unrecordedPayouts finds payouts that were sent and have no result.
func (s *Sight) unrecordedPayouts() []Finding {
	count, since := uint64(0), int64(0)
	s.Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		sent := w.State == treasury.Sent || w.State == treasury.Unknown
		if sent && s.isOlder(w.Changed.At, payoutWait) {
			if count++; since == 0 || w.Changed.At < since {
				since = w.Changed.At
			}
		}
		return true
	})
	if count == 0 {
		return nil
	}
	return []Finding{{Object: treasuryObject, Since: since, Sentence: counted(count, "payout", "has", "have") + " no result: look at the bank statement and record it."}}
}

// unsentWithdrawals finds the withdrawals that a recovery has left: they were open, and the bank has not paid them.
func (s *Sight) unsentWithdrawals() (found []Finding) {
	s.Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		if !waiting.IsNotSent(w) {
			return true
		}
		found = append(found, Finding{Object: w.ID.String(), Since: w.Changed.At, Account: w.Account, Sentence: fmt.Sprintf(
			"The withdrawal of %s from %s was not sent before a recovery, and may have been cancelled in the part that was lost.", s.money(w.Amount.Big()), w.Account)})
		return len(found) < maxListed
	})
	return found
}

// manyWithdrawals warns long before the ledger is full, because nothing makes room.
func (s *Sight) manyWithdrawals() []Finding { return nearWithdrawalLimit(s.Book().CountWithdrawals()) }

func nearWithdrawalLimit(stored int) []Finding {
	if stored < treasury.MaxWithdrawals/2 {
		return nil
	}
	return []Finding{{Object: treasuryObject, Sentence: fmt.Sprintf(
		"The ledger has used %d %% of its room for withdrawals. When it is full, no new payment can leave the cluster.", stored*100/treasury.MaxWithdrawals)}}
}

// owedPayouts finds the lost payouts and debits that wait for money. Everybody reads how many there are. The voters read those
// that the treasury must pay, and a provider or a payer her own.
func (s *Sight) owedPayouts() (found []Finding) {
	all, _ := waiting.Owed(s.View)
	slices.SortStableFunc(all, func(a, b treasury.LostPayout) int { return cmp.Compare(a.Recorded.At, b.Recorded.At) })
	if len(all) == 0 {
		return nil
	}
	byDebtor := map[treasury.AccountID][]treasury.LostPayout{}
	for _, p := range all {
		debtor := p.Account
		if debtor.IsPayee() {
			debtor = treasury.Treasury
		}
		byDebtor[debtor] = append(byDebtor[debtor], p)
	}
	total := Finding{Object: treasuryObject, Since: all[0].Recorded.At, Sentence: counted(uint64(len(all)), "lost payout", "or debit is", "or debits are") + " owed."}
	for debtor, list := range byDebtor {
		text := waiting.OwedText(s.View, list)
		if debtor == treasury.Treasury {
			total.Detail = total.Sentence + " The treasury must cover these: " + text + "."
			continue
		}
		f := Finding{Object: string(debtor), Since: list[0].Recorded.At, Account: debtor, Sentence: "The account " + text + ". No money leaves it until that is covered."}
		if strings.HasPrefix(f.Object, string(treasury.Payer(""))) {
			f.Advice = &Advice{waiting.PayerAndAdmins, advice.Command("explain", f.Object).String(), "recover-committee.md#a-lost-payout-is-owed"}
		}
		found = append(found, f)
	}
	return append([]Finding{total}, sorted(found)...)
}

var underWay = []treasury.Status{treasury.Voting, treasury.Queued, treasury.Timelocked, treasury.Executed}

// invoicesTwice finds payments under way whose invoice an earlier payment has, unless their voters were told that both
// are owed. Drafts do not count: they lapse by themselves.
func (s *Sight) invoicesTwice() (found []Finding) {
	for _, status := range underWay {
		for _, d := range s.listed(status) {
			if f, is := paidTwice(d, s.paidBefore(d)); is {
				found = append(found, f)
			}
		}
	}
	return found
}

func (s *Sight) paidBefore(d *treasury.Disbursement) (before []api.Disbursement) {
	if s.PaidBefore != nil {
		return s.PaidBefore(d)
	}
	like := d.Body.InvoiceFilter()
	like.Statuses, like.Before = underWay, d.Sequence
	page, _ := s.Book().List(like, maxListed)
	for _, other := range page {
		if other.Body.Invoice() == d.Body.Invoice() {
			before = append(before, api.Disbursement{ID: other.ID.String(), Status: other.Status.String(), Amount: other.Body.Amount.String()})
		}
	}
	return before
}

func paidTwice(d *treasury.Disbursement, before []api.Disbursement) (f Finding, is bool) {
	for _, other := range slices.Backward(before) {
		if !invoice.IsBesides(d.Body.Summary, other.ID) && claim.Repeated(d.Body.Summary) != other.ID {
			shared := invoice.Shared(other.SameNumber, other.Amount == d.Body.Amount.String())
			return Finding{Object: d.ID.String(), Since: d.Opened.At, Sentence: "Two payments may be for the same invoice.", Detail: fmt.Sprintf(
				"The payment %+q has %s as %s, which is %s.", d.Body.Title, shared, other.ID, other.Status)}, true
		}
	}
	return f, false
}
