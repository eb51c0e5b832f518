package treasury

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/quoted"
)

// writeSEPA writes those of some transfers that wait for the bank. id stands for all of them, and is "" for a
// selection of claims. Any other content gets an ID of its own.
func (w *writer) writeSEPA(ctx context.Context, id string, all []payouts.Recorded) error {
	if err := w.chooseTaker(waitingOf(all)); err != nil {
		return err
	}
	if err := w.checkWithheld(waitingOf(all)); err != nil {
		return err
	}
	ready, err := w.plan(ctx, id, all)
	if err != nil || len(ready) == 0 {
		return err
	}
	if same, ordered := w.memory.sameFile(ready); same != "" {
		id, ready = same, ordered
	} else if id, err = w.idOfFile(id, all, ready); err != nil {
		return err
	}
	if err := w.checkRerun(id, ready); err != nil {
		return err
	}
	text, err := payouts.SEPA(id, w.from, ready, time.Now())
	if err != nil {
		return err
	}
	for _, t := range ready {
		if sepa.CutsText(t.Text) {
			shell.WarnOfInput(w.c, "a bank takes 140 characters, so the recipient does not get the end of %s. Tell the recipient if that part names the invoice.", quoted.Text(t.Text))
		}
	}
	if w.c.IsSet("again") { // another person than the signers may give it to the bank
		shell.PrintMessage(w.c, "%s", pendingPayouts{Ready: ready, bank: w.bank}.table(terminal.WidthOf(w.c.App.ErrWriter)))
	}
	if err := w.handOut(id, ready, func() error { return shell.WriteOutput(w.c, text) }); err != nil {
		return err
	}
	w.report(id, ready, "Send the file to your bank only once: it may pay a duplicate too.")
	return nil
}

// idOfFile returns the ID of a file that this computer has not written. It refuses transfers that are in another document.
func (w *writer) idOfFile(id string, all []payouts.Recorded, ready []payouts.Transfer) (string, error) {
	hasOwnID := id == "" || len(ready) < len(all)
	if hasOwnID {
		id = payouts.FileID(words.Each(ready, func(t payouts.Transfer) string { return t.Withdrawal.Reference }))
	}
	isInIt := func(r payouts.Recorded) bool { return w.takes.Of(r.Reference).Document == id }
	if err := w.checkUnwritten(slices.DeleteFunc(slices.Clone(all), isInIt)); err != nil {
		return "", err
	}
	if hasOwnID && !slices.ContainsFunc(all, isInIt) {
		shell.PrintMessage(w.c, "These transfers get a file with its own ID. The bank will not notice if another file has them too.\n")
	}
	return id, nil
}

// checkRerun warns of a file that was handed out before. It refuses one for another paying account, whose bank cannot
// recognise the ID, unless the first bank never got it.
func (w *writer) checkRerun(id string, ready []payouts.Transfer) error {
	if from := w.memory.own.From(id); from != "" && from != w.from.IBAN {
		fact := fmt.Sprintf("this computer has written the SEPA file %s for the account %s, and the bank of %s may not notice a duplicate", id, from, w.from.IBAN)
		if w.recordsTakes && !w.c.Bool(notAtBank) {
			return shell.WithAdvice(errors.New(fact), "Use the earlier file. If no bank ever got it, delete it and add --%s.", notAtBank)
		}
		shell.CautionOfInput(w.c, "%s. Delete the earlier file, and pay nothing from it.", fact)
	}
	const once = "It must reach the bank only once, and for one account: check that no earlier copy was uploaded."
	isInIt := func(t payouts.Transfer) bool { return w.takes.Of(t.Withdrawal.Reference).Document == id }
	if i := slices.IndexFunc(ready, isInIt); i >= 0 {
		shell.WarnOfInput(w.c, "the SEPA file %s was taken before, by %s. %s", id, w.takes.Of(ready[i].Withdrawal.Reference).By, once)
	} else if len(w.memory.own.References(id)) > 0 {
		shell.WarnOfInput(w.c, "this computer has written the SEPA file %s before. %s", id, once)
	}
	return nil
}

// handOut writes a document, after the cluster and this computer have recorded its transfers. --check does neither.
func (w *writer) handOut(document string, list []payouts.Transfer, write func() error) error {
	if signing.ModeOf(w.c).Check {
		return nil
	}
	if err := w.take(document, list); err != nil {
		return err
	}
	return w.memory.remember(w.c, payouts.Kind(document), w.from.IBAN, list, write)
}

