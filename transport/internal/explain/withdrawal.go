package explain

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// explainWithdrawal explains how far the bank transfer of a withdrawal has come. Debits and owed payouts have the ids of
// withdrawals too.
func explainWithdrawal(s state, name string) (*api.Explanation, error) {
	last, err := query.NewestReceipt(s.State, fsm.RefWithdrawal, name)
	if err != nil {
		return nil, err
	}
	if last.Body == nil {
		return explainOwed(s, name)
	}
	w, ok := last.Body.(*fsm.WithdrawalReceipt)
	if !ok {
		return nil, errors.New("the index points to a receipt of another kind")
	}
	if !s.reader.ReadsAccount(treasury.AccountID(w.Account)) {
		return nil, query.Missing(api.KindWithdrawal, name)
	}
	out := &api.Explanation{
		Status: w.State, Related: []string{api.KindAccount + "/" + w.Account}, Runbook: treasuryRunbook, Receipt: &last.Shown,
		Sentence: fmt.Sprintf("Withdrawal %s of %s from %s to %+q ", name, s.Amount(w.Amount.String()), w.Account, w.Payee),
	}
	row, known := s.Book().Withdrawal(treasury.ID(w.Withdrawal))
	if known {
		out.Withdrawal = shownWithdrawal(s, row)
	}
	_, owner, _ := strings.Cut(w.Account, "/")
	switch {
	case w.Withdrawal == fsm.DebitID(w.Reference):
		out.Sentence = fmt.Sprintf("Debit %s of %s from %s, %+q, is booked with reference %+q", name, s.Amount(w.Amount.String()), w.Account, w.Payee, w.Reference)
	case known && row.State != treasury.Recalled:
		addTransfer(s, out, row)
	case w.By == owner:
		out.Sentence += "was cancelled by its owner, who has the money back"
	default:
		out.Sentence += fmt.Sprintf("was recalled by %s, and the money is back in the account %s", phrase.List(strings.Split(w.By, ","), "and"), w.Account)
	}
	awaitFinality(s, out, uint64(last.Shown.Leaf), w.At)
	return out, nil
}

// addTransfer continues a sentence with the state of a bank transfer, and adds the admins' next step if there is one.
func addTransfer(s state, out *api.Explanation, row *treasury.Withdrawal) {
	if back := query.ReturnOf(s.State, row); back != nil {
		addReturn(s, out, row, back)
		return
	}
	w := api.Wait{For: api.WaitPayout, Who: adminsOf(s)}
	if w.Sentence, w.Do = transferStep(s, row); w.Do == "" {
		out.Sentence += w.Sentence
		return
	}
	shown := shownWithdrawal(s, row)
	if row.State == treasury.Requested || row.State == treasury.Failed {
		w.Sentence += transferWarnings(s, shown)
	} else if shown.HeldBack {
		w.Sentence += "; " + waiting.HeldBack
	}
	if shown.HeldBack {
		w.Do = waiting.DecideLine
	}
	if s.Book().Paused() {
		w.Sentence += "; " + query.PausesClause(query.Pauses(s.State, s.reader))
	}
	out.Waits = append(out.Waits, w)
	out.Sentence += w.Sentence + "; next: " + w.Do
}

// addReturn continues a sentence for a transfer that came back after it was recorded as paid.
func addReturn(s state, out *api.Explanation, row *treasury.Withdrawal, back *api.Return) {
	if out.Disbursement != nil {
		back = out.Disbursement.Returned() // it also names the repeat
	}
	out.Sentence += fmt.Sprintf("was sent with reference %+q, but %s", row.Reference, back.Clause(s.Amount, query.TimeText))
	if back.PaidAgainBy != "" {
		out.Related = append(out.Related, api.KindDisbursement+"/"+back.PaidAgainBy)
	} else if out.Disbursement != nil {
		out.Sentence += "; to pay it again: tallyvault treasury submit --repeats " + phrase.Quote(row.ID.String())
	}
}

func shownWithdrawal(s state, row *treasury.Withdrawal) *api.Withdrawal {
	list := []api.Withdrawal{query.WithdrawalOf(s.State, row)}
	query.MarkOpen(s.State, list)
	return &list[0]
}

// transferWarnings continues a sentence with what an admin must know before she transfers the money.
func transferWarnings(s state, w *api.Withdrawal) (text string) {
	for _, warning := range waiting.TransferWarnings(*w) {
		text += "; " + warning
	}
	if w.AccountOwes != "" {
		debtor := "the account"
		if treasury.AccountID(w.Account).IsPayee() {
			debtor = "the treasury"
		}
		text += "; no transfer is possible while " + debtor + " owes " + s.Amount(w.AccountOwes)
	}
	return text
}

