package conditions

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	unpaidRunbook = "treasury.md#a-payee-is-not-paid"
	// payRunWait is longer than the time between two monthly pay runs.
	payRunWait = 35 * day
	// endedShown limits the report of a payment that has ended without its money. No command records that
	// the payee is owed nothing after all.
	endedShown = 90 * day
)

// unpaidPayees finds the approved payments to payees that will not arrive unless somebody acts.
func (s *Sight) unpaidPayees() (found []Finding) {
	add := func(id treasury.ID, account treasury.AccountID, amount treasury.Amount, o obstacle) bool {
		if o.cause != "" {
			found = append(found, Finding{
				Object: id.String(), Since: o.since, Advice: o.advice(), Sentence: "An approved payment will not reach its payee unless somebody acts.",
				Detail: fmt.Sprintf("The payment of %s to %s will not arrive: %s.", s.money(amount.Big()), account, o.cause),
			})
		}
		return len(found) < maxListed
	}
	s.Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		return !w.Account.IsPayee() || add(w.ID, w.Account, w.Amount, s.transferObstacle(w))
	})
	for _, status := range []treasury.Status{treasury.Queued, treasury.Timelocked, treasury.Executed, treasury.Expired} {
		for _, d := range s.listed(status) {
			if d.Body.Destination.IsPayee() {
				add(d.ID, d.Body.Destination, d.Body.Amount, s.disbursementObstacle(d))
			}
		}
	}
	return found
}

// An obstacle keeps money from a payee. The zero value is none.
type obstacle struct {
	cause   string // a clause
	command string // the next step, if it is not that of the row
	since   int64  // unix ms, or 0 if unknown
}

func (o obstacle) advice() *Advice {
	if o.command == "" {
		return nil
	}
	return &Advice{admins, o.command, unpaidRunbook}
}

// transferObstacle examines the withdrawal of a payee. Those without a result, and those that a recovery has left,
// have conditions of their own.
func (s *Sight) transferObstacle(w *treasury.Withdrawal) obstacle {
	if w.State == treasury.Paid {
		return s.returnObstacle(w)
	}
	if w.State != treasury.Requested && w.State != treasury.Failed {
		return obstacle{}
	}
	switch cause := s.addressProblem(w.Account, w.Payee); {
	case cause != "":
		return obstacle{cause: cause + ", so its transfer is held back", command: advice.Command("treasury recall", w.ID.String()).With("post").String()}
	case w.State == treasury.Failed && !waiting.IsNotSent(w):
		return obstacle{cause: fmt.Sprintf("its transfer %+q failed, and nobody has repeated it", w.Reference), since: w.Changed.At}
	case w.State == treasury.Requested && s.isOlder(w.Changed.At, payRunWait):
		cause = "it has waited for its transfer for " + phrase.Rounded(s.Now()-w.Changed.At)
		return obstacle{cause: cause, command: "tallyvault treasury payouts", since: w.Changed.At}
	}
	return obstacle{}
}

// returnObstacle examines a transfer that is recorded as paid. If it came back, its money is in the treasury again, and
// no open payment reminds anybody of the invoice.
func (s *Sight) returnObstacle(w *treasury.Withdrawal) obstacle {
	if s.Returned == nil {
		return obstacle{}
	}
	back := s.Returned(w)
	if back == nil || back.PaidAgainBy != "" {
		return obstacle{}
	}
	since := cmp.Or(back.At, w.Changed.At)
	if s.isOlder(since, endedShown) || s.isProposedAgain(w.Account, w.Amount, w.Changed.At) {
		return obstacle{}
	}
	return obstacle{cause: fmt.Sprintf("its transfer %+q came back, and nobody has proposed it again", w.Reference), since: since}
}

// disbursementObstacle examines a disbursement to a payee that is approved and not final, or has expired.
func (s *Sight) disbursementObstacle(d *treasury.Disbursement) obstacle {
	if d.Status == treasury.Expired {
		wasApproved := d.Queued.At != 0
		if !wasApproved || s.isOlder(d.Ended.At, endedShown) || s.isProposedAgain(d.Body.Destination, d.Body.Amount, d.Queued.At) {
			return obstacle{}
		}
		return obstacle{cause: "it expired after its approval, and nobody has proposed it again", since: d.Ended.At}
	}
	if why := d.Failure.Detail; d.Status == treasury.Timelocked && (why == treasury.DetailNoPayee || why == treasury.DetailOtherAddress) {
		return obstacle{} // It is reported as overdue.
	}
	return obstacle{cause: s.addressProblem(d.Body.Destination, d.Body.Payee)}
}

// addressProblem returns the reason why no transfer goes to the address in a payment, or "".
func (s *Sight) addressProblem(payee treasury.AccountID, address string) string {
	switch registered := s.Book().PayoutAddress(payee); {
	case registered == "":
		return "the payee is not registered"
	case !payee.IsPaidTo(address, registered):
		return "the payee is registered with another account"
	case claim.IsMistyped(address):
		return "its IBAN has a typing error"
	}
	return ""
}

// isProposedAgain reports whether a payment of the same amount was proposed after a time, and is under way or final.
// It may replace the earlier one, and a report would then invite the admins to pay twice.
func (s *Sight) isProposedAgain(payee treasury.AccountID, amount treasury.Amount, after int64) bool {
	later := treasury.Filter{Destination: payee, MinAmount: amount, MaxAmount: amount, Since: after + 1}
	page, _ := s.Book().List(later, maxListed)
	return slices.ContainsFunc(page, func(d *treasury.Disbursement) bool {
		w, known := s.Book().Withdrawal(d.ID) // a recall deletes one that had no transfer
		return d.Status.Live() || (known && w.State != treasury.Recalled)
	})
}

// isOlder reports whether more than a duration has passed since a time in unix ms.
func (s *Sight) isOlder(at int64, d time.Duration) bool { return s.Now()-at > d.Milliseconds() }
