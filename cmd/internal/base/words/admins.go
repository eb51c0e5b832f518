package words

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Delayed lists the changes that wait for the admins' delay.
const Delayed = "changes of the treasury's rules, of the admins' rules, of accounts and of budgets, debits and corrections"

// Consequences that both the short review and the full description state.
const (
	AfterRecovery   = "After a recovery, compare the bank statement first: a transfer whose record was lost could be made twice."
	BeyondBudget    = "A payment that does not fit waits until it does, or expires. A rollback frees nothing."
	AfterSuspension = "The next reading of a meter also credits the units counted since the suspension. To exclude them, rebase the meter before."
	AfterActivation = "Nodes and audits of an older release stop then; gateways and verifiers go on."
)

// describeTerms describes commands about the admins and about the terms of parties, and returns nil for others.
func (d Describer) describeTerms(body any) []string {
	switch b := body.(type) {
	case *fsm.SetAgreement:
		lines := []string{fmt.Sprintf("Sets the whole agreement of payer %s and provider %s, as version %d:", name(b.Payer), name(b.Provider), b.Version)}
		for _, v := range d.Values(b) {
			lines = append(lines, "  "+v.Name+": "+v.Text)
		}
		return lines
	case *fsm.SetAdminRules:
		delay := "There is no delay: every command takes effect with its last signature."
		if b.DelayEpochs > 0 {
			delay = fmt.Sprintf("These wait for %s, and any admin can veto them meanwhile: %s.", d.Count(b.DelayEpochs, "epoch"), Delayed)
		}
		return []string{fmt.Sprintf("Sets the threshold: %s must sign each decision.", phrase.Count(uint64(b.Threshold), "admin")), delay}
	case *fsm.RevokePrincipal:
		return []string{
			fmt.Sprintf("Revokes all keys of %s at once, also those on paper and those that are made until then.", name(b.Principal)),
			"Records and balances stay. The admins can give a new key: tallyvault key register FILE --post.",
		}
	case *fsm.SetAccount:
		if b.Address == "" {
			return []string{fmt.Sprintf("Removes the registered account of %s: a withdrawal can then go to ANY address.", name(b.Principal))}
		}
		return []string{fmt.Sprintf("Registers %+q as the only payment address of %s.", b.Address, name(b.Principal)), paidTo(b.Address)}
	case *fsm.Veto:
		for _, w := range d.Waiting {
			if e, err := w.Unsigned(); err == nil && e.Identity() == b.Disbursement {
				first := fmt.Sprintf("Stops the waiting command %x, so that this never takes effect:", b.Disbursement)
				return append(append([]string{first}, d.waitingEffect(w)...), fmt.Sprintf("Reason: %+q.", b.Reason))
			}
		}
	}
	return nil
}

// waitingEffect describes the effect of a waiting command in indented lines.
func (d Describer) waitingEffect(w api.WaitingCommand) []string {
	e, _ := w.Unsigned() // a wrong payload is no command
	d.Waiting = nil
	lines, err := d.Effect(e)
	if err != nil {
		lines = []string{"This program cannot explain it: install a newer release."}
	}
	return Each(lines, func(line string) string { return "  " + line })
}

// WaitingList describes the commands that wait for the admins' delay, after an empty line.
func (d Describer) WaitingList(list []api.WaitingCommand) string {
	if len(list) == 0 {
		return ""
	}
	text := "\nWaiting for the admins' delay:\n"
	for _, w := range list {
		text += fmt.Sprintf("%.12s  %s\n%s\n  %s\n", w.ID, name(w.Command), strings.Join(d.waitingEffect(w), "\n"), Waits(w))
	}
	return text
}

// Waits describes the signers and the end of a waiting command.
func Waits(w api.WaitingCommand) string {
	return fmt.Sprintf("Signed by %s. It takes effect at height %s, about %s. %s", strings.Join(names(w.Signers), ", "),
		phrase.Number(uint64(w.DueHeight)), Time(w.DueAt-w.DueAt%1000), howToVeto(w.ID))
}

func howToVeto(id string) string {
	return "Any admin can stop it: tallyvault command veto " + phrase.Quote(fmt.Sprintf("%.12s", id)) + " --reason TEXT"
}

// Delay describes the wait of an accepted command for the admins' delay, or returns "" if it had none.
func (d Describer) Delay(o api.Outcome) string {
	due, err := strconv.ParseUint(o.Result["waits_until"], 10, 64)
	if err != nil {
		return ""
	}
	if len(o.Notices) > 1 {
		return fmt.Sprintf("  It had to wait for the admins' delay, and that has ended: tallyvault explain %s\n", phrase.Quote(o.ID))
	}
	until := "height " + phrase.Number(due)
	if d.Genesis != nil {
		at := o.At + Length(&d.Genesis.Genesis, due-uint64(o.Height), "block").Milliseconds()
		until += ", about " + Time(at-at%1000)
	}
	return fmt.Sprintf("  NOT IN EFFECT YET: it waits for the admins' delay until %s.\n  %s\n", until, howToVeto(o.ID))
}