// checkUnwritten refuses a new document with transfers that are in another one, unless the bank never got that.
func (w *writer) checkUnwritten(list []payouts.Recorded) error {
	var places []string
	var others []payouts.Recorded
	for _, group := range words.GroupBy(waitingOf(list), func(r payouts.Recorded) string { return w.memory.Of(r.Reference) }) {
		id := w.memory.Of(group[0].Reference)
		if id == "" {
			others = group
			continue
		}
		if err := w.checkUnanswered(id); err != nil {
			return err
		}
		writer := "this computer has written "
		if admin := w.takes.Of(group[0].Reference).By; admin != "" {
			writer = admin + " has taken "
		}
		places = append(places, writer+namesOf(group)+" into "+documentWords(id))
	}
	if len(places) == 0 {
		return nil
	}
	fact := strings.Join(places, "; ")
	if w.c.Bool(notAtBank) {
		shell.WarnOfInput(w.c, "%s. Delete that, and pay nothing from it.", fact)
		return nil
	}
	next := "Use the earlier one. If the bank never got any of its transfers, delete it and add --" + notAtBank + "."
	if len(others) > 0 && others[0].Claim.Provider != "" {
		next += " For only the other claims: " + payCommand(others) + " --format sepa"
	}
	return shell.WithAdvice(errors.New(fact+", and a second document could pay that twice"), "%s", next)
}

// nameManual names the transfers that no SEPA file can have, unless a list has them.
func (w *writer) nameManual(list []payouts.Recorded) {
	var unlisted []payouts.Recorded
	for _, r := range waitingOf(list) {
		if r.IsManual() && w.memory.Of(r.Reference) == "" {
			w.leaveOut("%s: %s.", payouts.Describe(r.Withdrawal, w.bank.Money), payouts.SEPAProblem(r.Withdrawal))
			unlisted = append(unlisted, r)
		}
	}
	if len(unlisted) > 0 {
		shell.PrintMessage(w.c, "Write the list of these manual transfers: %s\n", payCommand(unlisted))
	}
}

// writeList writes the transfers that people make. It omits those of SEPA files, so it can be empty.
func (w *writer) writeList(ctx context.Context, id string, all []payouts.Recorded, put func([]payouts.Transfer) error) error {
	if err := w.chooseTaker(waitingOf(all)); err != nil {
		return err
	}
	list, err := w.withoutFiled(waitingOf(all))
	if err != nil {
		return err
	}
	withheld := w.checkWithheld(list)
	if list = slices.DeleteFunc(list, w.isWithheld); withheld != nil {
		if len(list) == 0 || w.c.Bool(notAtBank) {
			return withheld
		}
		w.leaveOut("%v. %s", withheld, shell.NextStep(withheld))
	}
	ready, err := w.plan(ctx, id, list)
	if err != nil || len(ready) == 0 && len(list) > 0 {
		return err
	}
	manual := slices.DeleteFunc(slices.Clone(list), func(r payouts.Recorded) bool { return !r.IsManual() })
	if bankname.Euros(w.bank.Money) && len(manual) > 0 && len(manual) < len(list) {
		shell.WarnOfInput(w.c, "this list also has transfers that SEPA can make. If anybody writes their file, use only this list: %s", payCommand(manual))
	}
	if listed := slices.DeleteFunc(list, func(r payouts.Recorded) bool { return w.memory.Of(r.Reference) != bankname.AnyList }); len(listed) > 0 {
		shell.WarnOfInput(w.c, "an earlier list has %s too. Check which of them you have made.", namesOf(listed))
	}
	document := bankname.AnyList
	if bankname.IsList(id) {
		document = id
	}
	if err := w.handOut(document, ready, func() error { return put(ready) }); err != nil {
		return err
	}
	w.report(cmp.Or(id, "The list"), ready, "Make each once, and begin its text with its reference: the statement confirms it by that.")
	return nil
}

// withoutFiled omits the transfers that are in a SEPA file, unless the bank never got that.
func (w *writer) withoutFiled(list []payouts.Recorded) ([]payouts.Recorded, error) {
	isFiled := func(r payouts.Recorded) bool { return w.memory.File(r.Reference) != "" }
	filed := slices.DeleteFunc(slices.Clone(list), func(r payouts.Recorded) bool { return !isFiled(r) })
	if w.c.Bool(notAtBank) {
		if err := w.checkWithheld(filed); err != nil {
			return nil, err
		}
		return list, w.checkUnwritten(filed)
	}
	for _, r := range filed {
		shell.PrintMessage(w.c, "Not in the list: %s, which is in the SEPA file %s.\n", nameOfTransfer(r), w.memory.File(r.Reference))
	}
	return slices.DeleteFunc(list, isFiled), nil
}

func (w *writer) report(name string, ready []payouts.Transfer, advice string) {
	if signing.ModeOf(w.c).Check {
		advice = "With --check, nothing is taken or written."
	} else {
		w.reportTake()
	}
	shell.PrintMessage(w.c, "%s: %s, %s in all. %s\n", name, phrase.Count(uint64(len(ready)), "transfer"), w.bank.Money.Amount(payouts.Sum(ready)), advice)
}

func waitingOf(list []payouts.Recorded) []payouts.Recorded {
	return slices.DeleteFunc(slices.Clone(list), func(r payouts.Recorded) bool { return !r.Waits() })
}
