package explorer

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// A transferJob is a bank transfer with its next step. All pages describe a transfer through it.
type transferJob struct {
	api.Withdrawal
	Link    string // its page
	Stage   state
	Title   string // the job, or "" once the transfer has ended
	Line    string // how it stands
	Advice  string // for its own page, or ""
	Warning string

	Actor    string // who can act, or "" if nobody has to
	IsMine   bool   // the reader can
	IsPosted bool   // a posted command decides about it, so it has no job of its own

	Buttons []*suggestion // the reader's, the usual one first
	Command *suggestion   // the usual step for a reader without buttons, or nil
}

// maxApprovals bounds the orders whose signers a page reads.
const maxApprovals = 3

// transferJobs describes some withdrawals.
func (v *visit) transferJobs(f frame, list ...api.Withdrawal) (jobs []transferJob) {
	approvals := map[api.Moment]string{} // the transfers of one order share their moment
	iban := sync.OnceValue(func() string { return v.payingAccount(f) })
	for _, w := range list {
		j := transferJob{Withdrawal: w, Link: f.TransferLink(w), Stage: f.TransferState(w)}
		if !isOpen(w) {
			j.describeEnd(f)
			jobs = append(jobs, j)
			continue
		}
		if _, known := approvals[w.Changed]; !known && j.Stage == approved && len(approvals) < maxApprovals {
			approvals[w.Changed] = v.approvers(f, w)
		}
		w.NewAddress = w.NewAddress && j.Stage != taken // its download has warned of that
		j.Actor, j.IsMine, j.Warning = waiting.Admins, f.isAdmin(), f.Doubt(w)
		j.describe(f, approvals[w.Changed])
		if j.Stage == approved && f.Reader.Everything {
			j.Warning = strings.TrimSpace(v.doubtOfTake(w) + " " + j.Warning)
		}
		if hold := waiting.Hold(w); hold != "" && isHeld(w) {
			j.Warning = strings.TrimSpace("It is held back: " + hold + ". " + j.Warning)
		}
		if f.isProposed(v.posted(f), api.KindWithdrawal, w.ID) {
			j.awaitApproval()
		} else {
			j.offer(f, v.transferSteps(f, w, iban))
		}
		jobs = append(jobs, j)
	}
	return jobs
}

// isOpen reports whether a transfer is still to be made, or to be confirmed by the bank.
func isOpen(w api.Withdrawal) bool {
	return slices.Contains(strings.Split(openTransfers(), ","), w.State)
}

// isHeld reports whether a transfer is yet to be taken to the bank, and no file can have it.
func isHeld(w api.Withdrawal) bool {
	awaitsFile := w.State == treasury.Sent.String() && w.TakenBy == "" && w.Reference != ""
	awaitsOrder := w.State == treasury.Requested.String() || w.State == treasury.Failed.String()
	return (awaitsFile || awaitsOrder) && waiting.IsHeld(w)
}

// TransferLink returns the page of a transfer. That to a payee is a part of its payment's page.
func (f frame) TransferLink(w api.Withdrawal) string {
	if isOpen(w) && treasury.AccountID(w.Account).IsPayee() {
		return f.object(api.KindDisbursement, w.ID)
	}
	return f.object(api.KindWithdrawal, w.ID)
}

// describe words the job of an open transfer. approvers is "" if they are unknown.
func (j *transferJob) describe(f frame, approvers string) {
	transfer := "the transfer to " + f.Owner(j.Withdrawal)
	switch {
	case j.State == treasury.Requested.String():
		j.Title, j.Line = "Order "+transfer, "The admins have not ordered it yet."
	case j.NotSent:
		j.Title, j.Line = "Recall or order "+transfer, "It was open at a recovery, and its owner may have cancelled it."
	case j.State == treasury.Failed.String():
		j.Title, j.Line = "Repeat "+transfer, "The bank has not paid it, or it came back."
	case j.Reference == "":
		j.Title, j.Line = "Look for "+transfer+" in the bank's statement", "A recovery may have lost the record of its payment."
	case j.State == treasury.Unknown.String():
		j.Title, j.Line = "Record whether "+transfer+" arrived", "Its result is not known."
	case j.TakenBy != "":
		j.Title, j.Line = "Record whether "+transfer+" arrived", "Taken to the bank by "+f.Person(j.TakenBy)+"."
	case approvers != "":
		j.Title, j.Line = "Take "+transfer+" to the bank", "Approved by "+approvers+". Not taken."
	default:
		j.Title, j.Line = "Take "+transfer+" to the bank", "Approved. Not taken."
	}
	if j.HeldBack {
		j.Title = "Decide whether the bank has paid " + transfer
	} else if isHeld(j.Withdrawal) {
		j.Title = "Check why " + transfer + " is held back"
	}
	if f.isAdmin() {
		j.Advice = j.advice(f)
	}
}