// RulesNeeded returns the number of the first rules that can accept a payload.
func RulesNeeded(body any) uint32 {
	switch body.(type) {
	case *fsm.TakeTransfers, *fsm.RecordStatement, *fsm.AttestPrices, *fsm.SetPrices:
		return 4
	case *fsm.Correct:
		return 3
	}
	if cameWithRules2(body) {
		return 2
	}
	return 1
}

// cameWithRules2 reports whether rules 2 are the first that can accept a payload.
func cameWithRules2(body any) bool {
	switch b := body.(type) {
	case *fsm.SetAgreement, *fsm.SetMeters, *fsm.SetAdminRules, *fsm.RevokePrincipal, *fsm.SetAccount, *fsm.Debit, *fsm.Recall, *fsm.SetBudget:
		return true
	case *fsm.Payout:
		return fsm.PayoutRow{Withdrawal: b.Withdrawal, PaymentTerms: b.PaymentTerms}.IsUnrequested() || slices.ContainsFunc(b.Payouts, fsm.PayoutRow.IsUnrequested)
	case *fsm.SetWitnesses:
		outside, _ := b.Outside() // invalid witnesses need no rules
		return outside.HasMLDSA()
	}
	return false
}

// notes describes the consequences of commands, each only once. Older programs get one line in all.
func notes(list []envelope.Envelope) (text string) {
	older := ""
	for _, e := range list {
		c, err := command.Parse(e)
		if err != nil {
			continue // it has no description either
		}
		for _, line := range Consequences(c.Body()) {
			if !strings.Contains(text, line) {
				text += "  " + line + "\n"
			}
		}
		if older == "" || older == notListed {
			older = cmp.Or(forOlderPrograms(c.Body()), older)
		}
	}
	if older != "" {
		text += "  " + older + "\n"
	}
	return text
}

// Consequences describes what follows from a command.
func Consequences(body any) []string {
	switch b := body.(type) {
	case *fsm.SetWitnesses:
		if RulesNeeded(b) > 1 {
			return []string{"The web UI and the libraries for Python and Node.js verify receipts without the ML-DSA-44 witnesses."}
		}
	case *fsm.SetAgreement:
		return []string{
			"Units before a market's first line are paid at the market's price, without the ceiling.",
			"Later units outside its lines are never paid. Units above the ceiling wait.",
		}
	case *fsm.SetAdminRules:
		return []string{"If the threshold falls, all commands that were issued before must be written again."}
	case *fsm.SetAccount:
		if b.Address != "" {
			return []string{
				"Confirm an address with its owner, by another way than the one on which it came.",
				"Withdrawals to another address are refused then.",
			}
		}
	}
	return nil
}

// notListed holds for every command that came after rules 1.
const notListed = "Older Go programs leave this command out of the pending ones."

// forOlderPrograms returns the main effect of a command on programs of an earlier release, or "".
// docs/compatibility.md has all effects.
func forOlderPrograms(body any) string {
	if b, is := body.(*fsm.RaiseRules); is && b.Release != "" {
		return AfterActivation
	}
	if RulesNeeded(body) == 1 {
		return ""
	}
	switch b := body.(type) {
	case *fsm.Payout:
		return "Older Go programs cannot collect the walk of a payout without a request."
	case *fsm.SetWitnesses:
		return "Older programs ignore ML-DSA-44 witnesses, and call this command not valid."
	case *fsm.Correct:
		return "Older programs show each row as a dispute, and then as a refund."
	case *fsm.RecordStatement:
		return "Older programs do not list this command: its approver needs v1.4.0 or later."
	case *fsm.SetPrices:
		return "Older programs show the market's old price. Approvers need v1.4.0 or later."
	case *fsm.AttestPrices:
		return "" // it waits in no inbox, and set_prices has named the effect of a series
	case *fsm.TakeTransfers:
		return "Older programs write files and lists without looking at takes."
	case *fsm.SetAgreement:
		return "Older programs can see a settlement with fewer units than its reading shows."
	case *fsm.SetAdminRules:
		if b.DelayEpochs > 0 {
			return "Older programs report treasury set-rules as accepted while it still waits."
		}
		return "Older Go programs show the threshold of the genesis for pending commands."
	case *fsm.SetMeters:
		if slices.ContainsFunc(b.Meters, limitsReadings) {
			return "Older gateways give up on a reading beyond the end or the highest register."
		}
	}
	return notListed
}

// limitsReadings reports whether a change gives a meter an end or a highest register.
func limitsReadings(m fsm.MeterChange) bool {
	ends := m.Until != nil && *m.Until != 0
	return ends || m.Highest != nil && *m.Highest != 0
}