// transferStep describes the state of a bank transfer, and returns the step that brings it on, or "" if it has ended.
func transferStep(s state, w *treasury.Withdrawal) (text, do string) {
	const retry = "tallyvault treasury payouts --retry --post"
	const notSent = "was not sent: it was open at a recovery, and may have been cancelled in the part that was lost"
	id, reference := w.ID.String(), fmt.Sprintf("%+q", w.Reference)
	pay := advice.Command("treasury payout", id).With("reference", "TEXT").With("post").String()
	record := advice.Command("treasury record-payout", id).With("reference", w.Reference).With("result", "paid").With("post").String()
	switch {
	case waiting.IsNotSent(w) && s.hasRules2() && !w.Account.IsPayee():
		return notSent + "; after a recall its owner has the money back and can ask again", advice.Command("treasury recall", id).With("post").String()
	case waiting.IsNotSent(w):
		return notSent + "; ask its recipient before it is paid", retry
	case w.State == treasury.Requested:
		return "waits for the admins to record a reference and make the bank transfer under it", pay
	case w.State == treasury.Failed:
		return "waits for another bank transfer: the one with reference " + reference + " did not arrive", retry
	case w.State == treasury.Sent && w.Taken.By == "":
		return "is approved with reference " + reference + "; one admin makes the transfer, and the admins must record whether it arrived", record
	case w.State == treasury.Sent:
		return "was sent with reference " + reference + "; the admins must record whether it arrived", record
	case w.State == treasury.Unknown && w.Reference == "":
		return "was open at a recovery, so the record of its payment may be lost", "compare the bank statement: " + query.RecoveryRunbook
	case w.State == treasury.Unknown:
		return "was sent with reference " + reference + ", but nobody knows yet whether it arrived", record
	case w.State == treasury.Paid:
		return "is paid, with reference " + reference, ""
	}
	return recalled, ""
}

const recalled = "was recalled by the admins, and is back in the treasury"

const owedRunbook = "runbooks/recover-committee.md#a-lost-payout-is-owed"

// explainOwed explains a lost payout or a debit for which its account lacks the money.
func explainOwed(s state, name string) (*api.Explanation, error) {
	id, _ := envelope.ParseIdentity(name) // no payout has the zero id
	for p := range s.Book().OwedPayouts {
		if s.OweRows(1); p.ID != treasury.ID(id) || !s.reader.ReadsAccount(p.Account) {
			continue
		}
		if p.IsCorrection() {
			return explainDispute(s, p.Correction.Market, p.Correction.Dispute)
		}
		what, w := "Lost payout", owedWait(s, p.Account, p.Amount)
		if id == fsm.DebitID(p.Reference) {
			what = "Debit"
		}
		return &api.Explanation{
			Status: api.StateOwed, Waits: []api.Wait{w}, Runbook: owedRunbook,
			Sentence: fmt.Sprintf("%s %+q of %s from %s, %+q, is owed since %s: %s", what, p.Reference, s.Amount(p.Amount.String()), p.Account, p.Payee, query.TimeText(p.Recorded.At), w.Sentence),
		}, nil
	}
	return nil, query.Missing(api.KindWithdrawal, name)
}

// owedWait returns the wait for the money that an account owes.
func owedWait(s state, id treasury.AccountID, owed fsm.Amount) api.Wait {
	if id.IsPayee() {
		return api.Wait{
			For: api.WaitFunds, Who: adminsOf(s), Do: "propose the payment again, or book the loss: tallyvault treasury debit --help",
			Sentence: "the bank has paid it, so the next disbursement of this amount to this payee counts as paid",
		}
	}
	w := depositWait(s, id, owed.Big())
	w.Sentence = fmt.Sprintf("the account has %s, and is debited as soon as it has the whole amount", s.Amount(w.Have))
	return w
}

// addAccount adds to the explanation of an account or its owner what it owes, its payout address, and the waiting commands
// about it.
func addAccount(s state, out *api.Explanation, id treasury.AccountID) {
	gone, corrections := waiting.Owed(s.View)
	ofOthers := func(p treasury.LostPayout) bool { return p.Account != id }
	addOwedCorrections(s, out, slices.DeleteFunc(corrections, ofOthers))
	if own := slices.DeleteFunc(gone, ofOthers); len(own) > 0 && !id.IsPayee() {
		owed := waiting.SumOwed(own)
		w := owedWait(s, id, owed)
		w.Sentence = "owes " + s.Amount(owed.String()) + " for lost payouts or debits: " + waiting.OwedText(s.View, own)
		out.Waits, out.Runbook = append(out.Waits, w), owedRunbook
		out.Sentence += ". It " + w.Sentence + "; each is debited as soon as the account has its whole amount, and no money leaves it until then"
	}
	if aside := s.Book().SetAside(); id == treasury.Treasury && !aside.IsZero() {
		out.Sentence += ". Disbursements cannot use " + s.Amount(aside.String()) + ", which are set aside for owed payouts and debits"
	}
	if address := s.Book().PayoutAddress(id); address != "" {
		out.Sentence += fmt.Sprintf(". It is paid only to %+q", address)
	}
	for _, d := range s.Delayed() {
		if waiting.AccountOf(s.View, d.Command) == id {
			out.Related = append(out.Related, api.KindCommand+"/"+d.Command.Identity().String())
			out.Sentence += ". " + waiting.CommandText(s.View, d)
		}
	}
}