// advice says what an admin must know about the buttons of an open transfer.
func (j *transferJob) advice(f frame) string {
	month, _ := bankname.ClaimOf(j.Reference)
	switch {
	case j.HeldBack:
		return ""
	case isHeld(j.Withdrawal) && j.Stage == approved:
		return "Its order has no download meanwhile. Wait until the hold has ended, or record the transfer as failed if the bank does not have it."
	case isHeld(j.Withdrawal):
		return "No order covers it meanwhile. Wait until the hold has ended, or cancel the transfer."
	case j.Stage == toOrder || j.Stage == returned:
		return "One order covers all transfers that are ready. Another admin approves it, and then its file is here."
	case j.Stage == approved && month+bankname.FileOf(j.Reference) == "":
		return "No file has this transfer. Make it once in your online banking, with its reference in the text."
	case j.Stage == approved:
		return "The download has all transfers of its order. Give it to the bank only once."
	case j.Stage == taken && j.TakenBy != f.Reader.Principal:
		return f.Person(j.TakenBy) + " has its file. Take it over only if the bank confirms that it never got it."
	}
	return "The bank's statement shows whether it arrived."
}

// describeEnd words a transfer that is not open. An owner whose money came back can ask for it again.
func (j *transferJob) describeEnd(f frame) {
	switch back := j.Returned; {
	case back != nil:
		j.Line = "It came back after it was recorded as paid."
		amount := cmp.Or(back.Amount, j.Amount)
		if _, owner, _ := strings.Cut(j.Account, "/"); owner == f.Reader.Principal && !f.Reader.Everything {
			j.Buttons = buttons(f.labelled("Ask for it again", f.Command("tallyvault treasury withdraw --amount %s", f.money.Plain(amount)).Text))
		}
	case j.State == api.StateOwed:
		j.Line = "It is booked as soon as the account can cover it."
	case j.State == treasury.Recalled.String():
		j.Line = "It was cancelled, and the money is back in its account."
	case j.Debit:
		j.Line = "It is booked."
	case j.State == treasury.Paid.String():
		j.Line = "The bank has paid it."
	}
}

// awaitApproval describes a transfer about which a command is posted.
func (j *transferJob) awaitApproval() {
	j.IsPosted, j.Advice = true, ""
	if j.Stage == toOrder || j.Stage == returned {
		j.Stage, j.Line = awaitsApproval, ""
	}
	j.Line = strings.TrimSpace(j.Line + " A command about it waits for approval.")
}

// offer gives the reader her buttons, or else the first command.
func (j *transferJob) offer(f frame, steps []*suggestion) {
	if len(steps) > 0 && f.Reader.Everything && !f.HasButtons() {
		j.Command = steps[0]
	}
	j.Buttons = buttons(slices.Clone(steps)...)
}

// approvers names the admins who have ordered an approved transfer, or returns "".
func (v *visit) approvers(f frame, w api.Withdrawal) string {
	found, _ := try(v, explainName.Of(api.KindWithdrawal, w.ID), stale()) // the line is true without the names
	if found.Receipt == nil {
		return ""
	}
	content, _ := receipt.Parse(found.Receipt.Body)
	if order, is := content.Body.(*fsm.WithdrawalReceipt); is && order.Action == "payout" && order.By != "" {
		return f.Together(slices.Sorted(strings.SplitSeq(order.By, ",")))
	}
	return ""
}

// doubtOfTake warns if an admin can have a transfer without a take, or returns "".
func (v *visit) doubtOfTake(w api.Withdrawal) string {
	const ask = "A file may exist already, so ask the other admins first: "
	if !w.NotTaken {
		return ask + "this cluster records no takes before protocol version 4."
	}
	found, _ := try(v, api.GetReceiptList, stale("about", "protocol "+decimalText(waiting.RulesWithLines))) // a failed read keeps the warning
	if w.MayPrecede(found) {
		return ask + "the payout may be older than protocol version 4."
	}
	return ""
}
