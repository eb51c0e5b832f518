package explorer

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// transferSteps returns the commands for an open bank transfer, the usual one first. iban returns the paying account.
func (v *visit) transferSteps(f frame, w api.Withdrawal, iban func() string) []*suggestion {
	isOrdered := w.State == treasury.Sent.String() || w.State == treasury.Unknown.String()
	switch {
	case !f.Reader.Everything && isOrdered:
		return nil
	case !f.Reader.Everything:
		return []*suggestion{f.Command("tallyvault treasury cancel-withdrawal %s", w.ID)}
	case w.HeldBack:
		return []*suggestion{f.labelled("Decide the line", waiting.DecideLine)}
	case !isOrdered:
		return f.orderSteps(w)
	case w.Reference == "": // a recovery has lost the record, and its runbook applies
		return nil
	}
	statement := f.labelled("Record the statement", waiting.RecordStatement(v.rules()))
	result := f.Command("tallyvault treasury record-payout %s --reference %s --result RESULT --post", w.ID, w.Reference)
	switch {
	case isHeld(w):
		return []*suggestion{result, statement}
	case w.State == treasury.Unknown.String() || waiting.IsHeld(w):
		return []*suggestion{statement, result}
	case w.TakenBy == "":
		return append(f.downloads(w, iban), statement, result)
	}
	return append([]*suggestion{statement, result}, f.downloads(w, iban)...)
}

// orderSteps returns the commands for a transfer that is requested, or has failed.
func (f frame) orderSteps(w api.Withdrawal) []*suggestion {
	title, command := "Order the transfer", "tallyvault treasury payouts"
	if w.State == treasury.Failed.String() {
		title, command = "Order it again", command+" --retry"
	}
	if len(treasury.IBANs(w.Payee)) == 0 {
		command += " --by-hand"
	}
	order, recall := f.labelled(title, command+" --post"), f.Command("tallyvault treasury recall %s --post", w.ID)
	if isHeld(w) {
		return []*suggestion{recall}
	}
	if w.NotSent {
		return []*suggestion{recall, order}
	}
	return []*suggestion{order, recall}
}

// RepeatSteps returns how to pay again what came back or was recalled, or nil. After a partial return only the admin
// knows what the payee lacks, so the amount stays open.
func (f frame) RepeatSteps(d api.Disbursement) []*suggestion {
	back := d.Returned()
	isRecalled := d.Transfer != nil && d.Transfer.State == treasury.Recalled.String()
	if canRepeat := back != nil && back.PaidAgainBy == ""; !canRepeat && !isRecalled {
		return nil
	}
	repeat := advice.Command("treasury submit").With("repeats", d.ID).With("open")
	if !f.HasButtons() {
		return []*suggestion{f.Suggestion(repeat.String())}
	}
	if isRecalled || back.Amount == d.Amount {
		repeat = repeat.With("amount", f.money.Plain(d.Amount))
	}
	form := f.Suggestion(repeat.With("title", d.Title).String())
	if form.Button == "" { // a title can look like a flag
		form = f.Suggestion(repeat.String())
	}
	_, payee, _ := strings.Cut(d.Destination, "/")
	return buttons(form, f.labelled("Correct the bank account", f.Command("tallyvault treasury set-payee %s --address ADDRESS --post", payee).Text))
}

// downloads returns the commands that write the file or the list of an approved transfer. There is none for a reference
// that the admins have chosen. The order of a claim does not say which of the two the bank gets.
func (f frame) downloads(w api.Withdrawal, iban func() string) (list []*suggestion) {
	add := func(kind string, command advice.Line) {
		title := "Download the " + kind
		switch w.TakenBy {
		case "":
		case f.Reader.Principal:
			title += " again"
		default:
			title, command = "Take over the "+kind, command.With("take-from", w.TakenBy)
		}
		if kind == "file" && iban() != "" {
			command = command.With("iban", iban())
		}
		list = append(list, f.labelled(title, command.String()))
	}
	id := cmp.Or(w.Document, bankname.FileOf(w.Reference))
	month, _ := bankname.ClaimOf(w.Reference)
	switch {
	case bankname.IsList(id):
		add("list", advice.Command("treasury payouts").With("format", "csv").With("again", id).With("out", "FILE"))
	case id != "" && id != bankname.AnyList:
		add("file", advice.Command("treasury payouts").With("format", "sepa").With("again", id).With("out", "FILE"))
	case month != "":
		if id == "" && bankname.Euros(f.money) && len(treasury.IBANs(w.Payee)) > 0 {
			add("file", advice.Command("claim pay").With("month", month).With("format", "sepa").With("out", "FILE"))
		}
		add("list", advice.Command("claim pay").With("month", month).With("out", "FILE"))
	}
	return list
}

// payingAccount returns the IBAN of the recent statements for a form, or "" unless they have exactly one. It only
// saves typing, so a failed read is no gap.
func (v *visit) payingAccount(f frame) string {
	if !f.AdminActs() {
		return ""
	}
	recent, _ := try(v, api.GetBankLines, stale("from", f.now.UTC().AddDate(0, -3, 0).Format(time.DateOnly), "limit", "200"))
	accounts := bankAccounts(recent.Lines)
	if len(accounts) != 1 || len(treasury.IBANs(accounts[0])) != 1 {
		return ""
	}
	return accounts[0]
}

func bankAccounts(lines []api.BankLine) (accounts []string) {
	for _, line := range lines {
		if !slices.Contains(accounts, line.BankAccount) {
			accounts = append(accounts, line.BankAccount)
		}
	}
	return accounts
}

// labelled is [frame.Suggestion] with words of its own on the button.
func (f frame) labelled(title, command string) *suggestion {
	out := f.Suggestion(command)
	if out.Button != "" {
		out.Button = title
	}
	return out
}

// undecidedLines reads the lines of the recorded statements that wait for a decision.
func (v *visit) undecidedLines(f frame) api.BankLines {
	if !f.Reader.Everything || v.rules() < waiting.RulesWithLines {
		return api.BankLines{}
	}
	return newer(v, api.GetBankLines, stale("state", string(treasury.LineUndecided), "limit", "100"))
}

// withoutProposed omits the lines that a posted command decides.
func (v *visit) withoutProposed(f frame, lines []api.BankLine) []api.BankLine {
	posted := v.posted(f)
	return slices.DeleteFunc(slices.Clone(lines), func(line api.BankLine) bool { return f.isProposed(posted, "line", line.Line) })
}
